package boottest

import (
	"bytes"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/disklayout"
	"github.com/clustervision/luna/test/kit"
)

const document = `{"luna": 1, "osimages": {"o": {"path": "/o", "kernopts": "console=ttyS1,115200 quiet"}, "alone": {"path": "/alone"}, "o6": {"path": "/o6"}},
	"networks": {"net": {"network": "10.0.0.0/16"}, "routed": {"network": "10.2.0.0/24", "gateway": "10.2.0.1"}, "ipmi": {"network": "10.1.0.0/16"},
		"six": {"network": "fd00::/64"}},
	"bmcsetups": {"b": {"password": "of-the-bmc"}},
	"groups": {
		"a": {"osimage": "o", "bmcsetup": "b", "interfaces": {"BMC": {"4": "ipmi"}, "ib0": {"4": "routed"}, "BOOTIF": {"4": "net", "6": "six"}}},
		"bond": {"osimage": "o", "kernopts": "x", "interfaces": {"BOOTIF": {}, "eno2": {}, "bond0": {"4": "net", "members": ["BOOTIF", "eno2"]}}},
		"twin": {"osimage": "o", "comment": "has no node", "bmcsetup": "b", "interfaces": {"BMC": {"4": "ipmi"}, "ib0": {"4": "routed"}, "BOOTIF": {"4": "net", "6": "six"}}},
		"six": {"osimage": "o6", "interfaces": {"BOOTIF": {"6": "six"}}},
		"empty": {"osimage": "o", "interfaces": {"BOOTIF": {"4": "routed"}}}},
	"nodes": {"n1": {"group": "a", "localboot": true, "service": true}, "n2": {"group": "a"}, "n3": {"group": "bond"}},
	"files": {"/etc/f": {"content": "{{.Node.Name}} of {{len .Nodes}}", "template": true}, "n1:/etc/f": {"content": "of-n1", "secret": true}}}`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTest(t *testing.T, image string, options api.TestOptions) Test {
	m, head := fsm.New(), netip.MustParseAddr("10.0.255.200")
	for _, c := range []inventory.Command{
		inventory.InitCluster{
			Cluster: inventory.Cluster{ClusterSettings: kit.Settings(head.String()), Secrets: inventory.Secrets{BootKey: make([]byte, 32), IdentityKey: make([]byte, 32)}},
			Head:    inventory.Head{Name: "h1", Address: head},
		},
		inventory.Apply{Document: kit.Document(document)},
	} {
		data, err := inventory.Envelope{Command: c}.Encode()
		must(t, err)
		if r := m.Apply(&raft.Log{Index: m.View().Index + 1, Data: data}).(inventory.Result); r.Error != nil {
			t.Fatal(r.Error)
		}
	}
	o, _ := m.View().OSImage(image)
	return Test{Config: &config.Config{Name: "h1"}, Path: strings.Clone, Inventory: m.View(), OSImage: *o, TestOptions: options}
}

func TestEqualGroupsShareAMachine(t *testing.T) {
	all, err := newTest(t, "o", api.TestOptions{}).subjects()
	must(t, err)
	var groups [][]string
	for _, s := range all {
		groups = append(groups, s.groups)
	}
	if got := fmt.Sprint(groups); got != "[[a twin] [bond] [empty]]" {
		t.Errorf("the machines have the groups %s", got)
	}
}

