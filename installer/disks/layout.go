package disks

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clustervision/luna/plan"
)

// Sizes in bytes. The disks of the root get the partitions for both kinds of firmware, so a change of the firmware moves nothing.
const (
	biosSize = mib
	efiSize  = 300 * mib // FAT32 needs 260 MiB with sectors of 4 KiB
	minSize  = 16 * mib
	minXFS   = 310 * mib // mkfs.xfs refuses less than 300 MiB, and RAID takes a part
)

const raidMember = "linux_raid_member" // for blkid

// Layout is the result of the planning.
type Layout struct {
	owner   string
	disks   []*target
	volumes []*volume
	// Notes are the differences between the document and the result.
	Notes []string
	// Found is set if a finished installation stays on the disks. The layout then describes the existing partitions.
	Found bool
	// Request is the last request that the disks have carried out, after Finish.
	Request uint64

	earlierRequest uint64 // the same before Finish
	hasRoot        bool
	lacksDisk      bool        // data of the node may be on a disk that has not appeared yet
	needs          permissions // what the advice of TryPreserved has to repeat
}

// target is a selected disk with its new partitions.
type target struct {
	Disk
	table table
	boots bool // the disk has the partitions of the boot loader
}

// volume is a file system or swap with its partitions.
type volume struct {
	plan.Volume
	key, format string
	members     []member
	preserved   bool // the file system exists

	// After the creation.
	device  string
	uuids   []string // of the file system, or of each partition with swap
	array   string   // UUID of the RAID
	mounted bool
}

// member is a partition of a volume.
type member struct {
	disk   *target
	number int
	exists bool // the partition has a part of the preserved file system
}

func (m member) device() string { return m.disk.partitionDevice(m.number) }

func (m member) partition() *Partition {
	all := m.disk.table.partitions
	return &all[slices.IndexFunc(all, func(p Partition) bool { return p.Number == m.number })]
}

// Plan selects the disks and places the partitions. rootSize is the space in bytes that the image needs. The error is a *Refusal.
func Plan(p plan.Disks, disks []Disk, rootSize int64) (*Layout, error) {
	a := attempt{p, withRepairs(p, disks), rootSize}
	l, r := a.run()
	if r != nil {
		a.advise(r)
		return nil, r
	}
	if !l.Found && l.Preserved() != nil {
		var least Refusal
		a.advise(&least)
		l.needs = least.permissions
	}
	return l, nil
}

// run returns the layout, or the reasons against it.
func (a attempt) run() (*Layout, *Refusal) {
	disks := withAdopted(a.plan, a.disks)
	p, done := withoutUsedRequest(a.plan, disks)
	r := &Refusal{}
	l := &Layout{owner: p.Owner, Request: max(done, p.Request), earlierRequest: done, hasRoot: slices.ContainsFunc(p.Sets, plan.DiskSet.HasRoot)}
	markOldSystems(p, disks)
	if p.Doubtful && p.Request > 0 && !p.KeepSystem && slices.ContainsFunc(disks, lacksRecord) {
		r.add(&r.request, "an older installer may have carried out the order already: give the order again, or withdraw it with --cancel")
	}
	if l.hasRoot && !replaces(p) && l.findSystem(p, disks, r) {
		return l, nil
	}
	chosen := selectDisks(p, disks, r)
	for s, set := range p.Sets {
		if chosen[s] != nil {
			l.checkMirror(set, chosen[s], r)
			l.addSet(p, s, set, chosen[s], r)
		}
	}
	if !r.missing {
		lossCheck{l, p, r}.check(disks)
		l.checkRoot(a.rootSize, r)
	}
	if r.Reasons != nil {
		r.Disks = diskLines(p.Sets, disks, chosen)
		return nil, r
	}
	return l, nil
}

