package ansible

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// buildComment verifies that only a new comment is a change, and that a task without the option keeps the comment.
func buildComment(t *testing.T, p *player, tree string) {
	makeTree(t, tree)
	build := func(comment any) map[string]any {
		return map[string]any{"luna_osimage": map[string]any{"name": "noted", "path": tree, "copy_boot": true, "pack": true, "build_comment": comment}}
	}
	remove := map[string]any{"luna_osimage": map[string]any{"name": "noted", "state": "absent"}}
	r := p.playTasks([]map[string]any{build("first"), build("first"), build("second"), build(nil), remove})
	var changes []bool
	for _, one := range r {
		changes = append(changes, one.Changed)
	}
	if want := []bool{true, false, true, false, true}; !slices.Equal(changes, want) {
		t.Errorf("changes %v, want %v", changes, want)
	}
	if versions := fmt.Sprint(r[3].Object["versions"]); !strings.Contains(versions, "comment:second") {
		t.Errorf("the versions are %s", versions)
	}
}
