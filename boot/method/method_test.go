package method

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// site has the objects that decide what a node loads. The group has the settings of a new group.
type site struct {
	image   inventory.OSImage
	version inventory.ImageVersion
	group   inventory.Group
	node    inventory.Node
	status  inventory.Status
}

func newSite() *site {
	s := &site{
		image:   inventory.OSImage{ID: 1, Name: "debian"},
		version: inventory.ImageVersion{ID: "v1", Image: 1, TokenInInitrd: true, SmallInitrd: inventory.Artifact{SHA256: "ab"}, Compression: "gzip"},
		group:   inventory.Group{ID: 2, Name: "compute", OSImage: 1},
		node:    inventory.Node{ID: 3, Name: "node001", Group: 2},
		status:  inventory.Status{Node: 3},
	}
	s.group.PartScript, s.group.PostScript = new(inventory.DefaultPartScript), new(inventory.DefaultPostScript)
	return s
}

func (s *site) path() Path {
	tx := inventory.Empty().Begin()
	tx.Put(&s.image)
	tx.Put(&s.version)
	tx.Put(&s.group)
	tx.Put(&s.node)
	tx.Put(&s.status)
	return Of(tx.Commit(1), &s.node, &s.version)
}

func TestOf(t *testing.T) {
	for _, tt := range []struct {
		name           string
		change         func(*site)
		initrd, reason string
	}{
		{"small initrd of release 033978d", func(s *site) { s.version.Compression = "" }, Complete, "an early release"},
		{"new group", func(*site) {}, Small, "the root is a tmpfs"},
		{"defaults from an editor", func(s *site) { *s.group.PostScript = strings.ReplaceAll(*s.group.PostScript+"\n", "\n", "\r\n") }, Small, "tmpfs"},
		{"tmpfs with any partscript", func(s *site) { s.group.Root, s.group.PartScript = new("tmpfs"), new("# memory\nfalse") }, Small, "tmpfs"},
		{"tmpfs without scripts", func(s *site) { s.group.GroupSettings = inventory.GroupSettings{Root: new("tmpfs")} }, Small, "tmpfs"},
		{"compressed", func(s *site) { s.group.Root, s.version.CompressedRoot.SHA256 = new("compressed"), "cd" }, Small, "the root is compressed"},
		{"compressed before a pack", func(s *site) { s.group.Root = new("compressed") }, Small, "to a tmpfs: run 'luna osimage build debian'"},
		{"compressed with an old pin", func(s *site) { s.group.Root, s.node.Version = new("compressed"), new("v1") }, Small, "change the pinned version"},
		{"no root", func(s *site) { s.group.GroupSettings = inventory.GroupSettings{} }, Small, "needs a partscript"},
		{"root=script", func(s *site) { s.group.Root = new("script") }, SmallComplete, "has root=script, and runs its partscript and postscript"},
		{"own partscript", func(s *site) { s.group.PartScript = new("mount /dev/sda1 /sysroot") }, SmallComplete, "runs its partscript"},
		{"postscript", func(s *site) { s.group.PostScript = new("date") }, SmallComplete, "group 'compute' runs its postscript"},
		{"prescript", func(s *site) { s.group.PreScript = new("date") }, SmallComplete, "runs its prescript"},
		{"localboot", func(s *site) { s.node.LocalBoot = true }, None, "localboot"},
		{"service", func(s *site) { s.node.Service = true }, Complete, "service"},
		{"no small initrd", func(s *site) { s.version.SmallInitrd = inventory.Artifact{} }, Complete, "luna osimage build debian"},
		{"initrd of the image directory", func(s *site) { s.version.SmallInitrd, s.version.TokenInInitrd = inventory.Artifact{}, false }, Copied, "--copy-boot"},
		{"option of dracut", func(s *site) { s.image.KernOpts = "quiet rd.luks.key=secret" }, Complete, "option rd.luks.key"},
		{"similar option", func(s *site) { s.image.KernOpts = "keyboard.rd.x net.ifnames=0 net.ifnames=1" }, Small, "tmpfs"},
		{"names of the kernel", func(s *site) { s.image.KernOpts = "net.ifnames=0" }, Complete, "net.ifnames=0"},
		{"no installer", func(s *site) { s.status.Stage = inventory.StageRequest }, Complete, "has not started"},
		{"no installer earlier", func(s *site) { s.status.Stage, s.status.CompleteInitrd = plan.StageSuccess, "v1" }, Complete, "earlier boot"},
		{"FIPS before a pack", func(s *site) { s.image.KernOpts, s.image.DracutModules = "fips=1", "fips" }, Refused, "without the dracut module fips"},
		{"FIPS after a pack", func(s *site) {
			s.image.KernOpts, s.image.DracutModules, s.version.SmallInitrd = "fips=1", "fips", inventory.Artifact{}
		}, Complete, "no small initrd"},
		{"FIPS of an earlier release", func(s *site) { s.image.KernOpts = "fips=1" }, Small, "tmpfs"},
		{"no dracut", func(s *site) { s.version.NoShell = true }, Small, "tmpfs"},
		{"no dracut, script", func(s *site) { s.version.NoShell, s.group.PostScript = true, new("date") }, Refused, "install dracut"},
		{"no dracut, service", func(s *site) { s.version.NoShell, s.node.Service = true, true }, Refused, "install dracut"},
	} {
		s := newSite()
		tt.change(s)
		got := s.path()
		if got.Initrd != tt.initrd || !strings.Contains(got.Reason, tt.reason) || strings.Contains(got.Reason, "secret") {
			t.Errorf("%s: got %+v, want %s with the reason %q", tt.name, got, tt.initrd, tt.reason)
		}
		if refused := tt.initrd == Refused; refused != (got.Refusal != nil) {
			t.Errorf("%s: the refusal is %v", tt.name, got.Refusal)
		}
	}
}

