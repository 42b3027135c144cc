package disks

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func notWritten(disk string) string { return disk + " has data that Luna did not write for this node" }

func wouldLose(what string) string {
	return "--erase-kept would lose the node's own " + what + ": remove the disk whose copy you do not need, or erase it with wipefs --all in the shell on the console []"
}

func unchanged(*Partition) {}

// ofOtherNode gives a partition and its content to another owner.
func ofOtherNode(p *Partition) {
	p.ID[0]++
	if p.Content.UUID != "" {
		content := parseGUID(p.Content.UUID)
		content[0]++
		p.Content.UUID = content.String()
	}
}

// byHand leaves of a partition what fdisk and mdadm --add create.
func byHand(p *Partition) {
	p.ID = guid{byte(p.Number)}
	p.Name = ""
	if p.Content.Type == raidMember {
		p.array = "+raid1x2"
	}
}

var earlierSystem = record{request: 6, system: true}

func TestUsedDisks(t *testing.T) {
	const (
		apart   = "[{match: {serial: Sa}}, {match: {serial: Sb}, partitions: {mount: /data, keep: true}}]"
		advice  = " [--wipe --erase-others]"
		rebuilt = "/ a:0+10 b:0+10 /data a:10+90* b:10+90"
	)
	a, b, c := nvme("a", 100), nvme("b", 100), nvme("c", 100)
	own := recorded(installed(t, mirror, a, b), earlierSystem, unchanged)
	other := recorded(installed(t, mirror, a, b), earlierSystem, ofOtherNode)
	ownData := recorded(installed(t, apart, a, b), earlierSystem, unchanged)[1]
	ownEarlier := recorded(installed(t, single, b), earlierSystem, unchanged)[0]
	ofOther := func(disk string) string { return disk + " has the kept /data of a different node or cluster" }
	checkPlans(t, []planCase{
		{"in a mirror", mirror, "order", []Disk{own[0], other[1]}, notWritten("b") + "; " + ofOther("b") + advice},
		{"the advice", mirror, "order wipe others", []Disk{own[0], other[1]}, rebuilt},
		{"the option of the release", mirror, "order wipe only /data", []Disk{own[0], other[1]}, "/ a:0+10 b:0+10 /data a:10+90 b:10+90"},
		{"after too wide an order", mirror, "order only /data", []Disk{own[0], other[1]}, notWritten("b") + "; " + ofOther("b") + advice},
		{"an adoption", mirror, "order adopt", []Disk{own[0], other[1]}, notWritten("b") + "; " + ofOther("b") + advice},
		{"beside a data disk", apart, "order", []Disk{other[0], ownData}, notWritten("a") + "; " + ofOther("a") + advice},
		{"the advice beside a data disk", apart, "order wipe others", []Disk{other[0], ownData}, "/ a:0+100 /data b:0+100*"},
		{"an earlier disk of the node", mirror, "order", []Disk{own[0], ownEarlier}, "the kept /data is ext4, but the layout has ext4+raid1x2; " + wouldLose("/data on a")},
		{"a spare disk", mirror, "order", []Disk{own[0], other[1], c}, "3 disks match for /, but the count is 2 [--wipe]"},
	})
	for want, disks := range map[string][]Disk{
		". To permit this: luna node reinstall n1 --wipe --erase-others":                                       {own[0], other[1]},
		". To keep the data: luna node adopt n1. To permit this: luna node reinstall n1 --wipe --erase-others": other,
	} {
		p := declared(t, mirror)
		p.Request = 7
		_, err := Plan(p, disks, 0)
		if r, ok := errors.AsType[*Refusal](err); !ok || r.Advice("n1") != want {
			t.Errorf("%v lacks the advice %q", err, want)
		}
	}
}

