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
	wait := func(register string) map[string]any { // for the copies on the other heads
		w := task("state", "present")
		w["register"], w["until"], w["retries"], w["delay"] = register, register+".object.versions[0].state == 'boots'", 60, 1
		return w
	}
	dry := task("rollback_to", "previous")
	dry["check_mode"] = true
	r := p.playTasks([]map[string]any{
		task("pack", true), wait("first"),
		{"copy": map[string]any{"dest": filepath.Join(tree, "broken"), "content": "yes"}},
		task("pack", true), wait("second"),
		dry, task("rollback_to", "previous"), task("rollback_to", "{{ first.object.torrent }}"), task("pack", true), task("rollback_to", "previous"),
		task("state", "absent"),
	})
	var changes []bool
	for _, one := range r {
		changes = append(changes, one.Changed)
	}
	if want := []bool{true, false, true, true, false, true, true, false, false, false, true}; !slices.Equal(changes, want) {
		t.Fatalf("changes %v, want %v", changes, want)
	}
	boots := func(task int) any { return r[task].Object["torrent"] }
	if good := boots(1); boots(4) == good || boots(6) != good || boots(8) != good {
		t.Errorf("nodes boot %v, %v after the second pack, %v after the rollback, and %v after the third pack", good, boots(4), boots(6), boots(8))
	}
	if !strings.Contains(r[8].Msg, "the withdrawn version") || !r[9].Failed || !strings.Contains(r[9].Msg, "no earlier version") {
		t.Errorf("the third pack says %q, and the second rollback says %q", r[8].Msg, r[9].Msg)
	}
}
