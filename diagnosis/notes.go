package diagnosis

import (
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/diagnosis/internal/reach"
	"github.com/clustervision/luna/internal/node/nodeconfig"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// shownChanged limits the names in a note.
const shownChanged = 20

// Notes returns a finding for the selected nodes that are up, and whose files or accounts differ from those that they have received.
// The finding is no problem.
func Notes(f Facts) []api.Finding {
	isUp := map[string]bool{}
	for _, s := range f.States {
		isUp[s.Name] = s.State == api.NodeUp
	}
	settings := nodeconfig.Compare(f.Inventory)
	var nodes []string
	for _, name := range f.Selected {
		if n, exists := f.Inventory.Node(name); exists && isUp[name] && settings.HasOtherFiles(n) {
			nodes = append(nodes, name)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	sync := "luna node sync " + inventory.CompressHostlist(nodes)
	return []api.Finding{{
		Rule: "changed-setup", Note: true, Nodes: nodes, Others: []string{}, State: api.NodeUp,
		Problem:  "may need a sync",
		Cause:    "files or accounts have changed since the node received them",
		Evidence: changedSetup(f, nodes[0]),
		Remedies: try(sync+" --dry-run", "show what still differs", sync, "apply the changes without a restart"),
	}}
}

// changedSetup names the changes since the installation of a node that have altered its files or accounts.
func changedSetup(f Facts, name string) []string {
	n, _ := f.Inventory.Node(name)
	sent, _ := nodestate.SentTo(n, nodestate.StatusOf(f.Inventory, n))
	var changed []string
	for _, e := range reach.NewLog(f.Inventory).Reached(reach.Query{Node: n, Good: sent.At, Bad: f.Now, Fields: strings.Fields(setupFields)}) {
		changed = append(changed, setupName(e))
	}
	changed = sortedSet(changed)
	if len(changed) == 0 {
		return []string{}
	}
	if len(changed) > shownChanged {
		changed = append(changed[:shownChanged], "and more")
	}
	return []string{"changed: " + strings.Join(changed, ", ")}
}

func setupName(e reach.Edit) string {
	switch e.Field {
	case reach.Files, reach.Accounts:
		return e.Object + " " + e.Item
	case reach.Vars:
		return "variable " + e.Item
	case "":
		return e.Object + " " + e.Name
	}
	return e.Field + " of " + e.Object + " " + e.Name
}