func TestMirrorRepairedByHand(t *testing.T) {
	a, b, c := nvme("a", 100), nvme("b", 100), nvme("c", 100)
	pair := installed(t, mirror, a, b)
	own := recorded(pair, earlierSystem, unchanged)
	repaired := recorded(pair, record{absent: true}, byHand)
	otherRepaired := recorded(installed(t, mirror, a, b), record{absent: true}, func(p *Partition) { ofOtherNode(p); byHand(p) })
	inTheWay := recorded(pair, record{absent: true}, func(p *Partition) { byHand(p); p.Start -= min(p.Start, 200*mib) })
	checkPlans(t, []planCase{
		{"no order", mirror, "", []Disk{own[0], repaired[1]}, "/ a:0+10* b:0+10*"},
		{"an order", mirror, "order", []Disk{own[0], repaired[1]}, notWritten("b") + " [--wipe]"},
		{"the advice", mirror, "order wipe", []Disk{own[0], repaired[1]}, "/ a:0+10 b:0+10 /data a:10+90* b:10+90*"},
		{"the last copy", mirror, "order wipe others", []Disk{repaired[1], c}, "/ b:0+10 c:0+10 /data b:10+90* c:10+90"},
		{"both disks", mirror, "order wipe others", repaired, "/ a:0+10 b:0+10 /data a:10+90* b:10+90*"},
		{
			"another level", strings.Replace(mirror, "keep", "raid: 0, keep", 1), "order wipe",
			[]Disk{repaired[1], c},
			"the kept /data is unknown+raid1x2, but the layout has ext4+raid0x2; " + notWritten("b") + " [--wipe --erase-kept=/data]",
		},
		{
			"of another node", mirror, "order wipe",
			[]Disk{own[0], otherRepaired[1]},
			"b has the kept /data of a different node or cluster; " + notWritten("b") + " [--wipe --erase-others]",
		},
		{
			"no space on one disk", mirror, "order wipe",
			[]Disk{own[0], inTheWay[1]},
			"b has no space for / with 10G beside its kept file systems; " + notWritten("b") + "; " + wouldLose("/data on a"),
		},
	})
}

func TestSmallestAdvice(t *testing.T) {
	const (
		two  = "{partitions: [{mount: /, size: 10G}, {mount: /cache, size: 20G, keep: true}, {mount: /data, keep: true}]}"
		long = "/a/mount/point/that/the/table/cuts"
	)
	a := nvme("a", 100)
	smallCache := strings.NewReplacer("10G", "25G", "20G", "5G").Replace(two)
	checkPlans(t, []planCase{
		{"one is enough", smallCache, "order", installed(t, two, a), "a has no space for / with 25G beside its kept file systems [--erase-kept=/data]"},
		{
			"no erasure helps", strings.Replace(single, "10G", "200G", 1), "order", installed(t, single, a),
			"a has no space for / with 200G beside its kept file systems; a has no space for / with 200G []",
		},
	})
	disks := installed(t, strings.Replace(two, "/cache", long, 1), a)
	disks[0].Partitions[3].Name = disks[0].Partitions[3].Name[:nameUnits]
	if got := outcome(Plan(declared(t, single), disks, 0)); !strings.HasSuffix(got, "the complete mount point of the file system that you do not need []") {
		t.Errorf("a name that the table has cut gives: %s", got)
	}
}

// TestPartitionsAtTheEdges: other programs let partitions use the first and the last MiB of a disk.
func TestPartitionsAtTheEdges(t *testing.T) {
	const edge = 34 * 512
	disk := Disk{Name: "a", Size: 4 * mib, Sector: 512}
	m := &memoryDisk{data: slices.Repeat([]byte{1}, int(disk.Size)), left: never}
	preserved := Partition{Number: 1, Start: edge, Size: disk.Size - 2*edge, Type: typeLinux, ID: newID(owner, "/x")}
	must(t, writeTable(m, disk, table{newID(owner, "table"), nil}))
	copy(m.data[edge:], slices.Repeat([]byte{1}, int(preserved.Size)))
	must(t, writeTable(m, disk, table{newID(owner, "table"), []Partition{preserved}}))
	if slices.Contains(m.data[edge:][:preserved.Size], 0) {
		t.Error("the table overwrites the partition")
	}
	for _, at := range []int64{disk.Sector, disk.Size - disk.Sector} {
		if found, ok := readTable(m, disk, at); !ok || len(found.partitions) != 1 {
			t.Errorf("the table at %d is %v", at, found)
		}
	}
}
