package disks

import (
	"strings"
	"testing"
)

func TestMirrorOnNamespaces(t *testing.T) {
	changed := func(disks []Disk, change func(*Disk)) (all []Disk) {
		for _, d := range disks {
			all = append(all, with(d, change))
		}
		return all
	}
	oneDrive := func(d *Disk) {
		d.Serial = "S"
		d.WWN = d.Name
	}
	pair := []Disk{nvme("a", 100), nvme("b", 100)}
	empty := changed(pair, oneDrive)
	used := changed(installed(t, mirror, pair...), oneDrive)
	other := nvme("c", 200)
	const (
		fault   = "the RAID 1 for / has no redundancy, because a and b are namespaces of one NVMe drive"
		refused = fault + ": add a drive, or select the namespaces by their wwn or path []"
		created = "/ a:0+10 b:0+10 /data a:10+90 b:10+90"
	)
	checkPlans(t, []planCase{
		{"new", mirror, "wipe", []Disk{empty[0], empty[1]}, refused},
		{"second drive", mirror, "wipe", []Disk{empty[0], empty[1], other}, "/ a:0+10 c:0+10 /data a:10+90 c:10+190"},
		{"on request", strings.Replace(mirror, "{", "{match: {wwn: [a, b]}, ", 1), "", []Disk{empty[0], empty[1]}, created + " " + fault},
		{"existing", mirror, "order wipe", []Disk{used[0], used[1], other}, "/ a:0+10 b:0+10 /data a:10+90* b:10+90* " + fault},
		{"existing with a new member", mirror, "", []Disk{used[0], empty[1]}, "/ a:0+10 b:0+10 /data a:10+90* b:10+90 " + fault},
		{"stripe", stripe, "", []Disk{empty[0], empty[1]}, "/data a:0+100 b:0+100"},
		{"no serial", mirror, "", changed(pair, func(d *Disk) { d.Serial = "" }), created},
		{"volumes of a controller", mirror, "", changed(empty, func(d *Disk) { d.Transport = "scsi" }), created},
	})
	finished := changed(used, func(d *Disk) {
		d.record.system = true
		d.present.partitions = d.Partitions
	})
	if l, err := Plan(declared(t, mirror), finished, 0); err != nil || !l.Found {
		t.Errorf("the finished system does not stay: %v", err)
	}
}
