package disks

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/disklayout"
)

const (
	owner  = "cluster/1"
	gib    = 1 << 30
	mirror = "{raid: 1, partitions: [{mount: /, size: 10G}, {mount: /data, keep: true}]}"
	single = "{partitions: [{mount: /, size: 10G}, {mount: /data, keep: true}]}"
	stripe = "{raid: 0, count: all, partitions: {mount: /data, keep: true}}"
)

func declared(t *testing.T, text string) plan.Disks {
	t.Helper()
	sets, err := disklayout.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return plan.Disks{Sets: sets, Owner: owner}
}

func nvme(name string, gibs int64) Disk {
	return Disk{Name: name, Serial: "S" + name, Size: gibs * gib, Sector: 512, Transport: "nvme", Inspected: true}
}

func with(d Disk, change func(*Disk)) Disk {
	d.Partitions = slices.Clone(d.Partitions)
	change(&d)
	return d
}

// installed returns the disks as the next installation finds them.
func installed(t *testing.T, text string, disks ...Disk) (after []Disk) {
	t.Helper()
	l, err := Plan(declared(t, text), disks, 0)
	if err != nil {
		t.Fatal(err)
	}
	l.markComplete()
	for _, v := range l.volumes {
		content := Signature{Type: map[bool]string{true: v.FileSystem, false: raidMember}[v.RAID == ""], UUID: newID(owner, v.key).String()}
		for _, m := range v.members {
			m.partition().Content = content
		}
	}
	for _, d := range l.disks {
		d.Partitions = d.table.partitions
		after = append(after, d.Disk)
	}
	return after
}

// outcome describes a plan: each volume with its disks, and their start and size in GiB. A star marks preserved partitions.
func outcome(l *Layout, err error) string {
	if r := (*Refusal)(nil); errors.As(err, &r) {
		return fmt.Sprintf("%s [%s]", strings.Join(r.Reasons, "; "), r.Options())
	}
	var words []string
	for _, v := range l.volumes {
		words = append(words, v.key)
		for _, m := range v.members {
			p := m.partition()
			words = append(words, fmt.Sprintf("%s:%.0f+%.0f%s", m.disk.Name, float64(p.Start)/gib, float64(p.Size)/gib, map[bool]string{true: "*"}[m.exists]))
		}
	}
	return strings.Join(append(words, l.Notes...), " ")
}

type planCase struct {
	name, layout, options string
	disks                 []Disk
	want                  string
}

func checkPlans(t *testing.T, cases []planCase) {
	t.Helper()
	for _, c := range cases {
		p := declared(t, c.layout)
		p.Wipe, p.ErasePreserved, p.Used = strings.Contains(c.options, "wipe"), strings.Contains(c.options, "erase"), strings.Contains(c.options, "used")
		p.Adopt = strings.Contains(c.options, "adopt")
		p.EraseOthers = strings.Contains(c.options, "others")
		if strings.Contains(c.options, "order") {
			p.Request = 7
		}
		if _, mount, ok := strings.Cut(c.options, "only "); ok {
			p.Erase = []string{mount}
		}
		for range 2 { // the order of the disks has no effect
			if got := outcome(Plan(p, c.disks, 2*gib)); got != c.want {
				t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
			}
			slices.Reverse(c.disks)
		}
	}
}