// addSet plans the partitions on the disks of a set.
func (l *Layout) addSet(p plan.Disks, s int, set plan.DiskSet, disks []Disk, r *Refusal) {
	var targets []*target
	for _, d := range disks {
		targets = append(targets, &target{Disk: d, table: table{id: record{request: l.earlierRequest}.tableID(l.owner)}, boots: set.HasRoot()})
	}
	var volumes []*volume
	for i, declared := range set.Volumes {
		v := &volume{Volume: declared, key: keyOf(declared, s, i), format: formatOf(declared, len(disks))}
		if v.Preserve && !erases(p, newID(l.owner, v.key)) {
			l.preserve(v, targets, r)
		}
		volumes = append(volumes, v)
	}
	for _, t := range targets {
		preserved := mountsOf(volumes, t.table.partitions...)
		causes := t.places(t.table.partitions)
		if what := l.place(t, volumes); what != "" && preserved != nil {
			r.addLoss(preserved, causes, "%s has no space for %s beside its kept file systems", t.Name, what)
		} else if what != "" {
			r.add(&r.final, "%s has no space for %s", t.Name, what)
		}
	}
	l.disks, l.volumes = append(l.disks, targets...), append(l.volumes, volumes...)
}

func (t *target) places(partitions []Partition) (all []place) {
	for _, p := range partitions {
		all = append(all, place{t.Name, p.Number})
	}
	return all
}

// preserve adds the existing partitions of a volume to the new tables, at the same place.
func (l *Layout) preserve(v *volume, targets []*target, r *Refusal) {
	want := v.FileSystem
	if v.RAID != "" {
		want = raidMember
	}
	var intact []Partition
	var finished, unfit []place
	var otherFormat string
	for _, t := range targets {
		for _, p := range t.Partitions {
			if !p.ID.hasKey(v.key) || p.label().state == stateNew {
				continue
			}
			finished = append(finished, place{t.Name, p.Number})
			if !v.fits(p.label().format) {
				unfit = append(unfit, place{t.Name, p.Number})
				otherFormat = p.label().format
			}
			if p.Content.Type == want {
				intact = append(intact, p)
			}
		}
	}
	lost := []string{v.key}
	switch {
	case finished == nil:
		return
	case unfit != nil:
		r.addLoss(lost, unfit, "the kept %s is %s, but the layout has %s", v.key, otherFormat, v.format)
	case intact == nil:
		r.addLoss(lost, finished, "the partition of the kept %s has no signature %s", v.key, want)
	case slices.ContainsFunc(intact, func(p Partition) bool { return p.Content.UUID != intact[0].Content.UUID }):
		r.addLoss(lost, nil, "the disks have different copies of the kept %s", v.key) // only a person knows which copy counts
	default:
		for _, t := range targets {
			if i := slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.ID.hasKey(v.key) && p.Content == intact[0].Content }); i >= 0 {
				preserved := t.Partitions[i]
				preserved.Name = label{stateKeep, v.format, v.key}.String()
				t.table.partitions = append(t.table.partitions, preserved)
				v.members = append(v.members, member{t, t.Partitions[i].Number, true})
			}
		}
		if v.RAID == plan.RAID0 && len(v.members) < len(targets) {
			r.addLoss(lost, finished, "the kept %s is a RAID 0, and only %d of its %d disks were found", v.key, len(v.members), len(targets))
		}
		v.checkSectors(targets, r)
		if has := intact[0].Size; v.Size > 0 && alignUp(v.Size) != has {
			l.Notes = append(l.Notes, fmt.Sprintf("the kept %s stays at %s, although the layout has %s", v.key, size(has), size(v.Size)))
		}
	}
	v.preserved = true // after a refusal, too: one reason is enough
}

// checkSectors refuses a new disk that would give a preserved array larger sectors. The file system could not be mounted then.
func (v *volume) checkSectors(targets []*target, r *Refusal) {
	var sector int64
	for _, m := range v.members {
		sector = max(sector, m.disk.Sector)
	}
	for _, t := range targets {
		if t.Sector > sector {
			r.add(&r.final, "%s has sectors of %d bytes, but the kept %s needs a disk with sectors of %d bytes", t.Name, t.Sector, v.key, sector)
		}
	}
}

