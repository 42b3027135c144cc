package boottest

import (
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
)

// ownName is the name of the objects that the test invents.
const ownName = "luna-test"

// subject has the settings that one machine gets.
type subject struct {
	group  inventory.Group // ID 0: the osimage has no group
	node   *inventory.Node // nil: the group has no node
	groups []string        // with the same settings
}

// subjects returns the selected group or node, or else the different groups of the osimage.
func (t Test) subjects() (all []subject, _ error) {
	inv := t.Inventory
	if t.Node != "" {
		n, ok := inv.Node(t.Node)
		if !ok {
			return nil, inventory.NotFound("node", t.Node)
		}
		g, _ := inv.GroupByID(n.Group)
		return []subject{{*g, n, []string{g.Name}}}, nil
	}
	nodes := typicalNodes(inv)
	var keys []string
	for g := range inv.Groups() {
		selected := g.Name == t.Group || t.Group == "" && g.OSImage == t.OSImage.ID
		if !selected {
			continue
		}
		s := subject{*g, nodes[g.ID], []string{g.Name}}
		key := s.key(inv)
		if same := slices.Index(keys, key); same >= 0 {
			all[same].groups = append(all[same].groups, g.Name)
			continue
		}
		all = append(all, s)
		keys = append(keys, key)
	}
	switch {
	case all != nil:
		return all, nil
	case t.Group != "":
		return nil, inventory.NotFound("group", t.Group)
	}
	diskless := inventory.Group{Name: ownName, Root: new(plan.RootTmpfs)}
	return []subject{{group: diskless, groups: []string{}}}, nil
}

// typicalNodes returns the node with the fewest own settings for each group. An own file could hide a fault in the file of the group.
func typicalNodes(inv *inventory.Inventory) map[inventory.ID]*inventory.Node {
	files := map[string]int{}
	for f := range inv.Files() {
		scope, _ := inventory.SplitFileName(f.Name)
		files[scope]++
	}
	own := func(n *inventory.Node) int {
		count := files[n.Name] + len(n.Vars) + min(1, len(n.KernOpts))
		for _, tag := range n.Tags {
			count += files["@"+tag]
		}
		return count
	}
	typical := map[inventory.ID]*inventory.Node{}
	for n := range inv.Nodes() {
		if best := typical[n.Group]; best == nil || own(n) < own(best) {
			typical[n.Group] = n
		}
	}
	return typical
}

// key is the same for subjects that would share a canary.
func (s subject) key(inv *inventory.Inventory) string {
	n := s.node
	if n == nil {
		n = &inventory.Node{Name: ownName, Group: s.group.ID, NodeSettings: inventory.DefaultNodeSettings}
	}
	return outdated.Trying(inv, drafts.IDs(inv.FileDrafts())).Shared(n) // a test gets the drafts of files
}