// The install script for people shows the default scripts in place of the work of the installer.
func TestDefaultScriptsInThePlan(t *testing.T) {
	s := newSite()
	s.group.Root, s.group.PartScript = new("tmpfs"), new("mkfs /dev/sda")
	p := Work(&s.group)
	if p.PartScript != inventory.DefaultPartScript || p.PostScript != inventory.DefaultPostScript || p.Scripts().Names() != nil {
		t.Errorf("got the plan %+v", p)
	}
	if !SkipsPartScript(s.group.GroupSettings) || SkipsPartScript(newSite().group.GroupSettings) {
		t.Error("only an own partscript is skipped")
	}
}

func TestCheckFIPS(t *testing.T) {
	for _, tt := range []struct {
		options, modules string
		refused          bool
	}{
		{"quiet", "luna", false},
		{"quiet fips=1", "luna", true},
		{`fips="1"`, "luna,-fips", true},
		{"fips=1 fips=0", "", false},
		{"nofips=1", "", false},
		{"fips=1", "luna, fips", false},
	} {
		err := CheckFIPS("debian", inventory.OSImageSettings{KernOpts: tt.options, DracutModules: tt.modules})
		if (err != nil) != tt.refused {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

// TestStoredScriptsRunWithoutMarks verifies the scripts that Ansible or an earlier release has stored as they were in a file.
func TestStoredScriptsRunWithoutMarks(t *testing.T) {
	g := &inventory.Group{}
	g.PreScript, g.PartScript, g.PostScript = new("a\rb\r"), new("\ufeffset -e\r\nfalse\r\n"), new("\ufeff"+inventory.DefaultPostScript)
	if p := Work(g); p.PreScript != "a\nb\n" || p.PartScript != "set -e\nfalse\n" || p.PostScript != inventory.DefaultPostScript {
		t.Errorf("got %q, %q, %q", p.PreScript, p.PartScript, p.PostScript)
	}
}

func TestRemedyForNoCompressedRoot(t *testing.T) {
	const build = "run 'luna osimage build debian', which builds a compressed root or says what to correct first"
	const repair = "the newest version was rolled back, so repair the image directory, and " + build
	for _, tt := range []struct {
		pin                    *string
		root, rolledBack, want string // root belongs to the newer version v2
	}{
		{nil, "", "", build},
		{nil, "cd", "", "promote version v2 with luna osimage promote debian"},
		{nil, "cd", "v2", repair},
		{new("v1"), "", "", build + ". Then change the pinned version"},
		{new("v1"), "cd", "", "change the pinned version to v2"},
		{new("v1"), "cd", "v2", repair + ". Then change the pinned version"},
	} {
		s := newSite()
		s.group.Root, s.node.Version, s.image.RolledBack = new("compressed"), tt.pin, tt.rolledBack
		tx := inventory.Empty().Begin()
		tx.Put(&s.image)
		tx.Put(&s.version)
		tx.Put(&inventory.ImageVersion{ID: "v2", Image: 1, Created: time.Now(), CompressedRoot: inventory.Artifact{SHA256: tt.root}})
		if got := NotCompressed(tx.Commit(1), &s.group, &s.node, &s.version); len(got) != 1 || !strings.HasSuffix(got[0], "to a tmpfs: "+tt.want) {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
