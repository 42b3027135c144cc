package migrate

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const commit = "e94f7f4"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster has the heads h1 and h2. No agent runs at the beginning.
type cluster struct {
	*site.Site
	old string // directory with the old programs
}

func newCluster(t *testing.T, name string) (context.Context, cluster) {
	t.Helper()
	soak.Only(t, "builds release "+commit)
	labtest.RequireRoot(t)
	bin, err := site.Bin()
	must(t, err)
	c := cluster{&site.Site{Lab: labtest.New(t, name), Bin: bin}, release.Programs(t, commit)}
	ctx := labtest.Context(t, 40*time.Minute)
	for i, name := range []string{"h1", "h2"} {
		_, err := c.Add(ctx, name, netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}))
		must(t, err)
	}
	return ctx, c
}

// shell runs a script on a head, in the directory of the samples. The program luna comes from the directory bin.
func (c cluster) shell(ctx context.Context, t *testing.T, h *site.Head, bin, script string) string {
	t.Helper()
	cmd := h.Command(ctx, "env", "-C", filepath.Join(release.Root(t), "internal", "formats", commit, "testdata"), "PATH="+bin+":"+os.Getenv("PATH"),
		"HOME="+c.Lab.Dir(), "TREES="+filepath.Join(c.Lab.Dir(), "trees"), "LUNA_SERVER=unix://"+h.Socket(), "sh", "-exc", script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// startOld makes the sample cluster with the old release.
func (c cluster) startOld(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, h := range c.Heads {
		h.Bin = c.old
		must(t, h.Start(ctx))
	}
	token := c.shell(ctx, t, c.Heads[0], c.old, "sh commands.sh >&2; luna head invite")
	c.shell(ctx, t, c.Heads[1], c.old, "luna join 10.30.255.254 --token "+token)
}

// migrate runs the commands of the documentation. The lab has other directories, and has no systemd.
func (c cluster) migrate(ctx context.Context, t *testing.T) {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/older-releases.md")
	must(t, err)
	steps := regexp.MustCompile("(?m)^[0-9]\\. On `?(\\w+).*\n\n   ```sh\n([^`]+\n)   ```").FindAllStringSubmatch(string(page), -1)
	if len(steps) != 6 {
		t.Fatalf("the page has %d steps", len(steps))
	}
	last := "" // output of the last command
	for _, step := range steps {
		for _, h := range c.Heads {
			for line := range strings.Lines(step[2]) {
				switch line = strings.TrimSpace(line); {
				case step[1] != "each" && step[1] != h.Name:
				case line == "systemctl stop luna":
					must(t, h.Agent.Stop(syscall.SIGTERM, time.Minute))
					c.shell(ctx, t, h, c.Bin, "luna agent --name "+h.Name+" --socket "+h.Socket()+" --data-dir "+h.Dir()+" 2>&1 | grep intact")
				case line == "systemctl start luna":
					h.Bin = c.Bin
					must(t, h.Start(ctx))
				default:
					last = c.shell(ctx, t, h, h.Bin, strings.NewReplacer("/var/lib/luna", h.Dir(), "/root", c.Lab.Dir(), "TOKEN", last).Replace(line))
				}
			}
		}
	}
}

// addFields adds the paths of all fields in a JSON value to a set.
func addFields(all map[string]bool, path string, v any) {
	all[path] = true
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			addFields(all, path+"."+name, field)
		}
	case []any:
		for _, item := range v {
			addFields(all, path, item)
		}
	}
}

// outputFields returns the fields in the JSON output of commands.
func outputFields(ctx context.Context, t *testing.T, h *site.Head) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	for _, command := range []string{
		"cluster show", "cluster status", "cluster makedhcp", "cluster listmacs", "cluster sync", "head list", "head show h1", "log",
		"network list", "network show cluster", "osimage list", "osimage show compute", "osimage sync compute", "bmcsetup list",
		"bmcsetup show base", "group list", "group show compute", "group show compute --origin", "switch list", "switch show sw1",
		"otherdev list", "otherdev show pdu1", "node list", "node show n01", "node show n01 --origin",
	} {
		var v any
		must(t, site.Until(ctx, time.Minute, command, func() error { return h.JSON(ctx, &v, strings.Fields(command)...) }))
		addFields(all, command, v)
	}
	return all
}

