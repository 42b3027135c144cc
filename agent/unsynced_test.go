package agent_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestChangeNamesItsSync: a command prints one hint if it changes files or accounts of running nodes, and otherwise none.
func TestChangeNamesItsSync(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	check := func(command, selection string) {
		t.Helper()
		out := a.luna(command)
		var hints []string
		for _, m := range regexp.MustCompile(`(?m)^INFO:.*luna node sync (.*)`).FindAllStringSubmatch(out, -1) {
			hints = append(hints, m[1])
		}
		if strings.Join(hints, " ") != selection {
			t.Errorf("luna %s: want a sync of %q, got:\n%s", command, selection, out)
		}
	}
	report := func(node, stage string) {
		a.head.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: node, Stage: stage, Time: time.Now()}}})
	}
	check("account add bob uid=1000 gid=1000", "")
	check("node add n[3-4] -g g", "")
	report("n1", plan.StageSuccess)
	report("n2", plan.StageSuccess)
	report("n3", inventory.StageRequest)
	const both = "'n[1-2]'"
	for _, step := range [][2]string{
		{"account set bob comment=x", ""},
		{"account delete bob --dry-run", ""},
		{"account delete bob", both},
		{"undo last", both},
		{"file add n3:/f content=a", ""},
		{"file add n1:/f content=a", "n1"},
		{"file add /f content=b", "n2"},
		{"file set /f content=b comment=x", ""},
		{"file set /f mode=0600", "n2"},
		{"file delete n1:/f", "n1"},
		{"file add @gpu:/g content=a", ""},
		{"node set n2 tags=gpu", "n2"},
		{"cluster set vars.rack=1", ""},
		{"file add /rack content={{.Vars.rack}} template=yes", both},
		{"file promote", both},
		{"node set n1 vars.rack=1", ""},
		{"group set g vars.rack=2", "n2"},
		{"group set g vars.unused=2", ""},
		{"node set n1 vars.rack=3", "n1"},
		{"node add n5 -g g", ""},
		{"file add n1:/all content={{hostlist~.Nodes}} template=yes", "n1"},
		{"node set n5 comment=x", ""},
		{"node delete n5", "n1"},
		{"apply -f " + a.exportCopy("account", "bob", `{"uid":1001,"gid":1001}`), both},
	} {
		check(step[0], step[1])
	}
}
