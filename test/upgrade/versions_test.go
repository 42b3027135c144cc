package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/site"
)

// checkSampleVersions verifies that the group compute has the newest version of the samples that is no draft, and that a draft stays one.
func checkSampleVersions(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	var image api.OSImage
	must(t, h.JSON(ctx, &image, "osimage", "show", "compute"))
	versions := image.Versions
	if versions[0].Comment == "a draft" {
		if versions[0].State != api.VersionDraft {
			t.Errorf("the draft has become %+v", versions[0])
		}
		versions = versions[1:]
	}
	if v := versions[0]; v.State != api.VersionPromoted || !v.Ready || !strings.Contains(v.PromotedGroups, "compute") {
		t.Errorf("the group compute has lost the version %+v", v)
	}
}

// targetsOf returns the version that each node would install.
func targetsOf(ctx context.Context, t *testing.T, h *site.Head) map[string]string {
	t.Helper()
	var nodes []api.Node
	must(t, h.JSON(ctx, &nodes, "node", "list"))
	targets := map[string]string{}
	for _, n := range nodes {
		targets[n.Name] = n.TargetVersion
	}
	return targets
}

// rolledBack returns the sorted IDs of the rolled-back versions of all osimages. Release cf4eb6f9 calls them withdrawn.
func rolledBack(ctx context.Context, t *testing.T, h *site.Head) (ids []string) {
	t.Helper()
	var images []api.OSImage
	must(t, h.JSON(ctx, &images, "osimage", "list"))
	for _, image := range images {
		for _, v := range image.Versions {
			if v.State == api.VersionRolledBack || v.State == "withdrawn" {
				ids = append(ids, v.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// TestRollbacksOfTheLastRelease lets the last release roll back the osimage of its samples, and one without drafts. With its data
// directory and with its backup, each node keeps its version, and no export from before the rollbacks takes them back.
func TestRollbacksOfTheLastRelease(t *testing.T) {
	old := lastPrograms(t)
	t.Parallel()
	ctx, h := sampleHead(t)
	unpackSample(t, h, release.Newest())
	h.Bin = old
	must(t, h.Start(ctx))
	tree := smallTree(t, t.TempDir())
	for _, command := range []string{"osimage add plain -p " + tree, "group add plain -o plain -N cluster", "node add p1 -g plain"} {
		luna(ctx, t, h, strings.Fields(command)...)
	}
	var built []string
	for i := range 3 {
		must(t, os.WriteFile(filepath.Join(tree, fmt.Sprint("file", i)), nil, 0o644))
		built = append(built, luna(ctx, t, h, "osimage", "pack", "plain", "--copy_boot"))
	}
	export := luna(ctx, t, h, "export", "--secrets") + "\n"
	luna(ctx, t, h, "osimage", "rollback", "compute")
	luna(ctx, t, h, "osimage", "rollback", "plain")
	wantTargets := targetsOf(ctx, t, h)
	wantRolledBack := rolledBack(ctx, t, h)
	if wantTargets["p1"] != built[1] || wantTargets["n1"] == "" || len(wantRolledBack) < 2 {
		t.Fatalf("the release has the targets %v, and has rolled back %v", wantTargets, wantRolledBack)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	luna(ctx, t, h, "cluster", "backup", backup)

	check := func(source string) {
		t.Helper()
		waitForNewFormat(ctx, t, h)
		if diff := cmp.Diff(wantTargets, targetsOf(ctx, t, h)); diff != "" {
			t.Errorf("%s: the versions of the nodes (-want +got):\n%s", source, diff)
		}
		if got := rolledBack(ctx, t, h); !slices.Equal(got, wantRolledBack) {
			t.Errorf("%s: the rolled-back versions are %v, want %v", source, got, wantRolledBack)
		}
	}
	h.Agent.Kill9()
	h.Bin = ""
	must(t, h.Start(ctx))
	check("data directory")
	_, err := h.LunaIn(ctx, export, "apply", "-f", "-")
	must(t, err)
	check("export")

	h.Agent.Kill9()
	for _, name := range []string{"raft", "identity.json"} {
		must(t, os.RemoveAll(filepath.Join(h.Dir(), name)))
	}
	must(t, h.Start(ctx))
	luna(ctx, t, h, "cluster", "restore", backup)
	waitForNewFormat(ctx, t, h)
	for _, image := range []string{"compute", "plain"} {
		luna(ctx, t, h, "osimage", "sync", image)
	}
	check("backup")

	luna(ctx, t, h, "osimage", "rollback", "plain")
	if got := targetsOf(ctx, t, h)["p1"]; got != built[0] {
		t.Errorf("a further rollback leads to version %s, want %s", got, built[0])
	}
}
