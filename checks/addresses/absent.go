package addresses

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// WaitForHeads returns a check for the changed nodes whose boot address a head with an old state could still give to another
// machine. They wait until that head is back. absent lists the heads that are down, and is called only if there are such nodes.
func WaitForHeads(absent func() []string) func(c inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	return func(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
		var nodes []string
		for _, n := range inventory.ChangedNodes(before, after) {
			if hasRetiredAddress(after, n) {
				nodes = append(nodes, n.Name)
			}
		}
		if nodes == nil {
			return nil, nil
		}
		heads := absent()
		if heads == nil {
			return nil, nil
		}
		return []string{describeWait(after, nodes, "down ("+hostlist.Compress(heads)+")")}, nil
	}
}

// describeWait says why nodes wait for a head, and what ends the wait. absence continues "a head that is".
func describeWait(inv *inventory.Inventory, nodes []string, absence string) string {
	hostlist.Sort(nodes)
	waiting := hostlist.Compress(nodes)
	return fmt.Sprintf("DHCP gives no address to %s for up to %.0f hours, because a head that is %s may still give it to the earlier machine: %s",
		waiting, inventory.RetiredFor.Hours(), absence, inventory.RemedyForRetired(waiting))
}

// hasRetiredAddress reports whether a node's boot address has belonged to another machine of a node, and not every head knows.
func hasRetiredAddress(inv *inventory.Inventory, n *inventory.Node) bool {
	if n.MAC == "" {
		return false
	}
	for name, address := range inv.AddressesOf(n) {
		r, isRetired := inv.RetiredFrom(address, n.MAC)
		if name == inventory.BootIF && isRetired && r.Node != "" {
			return true
		}
	}
	return false
}
