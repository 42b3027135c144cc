package diagnosis

import (
	"iter"
	"maps"
	"slices"

	"github.com/clustervision/luna/inventory"
)

const (
	// maxCompared is the number of nodes in which Explain looks for the same problem as in the selected nodes.
	maxCompared = 1000
	// examples is the number of nodes that show a trait of a group or a network. The rules need two.
	examples = 8
)

// Related returns the sorted names of the nodes whose states Explain needs for the selected nodes. In a small cluster,
// these are all nodes. In a large cluster, the number depends only on the selection: the nodes with an effect on the
// causes come first, then nodes with problems, and then the neighbours by name.
func Related(inv *inventory.Inventory, selected []string) []string {
	names, groups, networks := map[string]bool{}, map[inventory.ID]bool{}, map[inventory.ID]bool{}
	add := func(nodes iter.Seq[*inventory.Node], most int) (added int) {
		for n := range nodes {
			if added >= most {
				break
			}
			if !names[n.Name] {
				names[n.Name] = true
				added++
			}
		}
		return added
	}
	ports := map[place]bool{}
	for _, name := range selected {
		if n, ok := inv.Node(name); ok {
			names[name], groups[n.Group] = true, true
			if n.Port != nil && !ports[place{n.Switch, *n.Port}] {
				ports[place{n.Switch, *n.Port}] = true
				add(inv.NodesAt(n.Switch, n.Port), maxCompared)
			}
		}
	}
	for g := range inv.Groups() {
		if groups[g.ID] {
			networks[bootNetwork(inv, g)] = true
			add(inv.NodesWith(inventory.TraitInstalls, g.ID), examples)
		}
	}
	for _, trait := range []inventory.Trait{inventory.TraitUp, inventory.TraitDown} {
		found := map[inventory.ID]int{}
		for g := range inv.Groups() {
			if network := bootNetwork(inv, g); networks[network] {
				found[network] += add(inv.NodesWith(trait, g.ID), examples-found[network])
			}
		}
	}
	if len(selected) > 0 {
		add(inv.NodesWith(inventory.TraitTroubled, 0), maxCompared-len(names))
		add(slices.Values(inv.NodesAround(selected[0], maxCompared)), maxCompared-len(names))
	}
	return append([]string{}, slices.Sorted(maps.Keys(names))...)
}

// bootNetwork returns the network from which the nodes of a group boot. Of two families, IPv6 counts only if it alone has DHCP.
func bootNetwork(inv *inventory.Inventory, g *inventory.Group) inventory.ID {
	i, _ := g.Interface(inventory.BootIF)
	for _, id := range []inventory.ID{i.Network4, i.Network6} {
		if n, ok := inv.NetworkByID(id); ok && n.ServesDHCP() {
			return id
		}
	}
	return i.MainNetwork()
}
