package why

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

func requireSoak(t *testing.T) {
	t.Helper()
	soak.Only(t, "waits for timeouts of several minutes")
}

// TestWhyAfterTheInstaller lets nodes restart, boot from their disks and hang. The leader fails before the timeouts end.
func TestWhyAfterTheInstaller(t *testing.T) {
	requireSoak(t)
	t.Parallel()
	c := newCluster(t, "whysys")
	ctx := labtest.Context(t, 15*time.Minute)
	nodes := map[string]*lab.Node{}
	for _, name := range []string{"restarted", "local", "baddisk", "nonet", "nossh"} {
		n, err := c.Lab.Node(ctx, lab.NodeConfig{Name: name, Firmware: lab.UEFI})
		must(t, err)
		nodes[name] = n
		c.luna(t, "node add -g compute -n "+name+" --mac "+n.MAC().String())
		c.install(ctx, t, n)
		c.reaches(ctx, t, name, state.Up)
	}
	for _, name := range []string{"restarted", "local"} {
		ssh, err := nodes[name].Listen(":22")
		must(t, err)
		defer ssh.Close()
	}
	for i := range 3 {
		c.luna(t, fmt.Sprint("osimage set compute kernopts=loglevel=", i))
		c.install(ctx, t, nodes["restarted"])
		c.reaches(ctx, t, "restarted", state.Up)
	}
	installed := c.version(t, "local")
	must(t, os.WriteFile(filepath.Join(c.dir, "compute", "new"), nil, 0o644))
	c.luna(t, "node set local,baddisk localboot=yes")
	c.luna(t, "osimage pack compute --copy_boot")
	c.luna(t, "group set compute postscript=true")
	for _, name := range []string{"baddisk", "nonet"} {
		must(t, nodes[name].Command(ctx, "sysctl", "-q", "net.ipv4.icmp_echo_ignore_all=1").Run())
	}
	c.bootLocally(ctx, t, nodes["local"])
	c.bootLocally(ctx, t, nodes["baddisk"])
	c.install(ctx, t, nodes["nonet"])
	c.reaches(ctx, t, "local", state.Up)
	c.reaches(ctx, t, "baddisk", state.Booted)
	c.reaches(ctx, t, "nonet", state.Booted)
	c.killLeader(ctx, t)

	found := c.findsInCluster(ctx, t, map[string]string{"baddisk": "disk-silent", "nonet": "never-up", "nossh": "no-ssh"})
	if i := slices.IndexFunc(found["baddisk"].Remedies, func(r api.Remedy) bool { return strings.Contains(r.Command, "localboot=no") }); i < 1 {
		t.Errorf("the commands for a disk that does not boot: %+v", found["baddisk"].Remedies)
	}
	c.undoWorks(t, found["nonet"], "postscript")
	for _, name := range []string{"restarted", "local"} {
		c.reaches(ctx, t, name, state.Up)
		if f, ok := found[name]; ok && f.Rule != "old-version" {
			t.Errorf("%s has a problem: %+v", name, f)
		}
	}
	if got := c.version(t, "local"); got != installed || got == c.version(t, "nonet") {
		t.Errorf("the node with localboot has version %s, and has installed %s", got, installed)
	}
}

// bootLocally sends the requests of a firmware with four network entries. The node keeps its address.
func (c *cluster) bootLocally(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	firmware, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.boot(firmware, t, n)
	}()
	err := site.Until(ctx, time.Minute, "four local boot scripts", func() error {
		if strings.Count(n.Console(), "the script ended without a kernel") < 4 {
			return errors.New(n.Console())
		}
		return nil
	})
	stop()
	<-done
	must(t, err)
}

// reaches waits for a state of a node.
func (c *cluster) reaches(ctx context.Context, t *testing.T, node, state string) {
	t.Helper()
	must(t, site.Until(ctx, time.Minute, node+" is "+state, func() error {
		var listed []any
		if err := c.Heads[0].JSON(ctx, &listed, "node", "list", state, node); err != nil {
			return err
		}
		if len(listed) != 1 {
			out, _ := c.why(ctx, c.Heads[0], node)
			return errors.New(out)
		}
		return nil
	}))
}

func (c *cluster) version(t *testing.T, node string) string {
	t.Helper()
	var n struct {
		Version string `json:"osimage_version"`
	}
	must(t, c.Heads[0].JSON(t.Context(), &n, "node", "show", node))
	return n.Version
}

// killLeader stops the leader, and leaves the remaining heads in the list.
func (c *cluster) killLeader(ctx context.Context, t *testing.T) {
	t.Helper()
	var heads []api.Head
	must(t, c.Heads[0].JSON(ctx, &heads, "head", "list"))
	leader := c.Head(heads[slices.IndexFunc(heads, func(h api.Head) bool { return h.Leader })].Name)
	leader.Agent.Kill9()
	c.Heads = slices.DeleteFunc(c.Heads, func(h *site.Head) bool { return h == leader })
}

// findsInCluster waits until luna why without arguments names the rule for each node, and returns the first finding of each node.
func (c *cluster) findsInCluster(ctx context.Context, t *testing.T, rules map[string]string) (found map[string]api.Finding) {
	t.Helper()
	for node, rule := range rules {
		for wait := time.NewTicker(5 * time.Second); found[node].Rule != rule; {
			select {
			case <-wait.C:
			case <-ctx.Done():
				t.Fatalf("%s has no finding %s: %+v", node, rule, found)
			}
			all, _ := c.findings(ctx, c.Heads[0]) // fails during an election
			found = map[string]api.Finding{}
			for _, f := range slices.Backward(all) {
				for _, name := range f.Nodes {
					found[name] = f
				}
			}
		}
	}
	out, err := c.why(ctx, c.Heads[0])
	must(t, err)
	t.Logf("luna why:\n%s", out)
	return found
}

// undoWorks verifies that a finding proposes to undo a change of the field, and that the heads accept the command.
func (c *cluster) undoWorks(t *testing.T, f api.Finding, field string) {
	t.Helper()
	i := slices.IndexFunc(f.Remedies, func(r api.Remedy) bool { return strings.HasPrefix(r.Command, "luna undo") })
	if i < 0 || !slices.Equal(f.Change.Fields, []string{field}) {
		t.Fatalf("no undo of %s: %+v, %+v", field, f, f.Change)
	}
	c.luna(t, strings.TrimPrefix(f.Remedies[i].Command, "luna ")+" --dry-run")
}
