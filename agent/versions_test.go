package agent_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// administrator runs the command line against a head.
type administrator struct {
	*testing.T
	head *agenttest.Head
}

// try returns stdout and stderr of a command, and the exit status. '~' is a blank within an argument.
func (a administrator) try(line string) (string, int) {
	args := []string{"--server", "unix://" + a.head.Config.Socket}
	for word := range strings.FieldsSeq(line) {
		args = append(args, strings.ReplaceAll(word, "~", " "))
	}
	var out bytes.Buffer
	root := cli.Root()
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&out)
	code := cli.Run(a.Context(), root, args)
	return out.String(), code
}

// luna runs a command that must succeed and print the texts.
func (a administrator) luna(line string, texts ...string) string {
	a.Helper()
	return a.expect(true, line, texts)
}

// refused runs a command that must fail and print the texts.
func (a administrator) refused(line string, texts ...string) string {
	a.Helper()
	return a.expect(false, line, texts)
}

func (a administrator) expect(success bool, line string, texts []string) string {
	a.Helper()
	out, code := a.try(line)
	if success != (code == 0) {
		a.Fatalf("luna %s: exit status %d:\n%s", line, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			a.Errorf("luna %s does not print %q:\n%s", line, text, out)
		}
	}
	return out
}

// versionSite has two heads, the osimage compute with the version 0123456789abcdef, and three nodes in the group compute.
type versionSite struct {
	administrator
	heads []*agenttest.Head
	first published
}

const firstVersion = "0123456789abcdef"

func newVersionSite(t *testing.T) versionSite {
	heads := agenttest.Mesh(t, 2)
	s := versionSite{administrator{t, heads[0]}, heads, publish(t, heads[0])}
	s.first.TokenInInitrd = true // the plan needs a present installer
	s.head.Do(t, inventory.PublishVersion{OSImage: "compute", Version: s.first.ImageVersion, Head: s.head.Name})
	s.first.heldBy(t, heads[0], heads...)
	s.luna("network add cluster -N 10.1.0.0/16 gateway=10.1.200.1")
	s.luna("group add compute -o compute -N cluster")
	for i := 1; i <= 3; i++ {
		s.luna(fmt.Sprintf("node add n%d -g compute --mac 52:54:00:00:00:0%[1]d", i))
	}
	return s
}

// publishes publishes a version whose ID repeats a digit.
func (s versionSite) publishes(osimage, digit string, promote bool) string {
	s.Helper()
	v := s.first.ImageVersion
	v.ID = strings.Repeat(digit, 16)
	v.Created = time.Now().UTC()
	s.head.Do(s.T, inventory.PublishVersion{OSImage: osimage, Version: v, Head: s.head.Name, Promote: promote})
	return v.ID
}

// held waits until both heads hold a version.
func (s versionSite) held(version string) string {
	s.Helper()
	p := s.first
	p.ID = version
	p.heldBy(s.T, s.head, s.heads...)
	return version
}

// build is like luna osimage build --promote.
func (s versionSite) build(osimage, digit string) string {
	s.Helper()
	return s.held(s.publishes(osimage, digit, true))
}

// draft is like luna osimage build compute.
func (s versionSite) draft(digit string) string {
	s.Helper()
	return s.held(s.publishes("compute", digit, false))
}

