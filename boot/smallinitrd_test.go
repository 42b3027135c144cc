package boot

import (
	"archive/zip"
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// smallInitrd is a small initrd for virtio-net, as package smallinitrd writes it.
func smallInitrd(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, part := range [][2]string{{"base", "the installer"}, {"virtio_net", " and a driver"}, {"tg3", "another driver"}, {"drivers", "1af4: virtio_net\n14e4:1644 tg3\n"}} {
		entry, err := w.CreateHeader(&zip.FileHeader{Name: part[0]})
		if err == nil {
			_, err = entry.Write([]byte(part[1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestSmallInitrd checks that a node gets the small initrd for its network card, and the complete initrd if the small one
// cannot boot the node.
func TestSmallInitrd(t *testing.T) {
	s := newServer(t)
	content := smallInitrd(t)
	file := filepath.Join(t.TempDir(), "small")
	writeFile(t, file, content)
	files := s.Files.Path
	s.Files.Path = func(sha string) (string, bool) {
		if sha == hash("e") {
			return file, true
		}
		return files(sha)
	}
	tx := s.inv.Begin()
	v, _ := tx.Version(versionA)
	changed := *v
	changed.SmallInitrd = inventory.Artifact{SHA256: hash("e"), Size: int64(len(content))}
	tx.Put(&changed)
	s.inv = tx.Commit(2)

	initrd := "/boot/" + versionA + "/initrd/" + ticketOf(macOne)
	for card, want := range map[string]string{
		"":                     "the initrd",
		"?card=":               "the initrd",
		"?card=01:ff:ff:00:01": "the initrd",
		"?card=01:1a:f4:10:00": "the installer and a driver",
	} {
		resp := s.ask("GET", initrd+card, fromNode1, "", "")
		body := read(t, resp)
		if !strings.Contains(body, want) || !strings.Contains(body, bootedToken) || resp.ContentLength != int64(len(body)) {
			t.Errorf("%s: got %d bytes of %d, want the token and '%s':\n%s", card, len(body), resp.ContentLength, want, body)
		}
	}

	node := mustNode(t, s.inv, "node001")
	p, err := Site{Inventory: s.inv}.Plan(node, "")
	if err != nil || p.Initrd == nil || p.Initrd.SHA256 != hash("c") {
		t.Errorf("the plan has the initrd %+v (%v), want the complete initrd", p.Initrd, err)
	}
	image, _ := s.inv.OSImage("compute")
	service := *node
	service.Service = true
	for _, test := range []struct {
		name  string
		opts  string // kernel options of the osimage
		node  *inventory.Node
		last  inventory.Status
		small bool
	}{
		{"first boot", "quiet", node, inventory.Status{}, true},
		{"installed", "", node, inventory.Status{Stage: plan.StageSuccess}, true},
		{"the installer did not start", "", node, inventory.Status{Stage: inventory.StageRequest}, false},
		{"only the complete initrd works", "", node, inventory.Status{Stage: plan.StageSuccess, CompleteInitrd: versionA}, false},
		{"a new version", "", node, inventory.Status{Stage: plan.StageSuccess, CompleteInitrd: versionB}, true},
		{"booted from its disk", "", node, inventory.Status{Stage: inventory.StageRequest, Message: inventory.MessageLocalBoot}, true},
		{"could not boot", "", node, inventory.Status{Stage: inventory.StageRequest, Failed: true}, true},
		{"service", "", &service, inventory.Status{}, false},
		{"option of dracut", "quiet rd.break", node, inventory.Status{}, false},
		{"names of the kernel", "net.ifnames=0", node, inventory.Status{}, false},
	} {
		tx := s.inv.Begin()
		test.last.Node = node.ID
		changed := *image
		changed.KernOpts = test.opts
		tx.Put(&test.last)
		tx.Put(&changed)
		site := Site{Inventory: tx.Commit(3)}
		script := site.BootScript(test.node, testTicket)
		if r := site.bootRequest(test.node); (r.CompleteInitrd == versionA) != (test.name == "the installer did not start") {
			t.Errorf("%s: the report has the complete initrd '%s'", test.name, r.CompleteInitrd)
		}
		if small := strings.Contains(script, testTicket+"?card=${netX/busid} ||"); small != test.small {
			t.Errorf("%s: the script requests the small initrd: %t, want %t:\n%s", test.name, small, test.small, script)
		}
	}
}

// A version without dracut cannot run the postscript of the group. A node that runs this version continues with a newer one.
func TestVersionWithoutShell(t *testing.T) {
	tx := fixture().Begin()
	v, _ := tx.Version(versionA)
	plain, newer := *v, *v
	plain.NoShell = true
	tx.Put(&plain)
	site := Site{Inventory: tx.Commit(2)}
	node := mustNode(t, site.Inventory, "node001")
	if _, err := site.Plan(node, versionA); err == nil || !strings.Contains(site.BootScript(node, testTicket), "install dracut") {
		t.Errorf("the node may boot: %v", err)
	}
	tx = site.Inventory.Begin()
	newer.ID, newer.Created = "1111111111111111", v.Created.Add(1)
	tx.Put(&newer)
	if p, err := (Site{Inventory: tx.Commit(3)}).Plan(node, versionA); err != nil || p.ImageVersion != newer.ID {
		t.Errorf("the plan has the version '%s': %v", p.ImageVersion, err)
	}
}
