package upgrade

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestJoinALogOfFormat1 lets a new head join a leader of the last release that has taken no snapshot since format 1. The new
// head gets that snapshot, and must apply the entries after it by the rules of their formats.
func TestJoinALogOfFormat1(t *testing.T) {
	old := lastPrograms(t)
	t.Parallel()
	ctx := labtest.Context(t, 5*time.Minute)
	first := release.All[0]
	m := &mesh{Site: &site.Site{Lab: newLab(t), Bin: sitetest.Bin(t)}}
	leader := m.add(ctx, t)
	unpackSample(t, leader, first)
	released := onlySnapshot(t, leader)
	leader.Bin = old
	must(t, leader.Start(ctx))
	must(t, site.Until(ctx, time.Minute, "the leader has the format of its release", func() error {
		return wantFormat(ctx, leader, release.Newest().Format)
	}))
	luna(ctx, t, leader, "group", "set", "compute", "kernopts=nosmt") // format 1 lacks the field

	joined := m.add(ctx, t)
	must(t, joined.Start(ctx))
	must(t, m.join(ctx, t, joined, leader))
	m.waitForSame(ctx, t, checksumOf)
	m.waitForSame(ctx, t, snapshotOf)
	must(t, m.NeverDiverged())

	if onlySnapshot(t, leader) != released {
		t.Error("the log of the leader no longer begins with the snapshot of format 1, so the test is not valid")
	}
	luna(ctx, t, joined, "group", "set", "compute", "kernopts=")
	luna(ctx, t, joined, "diff", "--exit-code", "--prune", "-f", filepath.Join(samplesOf(t, first), "export.yaml"))
}

// onlySnapshot returns the snapshot with which the log of a head begins.
func onlySnapshot(t *testing.T, h *site.Head) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(snapshots(h), "*", "state.bin"))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s has the snapshots %q, want one: %v", h.Name, files, err)
	}
	return readFile(t, files[0])
}
