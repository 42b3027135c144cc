package doctor

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/inventory"
)

// holder is the machine to which an address belongs.
type holder struct {
	object, name string
	// awaited has the MAC addresses of a node whose machine has not booted yet. Any other answer is then a conflict. A system that
	// runs may have given its card another address.
	awaited []inventory.MAC
}

// holderOf returns the node or the device with an address.
func holderOf(inv *inventory.Inventory, o *inventory.Owner) (holder, bool) {
	var h holder
	h.object, h.name = settings.MachineAt(inv, o.Addr)
	if n, ok := inv.NodeByID(o.ID); ok && o.Type == inventory.OwnerNode {
		h.awaited = awaitedAt(inv, n, o.Iface)
	}
	return h, h.name != ""
}

// awaitedAt returns holder.awaited for an interface of a node.
func awaitedAt(inv *inventory.Inventory, n *inventory.Node, iface inventory.ID) []inventory.MAC {
	g, _ := inv.GroupByID(n.Group)
	boot, _ := g.Interface(inventory.BootIF)
	isMember := slices.ContainsFunc(g.Interfaces, func(i inventory.Interface) bool { return slices.Contains(i.Members, inventory.BootIF) })
	s := inv.StoredStatus(n.ID)
	ranBefore := s.Up && s.Machine == 0 // another provisioner has installed the system
	hasRun := len(s.Boots) > 0 || ranBefore
	answersWithBootCard := boot.ID == iface && !isMember
	if hasRun || !answersWithBootCard {
		return nil
	}
	return n.MACs()
}

// holdersIn returns the addresses of the nodes and devices in a network.
func holdersIn(inv *inventory.Inventory, n *inventory.Network) map[netip.Addr]holder {
	all := map[netip.Addr]holder{}
	for o := range inv.Owners(n.Prefix.Addr()) {
		if !n.Prefix.Contains(o.Addr) {
			break
		}
		if h, ok := holderOf(inv, o); ok {
			all[o.Addr] = h
		}
	}
	return all
}

// holdersOf returns the addresses of the named nodes in a network.
func holdersOf(inv *inventory.Inventory, network *inventory.Network, names []string) map[netip.Addr]holder {
	all := map[netip.Addr]holder{}
	for _, name := range names {
		n, exists := inv.Node(name)
		if !exists {
			continue
		}
		for iface, both := range n.Interfaces {
			for _, a := range []netip.Addr{both.V4, both.V6} {
				if network.Prefix.Contains(a) {
					all[a] = holder{"node", name, awaitedAt(inv, n, iface)}
				}
			}
		}
	}
	return all
}

// takenByHead returns a problem for each address of a head that belongs to a node or a device.
func takenByHead(inv *inventory.Inventory, self *inventory.Head) (list []result) {
	for _, t := range settings.TakenBy(inv, self) {
		r := holder{object: t.Object, name: t.Name}.conflict(self.Name, t.Addr)
		r.Taken = true
		r.Problem = fmt.Sprintf("the address %s of %s is also an address of this head", r.Addr, r.Holder)
		list = append(list, r)
	}
	return list
}

// conflict returns a result about an address, without the observation.
func (h holder) conflict(head string, a netip.Addr) result {
	r := result{Test: testConflict, Head: head, Addr: a, Holder: fmt.Sprintf("%s '%s'", h.object, h.name)}
	if h.object == "node" {
		r.Node = h.name
	}
	return r
}

// conflicts asks each segment of the local head who has the address of the head, and who has the further addresses of a network.
func conflicts(ctx context.Context, inv *inventory.Inventory, self *inventory.Head, further func(*inventory.Network) map[netip.Addr]holder) []result {
	var all results
	interfaces := identity.Interfaces()
	for _, n := range testedNetworks(inv) {
		own, _ := self.AddressIn(n.Prefix)
		device := interfaces[own]
		if !isEthernet(device) {
			continue
		}
		holders := map[netip.Addr]holder{own: {object: "head", name: self.Name}}
		for a, h := range further(n) {
			if _, isHead := inv.HeadAt(a); !isHead { // see takenByHead
				holders[a] = h
			}
		}
		all.running.Go(func() { all.add(conflictsOn(ctx, &device, self.Name, own, holders)...) })
	}
	return all.wait()
}

func isEthernet(device net.Interface) bool {
	return device.Flags&net.FlagBroadcast != 0 && len(device.HardwareAddr) == 6
}

// conflictsOn returns the result for one segment, and a further result for each conflict.
func conflictsOn(ctx context.Context, device *net.Interface, head string, own netip.Addr, holders map[netip.Addr]holder) []result {
	addresses := slices.SortedFunc(maps.Keys(holders), netip.Addr.Compare)
	list := []result{{Test: testConflict, Head: head}}
	answers, err := askSegment(ctx, device, own, addresses)
	if err != nil {
		list[0].Error = err.Error()
	}
	for _, a := range addresses {
		h, macs := holders[a], answers[a]
		slices.Sort(macs)
		r := h.conflict(head, a)
		r.MACs = strings.Join(inventory.MACTexts(macs), ", ")
		r.OfHead = a == own
		hasAnswered := func(mac inventory.MAC) bool { return slices.Contains(macs, mac) }
		lacksAwaited := h.awaited != nil && !slices.ContainsFunc(h.awaited, hasAnswered)
		isUnexpected := a == own || lacksAwaited
		switch {
		case len(macs) > 1:
			r.Problem = fmt.Sprintf("several machines answer for the address %s of %s: %s", a, r.Holder, r.MACs)
		case len(macs) == 1 && isUnexpected:
			r.Problem = fmt.Sprintf("another machine answers for the address %s of %s: %s", a, r.Holder, macs[0])
		default:
			continue
		}
		list = append(list, r)
	}
	return list
}

// isFirstIn reports whether no live head with a lower name has an address in a network. One head is enough to ask for all addresses.
func isFirstIn(inv *inventory.Inventory, n *inventory.Network, self string, alive map[string]bool) bool {
	for h := range inv.Heads() {
		_, isOnSegment := h.AddressIn(n.Prefix)
		canAsk := isOnSegment && alive[h.Name] && !h.Witness
		if canAsk && h.Name < self {
			return false
		}
	}
	return true
}
