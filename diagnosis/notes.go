package diagnosis

import (
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// shownChanged limits the names in a note.
const shownChanged = 20

// Notes returns a finding for the selected nodes that are up, and whose files or accounts have changed since their installation. The
// heads do not record syncs, so the finding is no problem.
func Notes(f Facts) []api.Finding {
	isUp := map[string]bool{}
	for _, s := range f.States {
		isUp[s.Name] = s.State == api.NodeUp
	}
	changes := nodestate.NewChanges(f.Inventory)
	var nodes, changed []string
	for _, name := range f.Selected {
		n, exists := f.Inventory.Node(name)
		if !exists || !isUp[name] {
			continue
		}
		if items := changedSetup(f, changes, n); len(items) > 0 {
			nodes = append(nodes, name)
			changed = append(changed, items...)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	changed = sortedSet(changed)
	if len(changed) > shownChanged {
		changed = append(changed[:shownChanged], "and more")
	}
	sync := "luna node sync " + inventory.CompressHostlist(nodes)
	return []api.Finding{{
		Rule: "changed-setup", Note: true, Nodes: nodes, Others: []string{}, State: api.NodeUp,
		Problem:  "may need a sync",
		Cause:    "files or accounts have changed since the installation. The heads do not know whether a sync has followed",
		Evidence: []string{"changed: " + strings.Join(changed, ", ")},
		Remedies: try(sync+" --dry-run", "show what still differs", sync, "apply the changes without a restart"),
	}}
}

// changedSetup names the files, accounts and variables of a node that have changed since its installation. It ends as soon as a note
// cannot show all of them.
func changedSetup(f Facts, changes *nodestate.Changes, n *inventory.Node) (items []string) {
	b, ok := nodestate.LastInstallation(boothistory.Boots(nodestate.StatusOf(f.Inventory, n)))
	if !ok {
		return nil
	}
	for e := range changes.Differences(n, nodestate.LastSettings(b), f.Now) {
		if isSetup(e) {
			items = sortedSet(append(items, setupNames[e.Field]+" "+e.Item))
		}
		if len(items) > shownChanged {
			break
		}
	}
	return items
}
