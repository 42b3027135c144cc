package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// inventedFindings returns a problem of the nodes with the group gpu, and a full disk.
func inventedFindings(nodes []string, withNotes bool) []api.Finding {
	if len(nodes) == 1 && nodes[0] == "node002" {
		if !withNotes {
			return []api.Finding{}
		}
		return []api.Finding{{Rule: "changed-setup", Note: true, Nodes: nodes, Problem: "may need a sync"}}
	}
	return []api.Finding{
		{
			Rule: "disk-missing", Nodes: []string{"node001"}, Others: []string{"node003", "node004"}, State: state.Failed, Since: created,
			Problem: "failed at install.partscript", Cause: "the machine has no disk /dev/nvme0n1",
			Output:   []string{"wipefs: error: /dev/nvme0n1: probing initialization failed: No such file or directory", "the partscript failed: exit status 1\x1b[2J"},
			Changes:  []api.RelatedChange{{ID: 12, Time: created, By: "eva", Objects: []string{"group/compute"}, Fields: []string{"partscript"}}},
			Remedies: []api.Remedy{{Command: "luna log group/compute --diff", Effect: "show the changes of the partscript"}, {Command: "luna undo 12", Effect: "revert the last change before the problem"}},
		},
		{
			Rule: "warning", Nodes: []string{}, Others: []string{}, State: "cluster", Problem: "osimage 'empty' has no version that nodes can boot",
			Cause: "osimage 'empty' has no version that nodes can boot", Evidence: []string{}, Remedies: []api.Remedy{{Command: "luna osimage build empty"}},
		},
	}
}

func TestWhyText(t *testing.T) {
	findings := inventedFindings(nil, false)
	want := `node001: failed at install.partscript, since 2026-01-02 15:04
  Cause   the machine has no disk /dev/nvme0n1
  Seen    wipefs: error: /dev/nvme0n1: probing initialization failed: No such
          file or directory
          the partscript failed: exit status 1` + "\uFFFD" + `[2J
  Also    node[003-004] with the same problem
  Before  change 12 by eva, 2026-01-02 15:04: group/compute (partscript)
  Try     luna log group/compute --diff
            show the changes of the partscript
          luna undo 12
            revert the last change before the problem

osimage 'empty' has no version that nodes can boot
  Try     luna osimage build empty
`
	if diff := cmp.Diff(want, view.WhyText(findings)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	findings[0].Changes = append(findings[0].Changes, api.RelatedChange{ID: 9, Time: created, By: "bob", Objects: []string{"file//etc/motd"}})
	want = strings.Replace(want, "  Try ", "          change 9 by bob, 2026-01-02 15:04: file//etc/motd\n  Try ", 1)
	if diff := cmp.Diff(want, view.WhyText(findings)); diff != "" {
		t.Errorf("several changes (-want +got):\n%s", diff)
	}
	long := api.Finding{Problem: strings.Repeat("a word ", 40), Nodes: []string{"node001"}, Machines: []inventory.MAC{}}
	for line := range strings.Lines(view.WhyText([]api.Finding{long})) {
		if len(line) > 81 {
			t.Errorf("the line has %d columns: %s", len(line)-1, line)
		}
	}
}
