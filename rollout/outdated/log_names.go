package outdated

import (
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// Names names the changes of a period that have altered some parts of what a node gets, in alphabetical order.
func Names(inv *inventory.Inventory, n *inventory.Node, from, to time.Time, parts ...string) []string {
	edits := NewLog(inv).Reached(Query{Node: n, Good: from, Bad: to, Fields: parts})
	names := lists.Map(edits, Edit.name)
	slices.Sort(names)
	return slices.Compact(names)
}

func (e Edit) name() string {
	switch {
	case e.Field == Files, e.Field == Accounts:
		return e.Object + " " + e.Item
	case e.Field == Vars:
		return "variable " + e.Item
	case e.Field == "":
		return e.Object + " " + e.Name
	case e.Object == "cluster":
		return e.Field + " of the cluster"
	}
	return e.Field + " of " + e.Object + " " + e.Name
}