func alignUp(bytes int64) int64 { return (bytes + mib - 1) &^ (mib - 1) }

// place adds the missing partitions to a disk. It returns the partition for which the disk has no space, or "".
func (l *Layout) place(t *target, volumes []*volume) string {
	add := func(key, format string, kind guid, bytes, least int64) int {
		return t.add(Partition{Size: bytes, Type: kind, ID: newID(l.owner, key), Name: label{stateNew, format, key}.String()}, least)
	}
	usable := t.Size&^(mib-1) - 2*mib
	if t.boots {
		usable -= biosSize + efiSize
		if add(keyBIOS, "grub", typeBIOS, biosSize, 0) == 0 || add(keyEFI, "vfat", typeEFI, efiSize, 0) == 0 {
			return "the boot loader"
		}
	}
	bytesOf := func(v *volume) int64 {
		if len(v.members) > 0 && v.members[0].exists { // a new disk of a RAID 1
			return v.members[0].partition().Size
		} else if v.Percent > 0 {
			return max(mib, usable/100*int64(v.Percent)&^(mib-1))
		}
		return alignUp(v.Size)
	}
	ordered := slices.Clone(volumes) // the remaining space is known last
	slices.SortStableFunc(ordered, func(a, b *volume) int { return cmp.Compare(min(1, bytesOf(b)), min(1, bytesOf(a))) })
	for _, v := range ordered {
		if slices.ContainsFunc(v.members, func(m member) bool { return m.disk == t }) {
			continue
		}
		kind, least := typeLinux, int64(minSize)
		if v.RAID != "" {
			kind = typeRAID
		} else if v.FileSystem == plan.Swap {
			kind = typeSwap
		}
		if v.FileSystem == "xfs" {
			least = minXFS
		}
		number := add(v.key, v.format, kind, bytesOf(v), least)
		if number == 0 {
			return fmt.Sprintf("%s with %s", cmp.Or(v.Mount, plan.Swap), size(max(least, bytesOf(v))))
		}
		v.members = append(v.members, member{disk: t, number: number})
	}
	return ""
}

// add puts a partition into the first gap that is large enough, and returns its number, or 0. A partition without a size gets the
// largest gap. A partition has at least the size least.
func (t *target) add(p Partition, least int64) (number int) {
	used := slices.SortedFunc(slices.Values(t.table.partitions), func(a, b Partition) int { return cmp.Compare(a.Start, b.Start) })
	isRest, start := p.Size == 0, int64(mib)
	if !isRest {
		p.Size = max(p.Size, least)
	}
	for _, next := range append(used, Partition{Start: t.Size&^(mib-1) - mib}) {
		switch gap := next.Start&^(mib-1) - start; {
		case isRest && gap > p.Size:
			p.Start, p.Size = start, gap
		case !isRest && gap >= p.Size && p.Start == 0:
			p.Start = start
		}
		start = alignUp(next.Start + next.Size)
	}
	if p.Start == 0 || p.Size < least {
		return 0
	}
	for p.Number = 1; slices.ContainsFunc(used, func(u Partition) bool { return u.Number == p.Number }); {
		p.Number++
	}
	t.table.partitions = append(t.table.partitions, p)
	return p.Number
}

// checkRoot refuses a root file system that is smaller than the image.
func (l *Layout) checkRoot(need int64, r *Refusal) {
	for _, v := range l.volumes {
		if v.Mount != "/" || len(v.members) == 0 {
			continue
		}
		sum, least := int64(0), v.members[0].partition().Size
		for _, m := range v.members {
			sum, least = sum+m.partition().Size, min(least, m.partition().Size)
		}
		if has := map[bool]int64{true: sum, false: least}[v.RAID == plan.RAID0]; has < need {
			r.add(&r.final, "/ would have %s, but the image needs %s", size(has), size(need))
		}
	}
}