func TestDocumentedSteps(t *testing.T) {
	ctx, c := newCluster(t, "migrate")
	c.startOld(ctx, t)
	h1, h2 := c.Heads[0], c.Heads[1]
	c.shell(ctx, t, h1, c.old, "luna osimage pack compute --copy_boot; luna export -f ~/old.yaml")
	c.shell(ctx, t, h1, c.Bin, "luna network list 2>&1 | grep 'runs release e94f7f4'; luna cluster backup ~/new.backup")
	before := outputFields(ctx, t, h1)
	c.migrate(ctx, t)
	after := outputFields(ctx, t, h2)
	for field := range before {
		if !after[field] {
			t.Errorf("the output lacks %s", field)
		}
	}
	c.shell(ctx, t, h2, c.Bin, "luna diff --exit-code --prune -f ~/old.yaml; luna --server https://10.30.255.254 node show n01; luna cluster rotate")
}

func TestOldImageBoots(t *testing.T) {
	ctx, c := newCluster(t, "oldboot")
	tree := labtest.SmallTree(t)
	c.startOld(ctx, t)
	mac := net.HardwareAddr{0x52, 0x54, 0, 0, 9, 9}
	c.shell(ctx, t, c.Heads[0], c.old, "luna cluster change --frontend_https n; luna osimage add -n real -o console=ttyS0 -p "+tree+
		"; luna osimage pack real; luna group add -n real -o real -N cluster; luna node add -n real1 -g real --mac "+mac.String())
	c.migrate(ctx, t)
	m, err := c.Lab.Machine(ctx, lab.MachineConfig{Name: "real1", MAC: mac, Firmware: lab.BIOS})
	must(t, err)
	defer m.Kill()
	_, err = m.WaitFor(ctx, regexp.MustCompile(`OS-READY.*hostname=real1`))
	must(t, err)
	must(t, m.Send("\n")) // the first prompt may be gone
	_, err = m.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt("real1")))
	must(t, err)
	c.shell(ctx, t, c.Heads[1], c.Bin, "luna node show real1 -o json | grep install.success")
}

// TestClients runs the old commands and the old playbook on new heads, with the old clients and with the new clients.
func TestClients(t *testing.T) {
	ctx, c := newCluster(t, "oldclients")
	h := c.Heads[0]
	var exports []string
	for bin, source := range map[string]string{c.old: release.Source(t, commit), c.Bin: release.Root(t)} {
		must(t, h.Start(ctx))
		c.shell(ctx, t, h, bin, `sh -x commands.sh; to=~/.ansible/collections/ansible_collections/clustervision
			rm -rf $to; mkdir -p $to; cp -r `+source+`/ansible $to/luna; ansible-playbook play.yaml`)
		if out := c.shell(ctx, t, h, bin, "ansible-playbook play.yaml"); !strings.Contains(out, "changed=0 ") {
			t.Errorf("the second run with %s changes something:\n%s", source, out)
		}
		c.shell(ctx, t, h, c.Bin, `sed "s,/tmp/luna-sample/trees,$TREES," export.yaml | luna diff --exit-code --prune -f -`)
		exports = append(exports, c.shell(ctx, t, h, c.Bin, "luna export --secrets"))
		must(t, h.Agent.Stop(syscall.SIGTERM, time.Minute))
		must(t, os.RemoveAll(h.Dir()))
	}
	if diff := cmp.Diff(exports[0], exports[1]); diff != "" {
		t.Errorf("old and new clients have different results:\n%s", diff)
	}
}

// TestNoMixedCluster verifies that a head cannot join a cluster of the opposite release.
func TestNoMixedCluster(t *testing.T) {
	ctx, c := newCluster(t, "mixed")
	h1, h2 := c.Heads[0], c.Heads[1]
	for want, bins := range map[string][2]string{"runs release e94f7f4": {c.old, c.Bin}, "install luna": {c.Bin, c.old}} {
		for i, h := range c.Heads {
			h.Bin = bins[i]
			must(t, h.Start(ctx))
		}
		if err := c.Mesh(ctx); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if _, err := h1.Luna(ctx, "head", "show", h2.Name); err == nil {
			t.Error("the refused head is a member")
		}
		for _, h := range c.Heads {
			h.Agent.Kill9()
			must(t, os.RemoveAll(h.Dir()))
		}
	}
}