func TestSelection(t *testing.T) {
	a, b, big := nvme("a", 100), nvme("b", 100), nvme("big", 900)
	used := with(a, func(d *Disk) { d.Foreign = "the signature LVM2_member" })
	others := []Disk{with(nvme("card", 50), func(d *Disk) { d.Removable = true }), with(nvme("ro", 50), func(d *Disk) { d.Unusable = "read-only" })}
	for _, transport := range plan.OtherTransports {
		others = append(others, with(nvme(transport, 50), func(d *Disk) { d.Transport = transport }))
	}
	hdd := with(big, func(d *Disk) {
		d.Rotational, d.Model, d.WWN, d.Paths = true, "ST 900", "5000c5", []string{"pci-1-ata-2"}
	})
	checkPlans(t, []planCase{
		{"the only local disk", "{}", "", append(slices.Clone(others), a), "/ a:0+100"},
		{"no local disk", "{}", "wipe", others, "0 of 1 disk for / were found []"},
		{"USB on request", "match: {transport: usb}", "", append(slices.Clone(others), a), "/ usb:0+50"},
		{"a serial does not select a SAN", "match: {serial: Sfc}", "", others, "0 of 1 disk for / were found []"},
		{"a named removable disk", "match: {serial: scard}", "", others, "/ card:0+50"},
		{"ambiguous", "{}", "", []Disk{a, big}, "2 disks match for /, but the count is 1 [--wipe]"},
		{"a wipe takes the small disk", "{}", "wipe", []Disk{a, big}, "/ a:0+100"},
		{"a wipe takes the empty disk", "{}", "wipe", []Disk{used, big}, "/ big:0+900"},
		{"foreign data", "{}", "erase", []Disk{used}, "a has data that Luna did not write for this node [--wipe]"},
		{"foreign data with a wipe", "{}", "wipe", []Disk{used}, "/ a:0+100"},
		{"foreign data on another disk", "match: {min_size: 200G}", "", []Disk{used, big}, "/ big:0+900"},
		{"all properties", "match: {rotational: true, model: st_9*, wwn: 0x5000C5, path: pci-1-*}", "", []Disk{a, hdd}, "/ big:0+900"},
		{"the earlier disk", "{}", "", append(installed(t, "{}", big), a), "/ big:0+900"},
		{"a RAID with one disk", "raid: 1", "wipe", []Disk{a}, "1 of 2 disks for / were found []"},
		{
			"sets in their order", "[{match: {max_size: 200G}, raid: 1}, {count: all, raid: 0, partitions: {mount: /s}}]", "",
			[]Disk{a, b, big},
			"/ a:0+100 b:0+100 /s big:0+900",
		},
		{
			"all remaining disks", "[{count: all, raid: 0, partitions: {mount: /s}}, {match: {min_size: 200G}}]", "",
			[]Disk{a, b, big},
			"/s a:0+100 b:0+100 / big:0+900",
		},
		{"sizes", "partitions: [{mount: /a}, {mount: /, size: 25%}, {filesystem: swap, size: 8G}]", "", []Disk{a}, "/a a:33+67 / a:0+25 swap0.2 a:25+8"},
		{"too large", "partitions: {mount: /, size: 1T}", "wipe", []Disk{a}, "a has no space for / with 1024G []"},
		{"smaller than the image", "partitions: {mount: /, size: 1G}", "", []Disk{a}, "/ would have 1G, but the image needs 2G []"},
	})
}

func TestKeep(t *testing.T) {
	a, b, c := nvme("a", 100), nvme("b", 100), nvme("c", 200)
	pair, one, stripes := installed(t, mirror, a, b), installed(t, single, a), installed(t, stripe, a, b)
	change := func(layout, old, replacement string) string { return strings.Replace(layout, old, replacement, 1) }
	swapped := []Disk{with(pair[0], func(d *Disk) { d.Name = "b" }), with(pair[1], func(d *Disk) { d.Name = "a" })}
	data := func(set func(*Partition)) []Disk {
		return []Disk{with(one[0], func(d *Disk) { set(&d.Partitions[3]) })}
	}
	checkPlans(t, []planCase{
		{"a second installation", single, "wipe", one, "/ a:0+10 /data a:10+90*"},
		{"swapped names", mirror, "", swapped, "/ b:0+10 a:0+10 /data b:10+90* a:10+90*"},
		{"a new member", mirror, "", []Disk{pair[1], c}, "/ b:0+10 c:0+10 /data b:10+90* c:10+90"},
		{"a new member that is too small", mirror, "wipe", []Disk{pair[1], nvme("d", 50)}, "d has no space for /data with 89.7G []"},
		{"a missing member", mirror, "wipe", pair[:1], "1 of 2 disks for / were found []"},
		{
			"members of different arrays", mirror, "wipe",
			[]Disk{pair[0], installed(t, mirror, b, c)[0]},
			"the disks have different copies of the kept /data; " + wouldLose("/data on a and /data on b"),
		},
		{"a RAID 0", stripe, "", stripes, "/data a:0+100* b:0+100*"},
		{"a RAID 0 without a disk", stripe, "wipe", stripes[:1], "the kept /data is ext4+raid0x2, but the layout has ext4+raid0x1 [--erase-kept=/data]"},
		{"a RAID 0 with a new disk", stripe, "wipe", []Disk{stripes[0], c}, "the kept /data is a RAID 0, and only 1 of its 2 disks were found [--erase-kept=/data]"},
		{"a smaller root", change(single, "10G", "5G"), "", one, "/ a:0+5 /data a:10+90*"},
		{"a larger root", change(single, "10G", "20G"), "wipe", one, "a has no space for / with 20G beside its kept file systems [--erase-kept=/data]"},
		{"erased", change(single, "10G", "20G"), "erase", one, "/ a:0+20 /data a:20+80"},
		{"another size", change(single, "keep", "size: 5G, keep"), "", one, "/ a:0+10 /data a:10+90* the kept /data stays at 89.7G, although the layout has 5G"},
		{"another type", change(single, "keep", "filesystem: xfs, keep"), "wipe", one, "the kept /data is ext4, but the layout has xfs [--erase-kept=/data]"},
		{"no keep", change(single, "true", "false"), "wipe", one, "a has the kept /data, but the layout does not keep it on this disk [--erase-kept=/data]"},
		{"another mount", change(single, "/data", "/home"), "wipe", one, "a has the kept /data, but the layout does not keep it on this disk [--erase-kept=/data]"},
		{"keep is added", single, "", installed(t, change(single, "true", "false"), a), "/ a:0+10 /data a:10+90*"},
		{"another disk", change(single, "{", "{match: {serial: Sc}, "), "wipe", []Disk{one[0], c}, "the kept /data is on a, which is not selected [--erase-kept=/data]"},
		{"the disk is gone", single, "used", []Disk{c}, "/ c:0+10 /data c:10+190 no disk has the kept /data, so the node has a new file system there"},
		{"no signature", single, "wipe", data(func(p *Partition) { p.Content = Signature{} }), "the partition of the kept /data has no signature ext4 [--erase-kept=/data]"},
		{"incomplete", single, "", data(func(p *Partition) { p.Name = "luna new ext4 /data" }), "/ a:0+10 /data a:10+90"},
		{"a wipe of foreign partitions", single, "wipe", []Disk{with(one[0], func(d *Disk) { d.Foreign = "partitions" })}, "/ a:0+10 /data a:10+90*"},
		{
			"a person has formatted a partition", single, "",
			[]Disk{with(one[0], func(d *Disk) { d.Partitions[2].Content = Signature{Type: "LVM2_member", UUID: "x"} })},
			"partition 3 of a has a signature LVM2_member that Luna did not write [--wipe]",
		},
	})
}

