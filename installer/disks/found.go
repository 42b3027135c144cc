package disks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

// This file recognizes a finished installation by the marks on the disks.

// systemMounts are the file systems with the network settings, the programs and the boot loader of a system.
var systemMounts = []string{"/", "/boot", "/etc", "/usr"}

// lacksRecord reports whether a disk has complete file systems of the node, but no record.
func lacksRecord(d Disk) bool {
	return d.record.absent && slices.ContainsFunc(d.Partitions, func(p Partition) bool { return p.label().state != stateNew })
}

// markOldSystems decides about the disks without a record. They count as a finished installation if one of them has a complete
// root, or if the heads expect an installation.
func markOldSystems(p plan.Disks, disks []Disk) {
	hasRoot := slices.ContainsFunc(disks, func(d Disk) bool {
		root, ok := d.partitionOf("/")
		return d.record.absent && ok && root.label().state != stateNew
	})
	for i, d := range disks {
		if lacksRecord(d) && (hasRoot || p.Guarded) {
			disks[i].record.system = true
		}
	}
}

func (d Disk) partitionOf(key string) (Partition, bool) {
	i := slices.IndexFunc(d.Partitions, func(p Partition) bool { return p.ID.hasKey(key) })
	if i < 0 {
		return Partition{}, false
	}
	return d.Partitions[i], true
}

// finishedRoot returns the root of the newest finished installation. An earlier one may remain on a disk that the layout has left.
func finishedRoot(p plan.Disks, disks []Disk, r *Refusal) (Partition, bool) {
	candidates := slices.DeleteFunc(slices.Clone(disks), func(d Disk) bool {
		root, ok := d.partitionOf("/")
		return !ok || !d.record.system || d.whole.Type != "" || root.label().state == stateNew || !parseGUID(root.Content.UUID).hasKey("/")
	})
	if len(candidates) == 0 {
		return Partition{}, false
	}
	match := p.Sets[slices.IndexFunc(p.Sets, plan.DiskSet.HasRoot)].Match
	distance := func(d Disk) int { return min(1, len(mismatch(match, d))) }
	compare := func(a, b Disk) int {
		return cmp.Or(cmp.Compare(b.record.request, a.record.request), distance(a)-distance(b))
	}
	best := slices.MinFunc(candidates, compare)
	root, _ := best.partitionOf("/")
	for _, d := range candidates {
		if other, _ := d.partitionOf("/"); compare(d, best) == 0 && other.Content != root.Content {
			r.add(&r.request, "%s and %s have different finished installations: select the disks of / by their serial", best.Name, d.Name)
			return Partition{}, false
		}
	}
	return root, true
}

// findSystem makes the layout describe the finished installation of the node, if the disks have one.
func (l *Layout) findSystem(p plan.Disks, disks []Disk, r *Refusal) bool {
	root, ok := finishedRoot(p, disks, r)
	if !ok {
		return false
	}
	l.Found = true
	for _, d := range disks {
		other, hasRoot := d.partitionOf("/")
		isPart := d.Partitions != nil && (d.record.system || earlierSet(p.Sets, d) >= 0)
		if hasRoot {
			isPart = other.Content == root.Content
		}
		if isPart && d.whole.Type == "" && d.whole.Table != "dos" {
			_, hasEFI := d.partitionOf(keyEFI)
			l.disks = append(l.disks, &target{Disk: d, table: d.present, boots: hasRoot && hasEFI})
		}
	}
	for _, mount := range systemMounts {
		l.addFound(mount)
	}
	return true
}

// addFound adds the volume that the disks of a finished installation have for a mount point.
func (l *Layout) addFound(mount string) {
	v := &volume{Mount: mount, key: mount, preserved: true}
	for _, t := range l.finishOrder() {
		if part, ok := t.partitionOf(mount); ok && (v.members == nil || part.Content == v.members[0].partition().Content) {
			v.members = append(v.members, member{t, part.Number, true})
		}
	}
	if v.members == nil {
		return
	}
	first := v.members[0].partition()
	v.format = first.label().format
	if first.Content.Type == raidMember {
		v.RAID = raidMember // mdadm reads the level from the members
		l.lacksDisk = l.lacksDisk || !strings.HasSuffix(v.format, fmt.Sprint("x", len(v.members)))
	}
	l.volumes = append(l.volumes, v)
}

// Unproven reports whether the found installation has no record. Such an installation may have ended before its boot loader.
func (l *Layout) Unproven() bool {
	return slices.ContainsFunc(l.disks, func(t *target) bool { return t.boots && t.record.absent })
}
