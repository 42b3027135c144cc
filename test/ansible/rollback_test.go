package ansible

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// rollback verifies the options rollback_to and rebuild, and the warning of a build whose result is a rolled-back version.
func rollback(t *testing.T, p *player, tree string) {
	makeTree(t, tree)
	task := func(option string, value any) map[string]any {
		return map[string]any{"luna_osimage": map[string]any{"name": "rolled", "path": tree, "copy_boot": true, option: value}}
	}
	first := task("pack", true)
	first["register"] = "first"
	dry := task("rollback_to", "previous")
	dry["check_mode"] = true
	rebuild := map[string]any{"luna_osimage": map[string]any{"name": "rolled", "copy_boot": true, "pack": true, "rebuild": true}}
	r := p.playTasks([]map[string]any{
		first,
		{"copy": map[string]any{"dest": filepath.Join(tree, "broken"), "content": "yes"}},
		task("pack", true),
		dry, task("rollback_to", "previous"), task("rollback_to", "{{ first.object.torrent }}"), task("pack", true), task("rollback_to", "previous"),
		rebuild, task("state", "absent"),
	})
	var changes []bool
	for _, one := range r {
		changes = append(changes, one.Changed)
	}
	if want := []bool{true, true, true, true, true, false, false, false, false, true}; !slices.Equal(changes, want) {
		t.Fatalf("changes %v, want %v", changes, want)
	}
	boots := func(task int) any { return r[task].Object["torrent"] }
	if good := boots(0); boots(2) == good || boots(4) != good || boots(6) != good {
		t.Errorf("nodes boot %v, %v after the second pack, %v after the rollback, and %v after the third pack", good, boots(2), boots(4), boots(6))
	}
	if !strings.Contains(r[6].Msg, "the rolled-back version") || !r[7].Failed || !strings.Contains(r[7].Msg, "no earlier promoted version") {
		t.Errorf("the third pack says %q, and the second rollback says %q", r[6].Msg, r[7].Msg)
	}
	if !r[8].Failed || !strings.Contains(r[8].Msg, "--rebuild") {
		t.Errorf("the head does not refuse rebuild with copy_boot: %q", r[8].Msg)
	}
}