func TestTemporaryCluster(t *testing.T) {
	for want, test := range map[string]Test{
		"10.0.0.2 10.0.255.200/16 n2 of 3":                    newTest(t, "o", api.TestOptions{Group: "a"}),
		"10.0.0.1 10.0.255.200/16 of-n1":                      newTest(t, "o", api.TestOptions{Node: "n1"}),
		"10.0.0.3 10.0.255.200/16 n3 of 3":                    newTest(t, "alone", api.TestOptions{Group: "bond"}),
		"10.2.0.4 10.2.0.254/24 luna-test of 4":               newTest(t, "o", api.TestOptions{Group: "empty"}),
		"fd00::3 fd00::ffff:ffff:ffff:fffe/64 luna-test of 4": newTest(t, "o6", api.TestOptions{}),
		"192.0.2.1 192.0.2.254/24 luna-test of 4":             newTest(t, "alone", api.TestOptions{}),
	} {
		before := test.Inventory.Checksum()
		subjects, err := test.subjects()
		must(t, err)
		j, err := test.newJob(subjects[0], inventory.ImageVersion{ID: "1"}, hardware{})
		must(t, err)
		_, snapshot, err := backup.Open(j.Backup)
		must(t, err)
		inv, err := inventory.Read(snapshot)
		must(t, err)
		must(t, fsm.Check(inv))
		n, _ := inv.Node(j.Node)
		setup, _ := templates.New(inv).Setup(n)
		if got := fmt.Sprintf("%s %s %s", filesync.Locate(inv, n).Address, j.Address, setup.Files[0].Content); got != want {
			t.Errorf("node, head and file are %q, want %q", got, want)
		}
		var all bytes.Buffer
		_, err = inv.WriteTo(&all)
		must(t, err)
		for _, text := range []string{"of-the-bmc", "ttyS1", strings.Repeat("A", 40), `"localboot":true`, `"service":true`, "ipmi\""} {
			if strings.Contains(all.String(), text) {
				t.Errorf("%s: the temporary cluster has %s", want, text)
			}
		}
		if test.Inventory.Checksum() != before {
			t.Errorf("%s: the real inventory has changed", want)
		}
	}
}

func TestLayoutKeepsItsVolumes(t *testing.T) {
	g := inventory.Group{Root: new(plan.RootDisk), Disks: new(`
- match: {transport: nvme, model: 'X*', min_size: 30T}
  count: all
  raid: 0
  partitions:
    - {mount: /scratch, filesystem: xfs, mode: 1777, options: 'noatime,nodev', size: 20T}
    - {filesystem: swap, size: 1G, raid: none}
    - {mount: /data, keep: true, raid: 1, size: 10%}`)}
	h, err := hardwareFor(g, inventory.ImageVersion{}, api.TestOptions{})
	must(t, err)
	sets, err := disklayout.Parse(h.layout)
	must(t, err)
	want, err := disklayout.Parse(*g.Disks)
	must(t, err)
	want[0].Volumes[0].Size = 2 * gib
	want[0].Volumes[2].Size, want[0].Volumes[2].Percent = 2*gib, 0
	if len(h.Disks) != 3 || !sets[1].HasRoot() || !reflect.DeepEqual(sets[0].Volumes, want[0].Volumes) {
		t.Errorf("%d disks have the layout\n%s", len(h.Disks), h.layout)
	}
}

func TestDisksOfScripts(t *testing.T) {
	var h hardware
	h.addScriptDisks("mkfs /dev/sdb1; mount /dev/sda2 /dev/nvme0n1p1 >/dev/null")
	if got := fmt.Sprint(h.Disks); got != "[{scsi scsi0 } {scsi scsi1 } {nvme nvme0 }]" {
		t.Errorf("the disks are %s", got)
	}
}

func TestMemoryOfControlGroup(t *testing.T) {
	system := fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal: 9000 kB\nMemAvailable:  8000 kB\n")},
		"proc/self/cgroup": {Data: []byte("0::/system.slice/luna.service\n")},
		"sys/fs/cgroup/system.slice/luna.service/memory.max": {Data: []byte("max\n")},
		"sys/fs/cgroup/system.slice/memory.stat":             {Data: []byte("anon 1000\nfile 3000\n")},
	}
	unlimited := freeMemory(system)
	system["sys/fs/cgroup/system.slice/memory.max"] = &fstest.MapFile{Data: []byte("5000\n")}
	if limited := freeMemory(system); unlimited != 8000<<10 || limited != 4000 {
		t.Errorf("%d bytes are free, and %d with the limit", unlimited, limited)
	}
}
