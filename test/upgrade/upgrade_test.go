package upgrade

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestRollingUpgrade verifies the upgrade of a cluster with three heads, one head at a time,
// without an interruption of service. Until the last head is upgraded, the log keeps the old
// format, heads of both releases can lead, and commands of the new format are refused. After the
// last upgrade, the cluster switches to the new format automatically, and heads of the old release
// are rejected. The old release is the newest one.
func TestRollingUpgrade(t *testing.T) { testRollingUpgrade(t, release.Newest()) }

// TestUpgradeOfOlderReleases is TestRollingUpgrade for the other releases. Their slow steps run only in the soak.
func TestUpgradeOfOlderReleases(t *testing.T) {
	buildAll(t)
	release.InParallel(t, release.Older(), testRollingUpgrade)
}

func testRollingUpgrade(t *testing.T, r release.Release) {
	ctx := labtest.Context(t, 25*time.Minute)
	m := newMesh(ctx, t, r)
	h1, h2, h3 := m.Heads[0], m.Heads[1], m.Heads[2]
	step := func(what string, do func(t *testing.T)) {
		t.Helper()
		began := time.Now()
		if !t.Run(what, do) {
			t.FailNow()
		}
		t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
	}
	slowStep := func(what string, do func(t *testing.T)) {
		t.Helper()
		step(what, func(t *testing.T) {
			if r != release.Newest() {
				soak.Only(t, "a slow step, which TestRollingUpgrade runs for the newest release")
			}
			do(t)
		})
	}
	step("the old release packs an image", func(t *testing.T) { luna(ctx, t, h1, "osimage", "pack", "compute", "--copy_boot") })
	slowStep("the old release packs a bootable image", func(t *testing.T) {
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
	step("new commands are refused", func(t *testing.T) { m.checkRefusals(ctx, t, h1) })
	slowStep("heads of both releases join and leave", func(t *testing.T) { m.changeMembers(ctx, t, h1, h2) })
	slowStep("the upgraded head is killed", func(t *testing.T) {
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
	slowStep("both releases lead two upgraded heads", func(t *testing.T) { m.testMixedReleases(ctx, t) })
	// A full log makes each later comparison of the heads slow. Both releases still apply it, and h3 is upgraded with it.
	slowStep("the change log is full", func(t *testing.T) {
		m.fillLog(ctx, t)
		m.write(ctx, t)
		m.waitForSame(ctx, t, snapshotOf)
	})
	step("every head is upgraded", func(t *testing.T) {
		m.upgrade(ctx, t, h3)
		for _, h := range m.Heads {
			must(t, site.Until(ctx, 20*time.Second, "the mesh uses the new format", func() error { return wantFormat(ctx, h, newFormat) }))
		}
		m.write(ctx, t)
		m.waitForDHCP(ctx, t)
	})
	step("new commands work", func(t *testing.T) {
		luna(ctx, t, h1, "head", "drain", "h3")
		luna(ctx, t, h3, "head", "undrain", "h3")
		luna(ctx, t, h2, "node", "set", "node003", "next_tag=A17")
		if got := luna(ctx, t, h3, "node", "get", "node003", "next_tag"); !strings.Contains(got, "A17") {
			t.Errorf("the new field is %q", got)
		}
		m.checkExports(ctx, t)
		m.waitForDHCP(ctx, t)
	})
	slowStep("heads of the old release are rejected", func(t *testing.T) { m.checkDowngrade(ctx, t, h3) })
	slowStep("a machine boots the image of the old release", func(t *testing.T) {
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
// leader of the next release.
func (m *mesh) testMixedReleases(ctx context.Context, t *testing.T) {
	t.Helper()
	m.checkExports(ctx, t)
	for _, old := range []bool{true, false} {
		m.waitForLeader(ctx, t, old)
		m.write(ctx, t)
		m.waitForDHCP(ctx, t)
		for _, h := range m.Heads {
			if h.Bin == "" {
				must(t, wantFormat(ctx, h, m.from.Format))
			}
		}
	}
}

// checkRefusals verifies that a cluster with both releases refuses commands of the new format and
// stays unchanged.
func (m *mesh) checkRefusals(ctx context.Context, t *testing.T, upgraded *site.Head) {
	t.Helper()
	before := m.waitForSameInventory(ctx, t)
	for _, args := range []string{"head drain h3", "head undrain h3", "head change h3 --weight 2", "node set node001 next_tag=A17", "node set node001 next_tag=A17 --dry-run", "group set spare BOOTIF.next_zone=a"} {
		_, err := upgraded.Luna(ctx, strings.Fields(args)...)
		refused(t, err, "needs a newer release of Luna on all heads")
	}
	_, err := upgraded.Luna(ctx, "node", "set", "node004", "port=Ethernet1/1/4")
	refused(t, err, "at most 8")
	luna(ctx, t, upgraded, "node", "set", "node001", "next_tag=")
	must(t, difference(before, m.waitForSameInventory(ctx, t)))
}

// changeMembers adds a head of each release through a member of the opposite release, and removes the head
// again.
func (m *mesh) changeMembers(ctx context.Context, t *testing.T, upgraded, old *site.Head) {
	t.Helper()
	for _, through := range []*site.Head{upgraded, old} {
		h := m.add(ctx, t)
		if through == upgraded {
			h.Bin = m.old
		}
		must(t, h.Start(ctx))
		must(t, m.join(ctx, t, h, through))
		must(t, m.Settle(ctx))
		m.write(ctx, t)
		luna(ctx, t, through, "head", "remove", h.Name)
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
	late := m.add(ctx, t)
	late.Bin = m.old
	must(t, late.Start(ctx))
	refused(t, m.join(ctx, t, late, m.Heads[0]), "install luna")
	m.removeHead(t, late)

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