// recorded returns installed disks with a record, as a node reads them. change alters each partition before.
func recorded(disks []Disk, r record, change func(*Partition)) (all []Disk) {
	for _, d := range disks {
		found := table{r.tableID(owner), slices.Clone(d.Partitions)}
		for i := range found.partitions {
			change(&found.partitions[i])
		}
		d.classify(owner, found, Signature{})
		all = append(all, d)
	}
	return all
}

func TestRequests(t *testing.T) {
	const (
		scratch = "{partitions: {mount: /scratch}}"
		home    = "{partitions: [{mount: /, size: 10G}, {mount: /home}]}"
		two     = "{partitions: [{mount: /cache, size: 10G, keep: true}, {mount: /data, keep: true}]}"
	)
	a := nvme("a", 100)
	finished := func(layout string, r record) []Disk { return recorded(installed(t, layout, a), r, func(*Partition) {}) }
	earlier := record{request: 6, system: true}
	foreign := recorded(installed(t, single, a), earlier, func(p *Partition) { p.ID[0]++ })
	recreated := recorded(installed(t, single, a), earlier, func(p *Partition) {
		if p.ID.hasKey("/data") {
			p.ID = guid{1}
			p.Name = ""
		}
	})
	largeSectors := []Disk{installed(t, mirror, a, nvme("b", 100))[0], with(nvme("c", 100), func(d *Disk) { d.Sector = 4096 })}
	checkPlans(t, []planCase{
		{"no order", single, "", finished(single, earlier), "/ a:0+10*"},
		{"a new order", single, "order erase", finished(single, earlier), "/ a:0+10 /data a:10+90"},
		{"a used order", single, "order erase", finished(single, record{request: 7, system: true}), "/ a:0+10*"},
		{"an older order", single, "order erase", finished(single, record{request: 8, system: true}), "/ a:0+10*"},
		{"release 0b8a2b7", single, "", finished(single, record{absent: true}), "/ a:0+10*"},
		{"scratch over a system", scratch, "", finished(home, earlier), "a has a finished installation []"},
		{"scratch of release 0b8a2b7", scratch, "", finished(scratch, record{absent: true}), "/scratch a:0+100"},
		{"one kept file system", two, "order only /cache", finished(two, record{}), "/cache a:0+10 /data a:10+90*"},
		{"a used order of a diskless node", two, "order erase", finished(two, record{request: 7}), "/cache a:0+10* /data a:10+90*"},
		{"another node", single, "order wipe", foreign, "a has the kept /data of a different node or cluster; " + notWritten("a") + " [--wipe --erase-others]"},
		{"an adoption", single, "order adopt", foreign, "/ a:0+10 /data a:10+90*"},
		{"a recreated partition", single, "order wipe", recreated, "/ a:0+10 /data a:10+90*"},
		{"an adopted partition", single, "order adopt", recreated, "/ a:0+10 /data a:10+90*"},
		{"a late keep with a new name", single, "order", finished(home, earlier), "the layout replaces /home on a by the kept /data, which would be empty [--erase-kept=/home]"},
		{"a first kept file system", single, "order", finished("{}", earlier), "/ a:0+10 /data a:10+90"},
		{"larger sectors", mirror, "order", largeSectors, "c has sectors of 4096 bytes, but the kept /data needs a disk with sectors of 512 bytes []"},
	})
}
