package migrate

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/release"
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
	cmd := h.Command(ctx, "env", "-C", filepath.Join(release.Root(t), "inventory", commit, "testdata"), "PATH="+bin+":"+os.Getenv("PATH"),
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
	page, err := os.ReadFile("../../docs/upgrade.md")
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

func TestDocumentedSteps(t *testing.T) {
	ctx, c := newCluster(t, "migrate")
	c.startOld(ctx, t)
	h1, h2 := c.Heads[0], c.Heads[1]
	c.shell(ctx, t, h1, c.old, "luna osimage pack compute --copy_boot; luna export -f ~/old.yaml")
	c.shell(ctx, t, h1, c.Bin, "luna network list 2>&1 | grep 'its release is e94f7f4'; luna cluster backup ~/new.backup")
	c.migrate(ctx, t)
	c.shell(ctx, t, h2, c.Bin, "luna diff --exit-code --prune -f ~/old.yaml; luna --server https://10.30.255.254 node show n01; luna cluster rotate")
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
