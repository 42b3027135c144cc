package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// validAfterUndo reports whether the state passes Check after an undo has replaced the removed objects by the restored
// objects. validAfterUndo reads only the nodes that depend on these objects. If the result is false, Check decides.
// The names and the addresses of the restored objects need no check, because restore has claimed them.
func validAfterUndo(inv *inventory.Inventory, restored, removed []any) bool {
	if checkFiles(inv) != nil || checkAccounts(inv) != nil {
		return false
	}
	var nodes []*inventory.Node
	onlyNodes := true
	for _, o := range restored {
		switch o := o.(type) {
		case *inventory.Node:
			nodes = append(nodes, o)
			continue
		case *inventory.OtherDev:
			if checkDevice(inv, o.MAC) != nil {
				return false
			}
		}
		onlyNodes = false
	}
	for _, o := range removed {
		switch o := o.(type) {
		case *inventory.Node:
			nodes = slices.AppendSeq(nodes, inv.BMCGuests(o.ID))
			continue
		case *inventory.Group:
			if now, ok := inv.GroupByID(o.ID); !ok || !sameNetworks(o.Interfaces, now.Interfaces) {
				nodes = slices.AppendSeq(nodes, inv.NodesOf(o.ID))
			}
		case *inventory.Switch:
			if _, ok := inv.SwitchByID(o.ID); !ok {
				nodes = slices.AppendSeq(nodes, inv.NodesOn(o.ID))
			}
		case *inventory.Netboot:
			if lacksNetboot(inv, o.ID) {
				return false
			}
		case *inventory.Network:
			if now, ok := inv.NetworkByID(o.ID); (!ok || now.Prefix != o.Prefix) && hasOwners(inv, o) {
				return false
			}
		}
		onlyNodes = false
	}
	if !onlyNodes && (checkDeleted(inv) != nil || checkNetworks(inv) != nil || checkReferences(inv) != nil) {
		return false
	}
	return !slices.ContainsFunc(nodes, func(n *inventory.Node) bool {
		return checkReferencesOf(inv, n) != nil || checkNode(inv, n) != nil || checkDevice(inv, n.BMCMAC) != nil
	})
}

// sameNetworks reports whether the nodes of a group need the same addresses with both lists of interfaces.
func sameNetworks(a, b []inventory.Interface) bool {
	return slices.EqualFunc(a, b, func(a, b inventory.Interface) bool {
		return a.ID == b.ID && a.Network4 == b.Network4 && a.Network6 == b.Network6 && (a.Name == inventory.BMC) == (b.Name == inventory.BMC)
	})
}

// hasOwners reports whether an address in the prefix of a network is in use.
func hasOwners(inv *inventory.Inventory, n *inventory.Network) bool {
	for o := range inv.Owners(n.Prefix.Addr()) {
		return n.Prefix.Contains(o.Addr)
	}
	return false
}
