package server

import (
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/rollout/drafts"
)

// maxSelection is the length of the longest selection in a hint.
const maxSelection = 200

// makesDrafts reports whether a change leaves a new draft of a file.
func makesDrafts(before, after *inventory.Inventory) bool {
	mayDiffer := before.Revision("promoted-file") != after.Revision("promoted-file")
	return mayDiffer && len(lists.Without(drafts.IDs(after.FileDrafts()), drafts.IDs(before.FileDrafts()))) > 0
}

// unsynced returns a selection with the running nodes whose files or accounts a change affects, or "". In place of a long hostlist,
// the selection has whole groups or all nodes.
func unsynced(before, after *inventory.Inventory) string {
	if !makesDrafts(before, after) {
		before, after = before.Promoted(), after.Promoted()
	}
	var names []string
	groups := map[inventory.ID]bool{}
	for _, n := range templates.Changed(before, after, func(n *inventory.Node) bool { return state.Runs(state.StatusOf(before, n)) }) {
		names = append(names, n.Name)
		groups[n.Group] = true
	}
	if list := hostlist.Compress(names); len(list) <= maxSelection && len(names) <= hostlist.MaxNames {
		return list
	}
	var terms []string
	for g := range after.Groups() {
		if groups[g.ID] {
			terms = append(terms, "%"+g.Name)
		}
	}
	if list := strings.Join(terms, ","); len(list) <= maxSelection {
		return list
	}
	return "*"
}
