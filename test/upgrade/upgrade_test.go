package upgrade

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestRollingUpgrade upgrades three heads of the last release to this source, one head at a time, while nodes boot and the
// inventory changes. Until the last head is upgraded, the log keeps the old format, heads of both releases can lead, and builds
// are refused. Then the cluster switches to the new format by itself, and rejects heads of the old release.
func TestRollingUpgrade(t *testing.T) {
	ctx := labtest.Context(t, 25*time.Minute)
	m := newMesh(ctx, t)
	h1, h2, h3 := m.Heads[0], m.Heads[1], m.Heads[2]
	step := func(what string, do func(t *testing.T)) {
		t.Helper()
		began := time.Now()
		if !t.Run(what, do) {
			t.FailNow()
		}
		t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
	}
	step("the old release packs a bootable image", func(t *testing.T) {
		const kernOpts = "console=ttyS0 " + lab.FastKernel + " " + lab.LeanSystem + " quiet"
		luna(ctx, t, h1, "osimage", "add", "-n", "debian", "-o", kernOpts, "-p", labtest.SmallTree(t))
		luna(ctx, t, h1, "osimage", "pack", "debian")
		luna(ctx, t, h1, "group", "set", "compute", "osimage=debian")
	})
	step("every head runs the old release", func(t *testing.T) {
		m.waitForDHCP(ctx, t)
		m.write(ctx, t)
	})
	step("one of three heads is upgraded", func(t *testing.T) {
		m.upgrade(ctx, t, h1)
		m.testMixedReleases(ctx, t)
	})
	step("builds are refused", func(t *testing.T) { m.checkRefusedBuild(ctx, t, h1) })
	step("heads of both releases join and leave", func(t *testing.T) { m.changeMembers(ctx, t, h1, h2) })
	step("the upgraded head is killed", func(t *testing.T) {
		h1.Agent.Kill9()
		m.write(ctx, t)
		must(t, h1.Start(ctx))
		must(t, m.Settle(ctx))
		m.write(ctx, t)
	})
	step("the upgraded head returns to the old release", func(t *testing.T) {
		m.restart(ctx, t, h1, m.old)
		m.waitForSameState(ctx, t)
		m.restart(ctx, t, h1, "")
	})
	step("two of three heads are upgraded", func(t *testing.T) { m.upgrade(ctx, t, h2) })
	step("both releases lead two upgraded heads", func(t *testing.T) { m.testMixedReleases(ctx, t) })
	// A full log makes each later comparison of the heads slow. Both releases still apply it, and h3 is upgraded with it.
	step("the change log is full", func(t *testing.T) {
		m.fillLog(ctx, t)
		m.write(ctx, t)
		m.waitForSame(ctx, t, snapshotOf)
	})
	step("every head is upgraded", func(t *testing.T) {
		m.upgrade(ctx, t, h3)
		waitForNewFormat(ctx, t, m.Heads...)
		m.write(ctx, t)
		m.waitForDHCP(ctx, t)
	})
	step("builds work again", func(t *testing.T) {
		luna(ctx, t, h1, "osimage", "pack", "compute", "--copy_boot")
		m.whileBooting(ctx, t, []simulatedNode{m.newNode}, func() {})
		m.checkExports(ctx, t)
		m.waitForDHCP(ctx, t)
	})
	step("heads of the old release are rejected", func(t *testing.T) { m.checkDowngrade(ctx, t, h3) })
	step("a machine boots the image of the old release", func(t *testing.T) {
		mac := net.HardwareAddr{0x52, 0x54, 0, 0, 0, 2}
		luna(ctx, t, h2, "node", "set", "node002", "setupbmc=no", "mac="+mac.String())
		machine, err := m.Lab.Machine(ctx, lab.MachineConfig{Name: "node002", MAC: mac, Firmware: lab.BIOS})
		must(t, err)
		defer machine.Kill()
		_, err = machine.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt("node002")))
		must(t, err)
		m.waitForSameState(ctx, t)
	})
}

// testMixedReleases tests a cluster with both releases, first with a leader of the old release, then with a
// leader of this source.
func (m *mesh) testMixedReleases(ctx context.Context, t *testing.T) {
	t.Helper()
	m.checkExports(ctx, t)
	for _, old := range []bool{true, false} {
		m.waitForLeader(ctx, t, old)
		var added []string
		m.whileBooting(ctx, t, []simulatedNode{m.oldNode, m.newNode}, func() { added = m.change(ctx, t) })
		m.waitForNodes(ctx, t, added)
		m.waitForDHCP(ctx, t)
		for _, h := range m.Heads {
			if h.Bin == "" {
				must(t, wantFormat(ctx, h, m.from.Format))
			}
		}
	}
}

// checkRefusedBuild verifies that an upgraded head builds no version while an old head could boot it without an installer.
func (m *mesh) checkRefusedBuild(ctx context.Context, t *testing.T, upgraded *site.Head) {
	t.Helper()
	before := m.waitForSameInventory(ctx, t)
	_, err := upgraded.Luna(ctx, "osimage", "pack", "compute", "--copy_boot")
	refused(t, err, "builds wait until all heads")
	must(t, difference(before, m.waitForSameInventory(ctx, t)))
}

// changeMembers adds a head of each release through an old member, and removes the head again through an upgraded one.
func (m *mesh) changeMembers(ctx context.Context, t *testing.T, upgraded, old *site.Head) {
	t.Helper()
	for _, bin := range []string{m.old, ""} {
		h := m.add(ctx, t)
		h.Bin = bin
		must(t, h.Start(ctx))
		must(t, m.join(ctx, t, h, old))
		must(t, m.Settle(ctx))
		m.write(ctx, t)
		luna(ctx, t, upgraded, "head", "remove", h.Name)
		must(t, site.Until(ctx, 20*time.Second, h.Name+" is no voter", func() error {
			s, err := socket(upgraded).Self(ctx)
			if err == nil && slices.Contains(s.Voters, h.Name) {
				err = fmt.Errorf("the voters are %q", s.Voters)
			}
			return err
		}))
		m.removeHead(t, h)
	}
}

// checkDowngrade verifies that heads of the old release cannot take part in a cluster with the new log
// format. The test tries a new head and a downgraded member.
func (m *mesh) checkDowngrade(ctx context.Context, t *testing.T, back *site.Head) {
	t.Helper()
	m.checkRefusedJoin(ctx, t)
	must(t, back.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	back.Bin = m.old
	must(t, back.Launch())
	ended, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	err := back.Agent.Wait(ended)
	t.Log(err)
	if back.Agent.Running() {
		t.Errorf("%s runs with the old release although the log has the new format", back.Name)
		back.Agent.Kill9()
	}
	m.write(ctx, t)
	m.waitForDHCP(ctx, t)
	back.Bin = ""
	must(t, back.Start(ctx))
	must(t, m.Settle(ctx))
	m.write(ctx, t)
}

// checkRefusedJoin verifies that a head of the old release cannot join the upgraded cluster, and learns what to do.
func (m *mesh) checkRefusedJoin(ctx context.Context, t *testing.T) {
	t.Helper()
	late := m.add(ctx, t)
	late.Bin = m.old
	must(t, late.Start(ctx))
	refused(t, m.join(ctx, t, late, m.Heads[0]), "install luna")
	m.removeHead(t, late)
}