// fetch returns the answer of a head to a request of a node.
func (s versionSite) fetch(h *agenttest.Head, node, kind string) string {
	s.Helper()
	_, err := h.Cluster(s.Context()) // waits for the newest state
	noError(s.T, err)
	c, _ := h.View().Cluster()
	n, _ := h.View().Node(node)
	path := "/luna?step=discovery&type=" + kind + "&hwdata=" + string(n.MAC) + "&ticket=" + boot.NewTicket(c.Secrets, n.MAC, time.Now())
	if kind == "plan" {
		path = "/plan?node=" + node
	}
	request, err := http.NewRequestWithContext(s.Context(), "GET", "http://"+netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String()+path, nil)
	noError(s.T, err)
	request.Header.Set("Authorization", "Bearer "+h.BootToken(node))
	r, err := kit.AsInstaller(request)
	noError(s.T, err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	noError(s.T, err)
	return string(b)
}

// boots verifies the version in the boot scripts and the plans of all heads, and in the API.
func (s versionSite) boots(version string, nodes ...string) {
	s.Helper()
	for _, h := range s.heads {
		for _, node := range nodes {
			for _, kind := range []string{"ipxe", "syslinux"} {
				if script := s.fetch(h, node, kind); !strings.Contains(script, "/boot/"+version+"/vmlinuz") || !strings.Contains(script, "luna.version="+version) {
					s.Fatalf("%s, %s: %s does not boot %s:\n%s", h.Name, kind, node, version, script)
				}
			}
			var plan plan.Plan
			if text := s.fetch(h, node, "plan"); json.Unmarshal([]byte(text), &plan) != nil || plan.ImageVersion != version {
				s.Fatalf("%s: the plan of %s does not install %s: %s", h.Name, node, version, text)
			}
			if n, err := h.Node(s.Context(), node); err != nil || n.TargetVersion != version {
				s.Fatalf("%s: %s wants %s, not %s: %v", h.Name, node, n.TargetVersion, version, err)
			}
		}
	}
}

// runs records that a node has installed a version.
func (s versionSite) runs(node, version string) {
	s.head.Do(s.T, inventory.RecordStatus{Statuses: []inventory.NodeStatus{
		{Name: node, Stage: plan.StageSuccess, Version: version, Time: time.Now(), Head: "h1"},
	}})
}

// keeps verifies the stored versions.
func (s versionSite) keeps(want ...string) {
	s.Helper()
	var have []string
	for v := range s.head.View().Versions() {
		have = append(have, v.ID)
	}
	if slices.Sort(want); !slices.Equal(have, want) {
		s.Fatalf("the heads keep %v, want %v", have, want)
	}
}

func TestRollback(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.refused("osimage rollback compute", "has no earlier promoted version")
	s.refused("osimage rollback nosuch", "does not exist")
	broken := s.build("compute", "b")
	s.refused("undo", "luna osimage rollback compute")
	s.luna("osimage rollback compute --dry-run", "after this change", broken+" is rolled back")
	s.boots(broken, "n1")

	s.luna("node set n3 version=bbbb")
	s.runs("n2", broken)
	s.luna("osimage rollback compute", "from version "+broken+" to "+firstVersion, "next installation: n2", "still boots on node n3")
	s.boots(firstVersion, "n1")
	s.boots(broken, "n3")
	s.luna("osimage show compute --all", "rolled", "pinned by node n3", "outdated on n2")
	s.luna("cluster status", "Outdated n2:")
	s.luna("node list -l", "bbbbbbbb, wanted 01234567")
	if out := s.luna("node list --outdated", "n2"); strings.Contains(out, "n1") || strings.Contains(out, "n3") {
		t.Errorf("the outdated nodes:\n%s", out)
	}
	s.luna("undo")
	s.boots(broken, "n1", "n2")
	s.luna("node set n3 version=")
	s.luna("osimage rollback compute")
	s.build("compute", "b") // the tree is unchanged
	s.boots(firstVersion, "n1")

	for _, digit := range []string{"c", "d", "e", "f"} { // rolled-back versions do not displace the good one
		s.boots(s.build("compute", digit), "n1")
		s.luna("osimage rollback compute")
		s.boots(firstVersion, "n1")
	}
	s.refused("osimage rollback compute --to FFFF", "luna osimage promote compute ffffffffffffffff")
	s.luna("osimage promote compute FFFF")
	s.boots("ffffffffffffffff", "n1")
	s.luna("osimage rollback compute --to ffff", "nothing was changed")
	s.refused("osimage rollback compute --to 9999", "has no version '9999'")
	s.refused("osimage rollback compute --to 01", "too short")
	s.build("compute", "a")
	s.luna("osimage rollback compute --to 0123", "aaaaaaaaaaaaaaaa is rolled back", "ffffffffffffffff is rolled back")
	s.boots(firstVersion, "n1")
}

func TestPins(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	second := s.build("compute", "2")
	s.luna("group set compute version=0123")
	s.luna("node set n2 version=" + second)
	s.boots(firstVersion, "n1")
	s.boots(second, "n2")
	s.luna("node show n1 --origin", "| version | "+firstVersion+" | group compute |")
	s.luna("node show n2 --origin", "| version | "+second+" | node |")

	running := s.build("compute", "3")
	s.runs("n3", running)
	for _, digit := range []string{"4", "5", "6", "7"} {
		s.build("compute", digit)
	}
	s.keeps(firstVersion, second, running, "5555555555555555", "6666666666666666", "7777777777777777")
	for id, want := range map[string]string{firstVersion: "pinned by group compute", second: "pinned by node n2", running: "runs on n3"} {
		if _, err := s.head.TryDo(inventory.DeleteVersion{Version: id}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the deletion of %s: %v, want %s", id, err, want)
		}
	}

	s.head.Do(t, inventory.Apply{Document: kit.Document(`{"osimages": {"login": {"path": "/login"}}}`)})
	login := s.build("login", "a")
	s.luna("group add login -o login -N cluster")
	s.refused("node set n1 version=9999999999999999", "has no such version")
	s.refused("node add n4 -g compute version=9999", "has no such version")
	s.refused("node set n1 version="+login, "belongs to osimage 'login'")
	s.refused("node set n2 group=login", "luna node set n2 version=")
	s.refused("group set compute osimage=login", "luna group set compute version=")
	s.refused("group set compute osimage=login version=", "luna node set n2 version=")

	file := filepath.Join(t.TempDir(), "inventory.yaml")
	noError(t, os.WriteFile(file, []byte(s.luna("export")), 0o600))
	empty := versionSite{administrator: administrator{t, agenttest.Mesh(t, 1)[0]}}
	empty.luna("apply -f "+file, "WARNING", "group 'compute' has version="+firstVersion)
	agenttest.Eventually(t, timeout, "the node waits for its version", func() bool {
		script := empty.fetch(empty.head, "n2", "ipxe")
		return strings.Contains(script, "has no such version") && !strings.Contains(script, "vmlinuz")
	})
	empty.luna("cluster status", "node 'n2' has version="+second)
	out, _ := empty.try("why")
	if !strings.Contains(out, "luna node set n2 version=") {
		t.Errorf("luna why does not name the pin:\n%s", out)
	}

	s.luna("node set n2 group=login version=")
	s.boots(login, "n2")
	s.luna("group set compute version=")
	s.runs("n3", "7777777777777777")
	s.build("compute", "8")
	s.keeps("6666666666666666", "7777777777777777", "8888888888888888", login)
}

func TestKernelOptions(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	ends := func(node, want string) {
		t.Helper()
		for _, h := range s.heads {
			for kind, end := range map[string]string{"ipxe": " || goto", "syslinux": "\n"} {
				if script := s.fetch(h, node, kind); !strings.Contains(script, " "+want+end) {
					t.Errorf("%s, %s: the options of %s do not end with %s:\n%s", h.Name, kind, node, want, script)
				}
			}
		}
	}
	s.luna("osimage set compute kernopts=quiet~console=tty0")
	s.luna("group set compute kernopts=console=ttyS0")
	s.luna("node set n1 kernopts+=nosmt kernopts+=mem=8G")
	s.luna("node set n1 kernopts-=mem=8G")
	ends("n1", "quiet console=tty0 console=ttyS0 nosmt")
	ends("n2", "quiet console=tty0 console=ttyS0")
	s.luna("node show n1 --origin", "| kernopts | quiet console=tty0 | osimage compute | | kernopts | console=ttyS0 | group compute | | kernopts | nosmt | node |")
	s.luna("node set n1 kernopts-=quiet", "inherits the kernel option quiet")
	s.luna("group set compute kernopts-=quiet", "inherits the kernel option quiet")

	long := "a=" + strings.Repeat("x", 900)
	s.luna("node set n3 kernopts=" + long)
	for _, object := range []string{"osimage set compute", "group set compute", "node set n3"} {
		s.refused(object+" kernopts+=b"+long, "too long")
		s.refused(object+" kernopts+=root=/dev/sda", "the installer needs root=luna")
		s.refused(object+" kernopts+=fips=1", "FIPS")
	}
	s.luna("group add long -o compute -N cluster kernopts=b" + long)
	s.refused("node set n3 group=long", "too long")
	s.luna(`node set n2 kernopts=a="b~c"`)
	s.refused(`node set n2 kernopts-=c"`, "quote is not closed")

	s.luna("node set n1 kernopts=")
	s.luna("group set compute kernopts=")
	for _, object := range []string{"osimage set compute", "group set compute", "node set n1"} {
		s.luna(object + ` kernopts=console=tty1~acpi_osi="Windows~2015"~hugepagesz=1G~hugepages=16~--~single`)
		for range 2 {
			s.luna(object + " kernopts+=hugepagesz=2M~hugepages=16")
			s.luna(object + ` kernopts+=acpi_osi="Windows~2020"`)
		}
		s.luna(object + " kernopts-=console")
		s.luna(object+" kernopts-=console", "has no kernel option console")
	}
	each := `acpi_osi="Windows 2015" hugepagesz=1G hugepages=16 hugepagesz=2M hugepages=16 acpi_osi="Windows 2020" `
	ends("n1", strings.Repeat(each, 3)+"-- single single single")
	s.luna(`node set n1 kernopts+=a="b~~c"`, "iPXE passes only one blank")
}
