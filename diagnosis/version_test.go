package diagnosis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// TestVersionsAndOptions verifies the command that reverts the cause, for a node that has worked with the first version, and that now restarts.
func TestVersionsAndOptions(t *testing.T) {
	const good, second, third = "0123456789abcdef", "2222222222222222", "3333333333333333"
	for name, tc := range map[string]struct {
		builds   []string
		isDraft  bool
		document string
		wanted   string // of an outdated node
		want     string
	}{
		"a pack":             {builds: []string{second}, want: "luna osimage rollback compute --to " + good},
		"two packs":          {builds: []string{second, third}, want: "luna osimage rollback compute --to " + good}, // passes over the version that has not run
		"after the rollback": {builds: []string{second}, wanted: good, want: "lpower node001 reset"},
		"a draft":            {builds: []string{second}, isDraft: true, want: "lpower node001 reset"},
		"a pin":              {builds: []string{second}, document: `{"nodes": {"node001": {"version": "` + second + `"}}}`, want: "luna undo 5"},
		"options of a node":  {document: `{"nodes": {"node001": {"kernopts": "mem=96M"}}}`, want: "luna undo 4"},
		"options of a group": {document: `{"groups": {"compute": {"kernopts": "mem=96M"}}}`, want: "luna undo 4"},
		"options of another": {document: `{"nodes": {"node002": {"kernopts": "mem=96M"}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			c, version := newCluster(t), good
			c.report(t, 6*time.Hour, inventory.Status{Stage: inventory.StageRequest})
			c.report(t, 5*time.Hour, inventory.Status{Stage: plan.StageSuccess, Version: good})
			c.report(t, 5*time.Hour, inventory.Status{Up: true, UpSince: now.Add(-4 * time.Hour)})
			for i, id := range tc.builds {
				ago := time.Duration(120-i) * time.Minute
				first, _ := c.View().Version(good)
				v := *first
				v.ID, v.Created, version = id, now.Add(-ago), id
				c.do(t, ago, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v, Promote: !tc.isDraft})
			}
			c.change(t, time.Hour, tc.document)
			for ago := 20 * time.Minute; ago > 10*time.Minute; ago -= 3 * time.Minute {
				c.report(t, ago, inventory.Status{Stage: inventory.StageRequest})
				c.report(t, ago-time.Minute, inventory.Status{Stage: plan.StageSuccess, Version: version})
			}
			state := state.NodeState{State: state.Looping, Boots: 4, Since: now.Add(-20 * time.Minute), Version: version, Outdated: tc.wanted != "", Target: tc.wanted}
			f := ruleFor(t, "restarts-after-installation", c.explain(state))
			reverts := slices.DeleteFunc(f.Remedies, func(r api.Remedy) bool {
				return !strings.Contains(r.Command, "undo") && !strings.Contains(r.Command, "rollback") && !strings.Contains(r.Command, "reset")
			})
			if len(reverts) != min(1, len(tc.want)) || tc.want != "" && reverts[0].Command != tc.want {
				t.Errorf("commands %v, want %q", reverts, tc.want)
			} else if strings.Contains(tc.want, "rollback") && !strings.Contains(reverts[0].Effect, good) {
				t.Errorf("the rollback does not return to %s: %v", good, reverts)
			}
		})
	}
}
