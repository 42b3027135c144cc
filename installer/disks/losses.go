package disks

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

// This file decides what an installation may erase. Each partition of a selected disk stays, or needs the permission for its kind.

// withoutUsedRequest removes a reinstall request from the plan if a disk has recorded this request or a later one. done is the last recorded request.
func withoutUsedRequest(p plan.Disks, disks []Disk) (_ plan.Disks, done uint64) {
	for _, d := range disks {
		done = max(done, d.record.request)
	}
	if done == 0 || p.Request > done {
		return p, done
	}
	return plan.Disks{Sets: p.Sets, Owner: p.Owner, Used: true, Guarded: p.Guarded}, done
}

// replaces reports whether the request replaces a finished installation.
func replaces(p plan.Disks) bool { return p.Request > 0 && !p.KeepSystem }

// erases reports whether the request erases the preserved file system with the key of an ID.
func erases(p plan.Disks, id guid) bool {
	return p.ErasePreserved || slices.ContainsFunc(p.Erase, id.hasKey)
}

// mountsOf returns the mount points of partitions. A mount point is "" if the table has cut the name, and no volume has the key.
func mountsOf(volumes []*volume, partitions ...Partition) (mounts []string) {
	for _, p := range partitions {
		mount := ""
		if v := volumeOf(volumes, p); v != nil {
			mount = v.Mount
		} else if key := p.label().key; p.ID.hasKey(key) && key[0] == '/' {
			mount = key
		}
		mounts = append(mounts, mount)
	}
	return mounts
}

// volumeOf returns the volume with the key of a partition, or nil.
func volumeOf(volumes []*volume, p Partition) *volume {
	for _, v := range volumes {
		if p.ID.hasKey(v.key) {
			return v
		}
	}
	return nil
}

// lossCheck compares a layout with the present disks.
type lossCheck struct {
	*Layout
	plan    plan.Disks
	refusal *Refusal
}

// isPreservedInLayout reports whether the disk or the layout keeps the file system of a partition.
func isPreservedInLayout(volumes []*volume, part Partition) bool {
	v := volumeOf(volumes, part)
	state := part.label().state
	return state == stateKeep || state == stateMade && v != nil && v.Preserve
}

// isPreserved reports whether a file system is kept, and the request does not erase its mount point.
func (l lossCheck) isPreserved(part Partition) bool {
	return isPreservedInLayout(l.volumes, part) && !erases(l.plan, part.ID)
}

// check refuses each loss that the request does not permit.
func (l lossCheck) check(disks []Disk) {
	for _, d := range disks {
		if i := slices.IndexFunc(l.disks, func(t *target) bool { return t.Name == d.Name }); i >= 0 {
			l.checkSelected(l.disks[i])
			l.refusal.Adoptable = l.refusal.Adoptable || d.others != nil && rivals(d, disks) == nil
		} else {
			l.checkUnselected(d)
		}
	}
	if !l.plan.Used && !l.plan.Guarded {
		return
	}
	l.lacksDisk = l.hasRoot && !slices.ContainsFunc(disks, func(d Disk) bool { return d.Partitions != nil })
	for _, mount := range l.newPreserved() {
		l.lacksDisk = true
		if l.plan.Used {
			l.Notes = append(l.Notes, fmt.Sprintf("no disk has the kept %s, so the node has a new file system there", mount))
		}
	}
}

// newPreserved returns the preserved file systems that the installation creates, although the request does not erase them.
func (l lossCheck) newPreserved() (mounts []string) {
	for _, v := range l.volumes {
		if v.Preserve && !v.preserved && !erases(l.plan, newID(l.owner, v.key)) {
			mounts = append(mounts, v.key)
		}
	}
	return mounts
}

func (l lossCheck) checkSelected(t *target) {
	if t.Foreign != "" {
		l.refusal.needWipe(l.plan, "%s has data that Luna did not write for this node", t.Name)
	}
	for _, part := range t.others {
		if l.isPreserved(part) && !l.plan.EraseOthers {
			mount := cmp.Or(mountsOf(l.volumes, part)[0], part.label().key)
			l.refusal.add(&l.refusal.others, "%s has the kept %s of %s", t.Name, mount, released.OtherOwner)
		}
	}
	for _, part := range t.Partitions {
		if !slices.ContainsFunc(t.table.partitions, func(next Partition) bool { return next.ID == part.ID }) {
			l.checkLost(t, part)
		}
	}
}

// checkLost checks an own partition that is not in the new table.
func (l lossCheck) checkLost(t *target, part Partition) {
	v := volumeOf(l.volumes, part)
	name := part.label().key
	hasFiles := part.Type != typeBIOS && part.Type != typeEFI && name[0] == '/'
	isInstalled := t.record.system && hasFiles
	cause := []place{{t.Name, part.Number}}
	switch renamed := l.newPreserved(); {
	case v != nil && v.preserved && t.hasVolume(v): // the disk gets a copy, or preserve has refused
	case l.isPreserved(part):
		l.refusal.addLoss(mountsOf(l.volumes, part), cause, "%s has the kept %s, but the layout does not keep it on this disk", t.Name, name)
	case isInstalled && v == nil && renamed != nil && !slices.ContainsFunc(neverPreserved, part.ID.hasKey) && !erases(l.plan, part.ID):
		// The disk does not know a keep that was added after the installation.
		l.refusal.addLoss(mountsOf(l.volumes, part), cause, "the layout replaces %s on %s by the kept %s, which would be empty", name, t.Name, renamed[0])
	case isInstalled && !replaces(l.plan):
		l.refusal.add(&l.refusal.request, "%s has a finished installation", t.Name)
	}
	if part.Content.Type != "" && !part.ID.hasKey(keyEFI) && !parseGUID(part.Content.UUID).sameKey(part.ID) {
		l.refusal.needWipe(l.plan, "partition %d of %s has a signature %s that Luna did not write", part.Number, t.Name, part.Content.Type)
	}
}

// neverPreserved are the file systems for which a layout cannot have keep.
var neverPreserved = []string{"/", "/boot", "/usr"}

func (l lossCheck) checkUnselected(d Disk) {
	for _, part := range d.Partitions {
		switch v := volumeOf(l.volumes, part); {
		case l.isPreserved(part) && v != nil && v.Preserve && !v.preserved:
			l.refusal.addLoss([]string{v.key}, nil, "the kept %s is on %s, which is not selected", v.key, d.Name)
		case part.ID.hasKey("/") && l.hasRoot:
			l.Notes = append(l.Notes, fmt.Sprintf("%s is not selected, and has an earlier system of this node, which the firmware may start", d))
		}
	}
}

// hasVolume reports whether the volume is planned on the disk, or has no plan after a refusal.
func (t *target) hasVolume(v *volume) bool {
	return len(v.members) == 0 || slices.ContainsFunc(v.members, func(m member) bool { return m.disk == t })
}
