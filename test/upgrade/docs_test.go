package upgrade

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestUpgradeToThisSource upgrades three heads of the newest release to this source, with the commands of docs/upgrade.md.
// Unlike in the rolling upgrade, the heads are drained.
func TestUpgradeToThisSource(t *testing.T) {
	t.Parallel()
	r := release.Newest()
	ctx := labtest.Context(t, 10*time.Minute)
	s, err := site.New(ctx, newLab(t), release.Programs(t, r.Commit), 3)
	must(t, err)
	must(t, s.Mesh(ctx))
	must(t, s.Settle(ctx))
	steps := labtest.CodeBlocks(t, filepath.Join(release.Root(t), "docs", "upgrade.md"), "Upgrade the heads", 4)
	for _, h := range s.Heads {
		must(t, wantFormat(ctx, h, r.Format))
		replace := strings.NewReplacer("h2", h.Name, "before-upgrade", t.TempDir()+"/before-upgrade")
		for step := range strings.Lines(strings.Join(steps, "")) {
			if strings.HasPrefix(step, "apt install") {
				(&mesh{Site: s}).restart(ctx, t, h, sitetest.Bin(t))
			} else {
				luna(ctx, t, h, strings.Fields(replace.Replace(step))[1:]...)
			}
		}
	}
	waitForNewFormat(ctx, t, s.Heads...)
}
