package ansible

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// rollback verifies the option rollback_to, and the warning of a pack whose result is a withdrawn version.
func rollback(t *testing.T, p *player, tree string) {
	makeTree(t, tree)
	task := func(option string, value any) map[string]any {
		return map[string]any{"luna_osimage": map[string]any{"name": "rolled", "path": tree, "copy_boot": true, option: value}}
	}
	first, dry := task("pack", true), task("rollback_to", "previous")
	first["register"], dry["check_mode"] = "first", true
	r := p.playTasks([]map[string]any{
		first, {"copy": map[string]any{"dest": filepath.Join(tree, "broken"), "content": "yes"}}, task("pack", true),
		dry, task("rollback_to", "previous"), task("rollback_to", "{{ first.object.torrent }}"), task("pack", true), task("rollback_to", "previous"),
		task("state", "absent"),
	})
	var changes []bool
	for _, one := range r {
		changes = append(changes, one.Changed)
	}
	if want := []bool{true, true, true, true, true, false, false, false, true}; !slices.Equal(changes, want) {
		t.Fatalf("changes %v, want %v: %+v", changes, want, r)
	}
	if good := r[0].Object["torrent"]; r[2].Object["torrent"] == good || r[4].Object["torrent"] != good || r[6].Object["torrent"] != good {
		t.Errorf("nodes do not boot the first version after the rollback: %+v", r)
	}
	if !strings.Contains(r[6].Msg, "the withdrawn version") || !r[7].Failed || !strings.Contains(r[7].Msg, "no earlier version") {
		t.Errorf("the second pack says %q, and the second rollback says %q", r[6].Msg, r[7].Msg)
	}
}
