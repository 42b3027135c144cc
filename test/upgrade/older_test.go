package upgrade

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// unfinished is in the message of a head whose cluster is too old for a rolling upgrade.
const unfinished = "is not finished"

// TestStopAllHeads upgrades three heads of each older release as docs/upgrade.md demands: all stop, and start with this source.
// Before, the new luna can only make a backup. Afterwards, the luna and a further head of that release are refused.
// Each refusal names the way out.
func TestStopAllHeads(t *testing.T) {
	soak.Only(t, "builds the older releases")
	labtest.RequireRoot(t)
	for _, r := range release.Older() {
		release.Programs(t, r.Commit)
	}
	release.InParallel(t, release.Older(), testStopAllHeads)
}

func testStopAllHeads(t *testing.T, r release.Release) {
	ctx := labtest.Context(t, 10*time.Minute)
	m := sampleMesh(ctx, t, r)
	newClient := *m.Heads[0]
	newClient.Bin = ""
	_, err := newClient.Luna(ctx, "node", "list")
	refused(t, err, "stop the agents of all heads")
	luna(ctx, t, &newClient, "cluster", "backup", filepath.Join(t.TempDir(), "backup"))

	m.upgradeTogether(ctx, t, m.Heads...)
	m.checkUpgraded(ctx, t)
	m.checkRefusedJoin(ctx, t)

	oldClient := *m.Heads[0]
	oldClient.Bin = m.old
	for _, command := range []string{"node list", "status", "export", "node set n1 comment=old"} {
		_, err := oldClient.Luna(ctx, strings.Fields(command)...)
		refused(t, err, "upgrade luna on this machine")
	}
}

// TestOlderHeadBesideNewOnes upgrades the release before the last one head by head, which the manual forbids. The new heads name
// the way out, no agent ends, and the upgrade still succeeds.
func TestOlderHeadBesideNewOnes(t *testing.T) {
	soak.Only(t, "builds an older release")
	ctx := labtest.Context(t, 10*time.Minute)
	older := release.Older()
	m := sampleMesh(ctx, t, older[len(older)-1])
	last := m.Heads[2]
	for i, stillOld := range []string{"h[2-3]", "h3"} {
		h := m.Heads[i]
		m.upgradeTogether(ctx, t, h)
		for _, oldLeader := range []bool{true, false} {
			m.waitForLeader(ctx, t, oldLeader)
			checkWaits(ctx, t, h, stillOld)
			must(t, wantFormat(ctx, last, m.from.Format))
		}
	}
	if running := len(m.running()); running != len(m.Heads) {
		t.Fatalf("only %d agents still run", running)
	}
	m.upgradeTogether(ctx, t, last)
	m.checkUpgraded(ctx, t)
}

// sampleMesh returns three heads of a release with the inventory of its sample export.
func sampleMesh(ctx context.Context, t *testing.T, r release.Release) *mesh {
	t.Helper()
	m := emptyMesh(ctx, t, r)
	luna(ctx, t, m.Heads[0], "apply", "-f", filepath.Join(samplesOf(t, r), "export.yaml"))
	must(t, m.Settle(ctx))
	return m
}

// upgradeTogether stops the heads, and then starts them with this source.
func (m *mesh) upgradeTogether(ctx context.Context, t *testing.T, heads ...*site.Head) {
	t.Helper()
	for _, h := range heads {
		must(t, h.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	}
	for _, h := range heads {
		h.Bin = ""
		must(t, h.Start(ctx))
	}
	must(t, m.Settle(ctx))
}

// checkUpgraded verifies that the heads of a sampleMesh have the new format and all values, and accept changes.
func (m *mesh) checkUpgraded(ctx context.Context, t *testing.T) {
	t.Helper()
	waitForNewFormat(ctx, t, m.Heads...)
	for _, h := range m.Heads {
		luna(ctx, t, h, "diff", "--exit-code", "--prune", "-f", filepath.Join(samplesOf(t, m.from), "export.yaml"))
	}
	luna(ctx, t, m.Heads[1], "node", "add", "later", "-g", "compute")
	m.waitForNodes(ctx, t, []string{"later"})
}

// checkWaits verifies that an upgraded head refuses a change with the names of the old heads, and that its status has the way out.
func checkWaits(ctx context.Context, t *testing.T, upgraded *site.Head, oldHeads string) {
	t.Helper()
	_, err := upgraded.Luna(ctx, "node", "set", "n1", "comment=early")
	refused(t, err, unfinished, "stop the older release on "+oldHeads)
	must(t, site.Until(ctx, 20*time.Second, "the status names the way out", func() error {
		status, err := upgraded.Luna(ctx, "status")
		if err == nil && !strings.Contains(status, unfinished) {
			err = fmt.Errorf("the status lacks %q:\n%s", unfinished, status)
		}
		return err
	}))
}
