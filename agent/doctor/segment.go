package doctor

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// testedNetworks returns the networks on which boots or heads depend. An IPv6 network that only installed nodes use is left out,
// because the firewall of the heads need not admit it.
func testedNetworks(inv *inventory.Inventory) (list []*inventory.Network) {
	heads := slices.Collect(inv.Heads())
	for n := range inv.Networks() {
		connectsHeads := slices.ContainsFunc(heads, func(h *inventory.Head) bool { return n.Prefix.Contains(h.Address) })
		if n.Prefix.Addr().Is4() || n.ServesDHCP() || connectsHeads {
			list = append(list, n)
		}
	}
	return list
}

// segmentsOf returns the tested networks of each device of the local head, by the index of the device.
func segmentsOf(inv *inventory.Inventory, addressIn func(netip.Prefix) (netip.Addr, bool), devices map[netip.Addr]net.Interface) map[int][]*inventory.Network {
	segments := map[int][]*inventory.Network{}
	for _, n := range testedNetworks(inv) {
		addr, _ := addressIn(n.Prefix)
		if device, ok := devices[addr]; ok {
			segments[device.Index] = append(segments[device.Index], n)
		}
	}
	return segments
}

// nodeMTU returns the MTU that a device needs for a network, or 0 if any MTU is right. segment has all networks of the
// device. The network with the largest MTU decides.
func nodeMTU(n *inventory.Network, segment []*inventory.Network) int {
	if n.MTU == nil || slices.ContainsFunc(segment, func(other *inventory.Network) bool { return other.MTU != nil && *other.MTU > *n.MTU }) {
		return 0
	}
	return *n.MTU
}

// segmentProblem returns the reason why machines of a network get an address of a different network on the segment, or "".
func segmentProblem(inv *inventory.Inventory, n *inventory.Network, segment []*inventory.Network) string {
	at := slices.IndexFunc(segment, func(other *inventory.Network) bool {
		isSameFamily := other.Prefix.Addr().Is4() == n.Prefix.Addr().Is4()
		return isSameFamily && other.ServesDHCP() && !other.Range.IsZero()
	})
	if n.ServesDHCP() || at < 0 {
		return ""
	}
	if machine := machineIn(inv, n); machine != "" {
		return fmt.Sprintf("%s gets an address from the range of network %s", machine, segment[at].Name)
	}
	return ""
}

// machineIn returns a machine that would get its own address in the network by DHCP, or "".
func machineIn(inv *inventory.Inventory, network *inventory.Network) string {
	for g := range inv.Groups() {
		boot, _ := g.Interface(inventory.BootIF)
		bmc, _ := g.Interface(inventory.BMC)
		if boot.MainNetwork() != network.ID && bmc.MainNetwork() != network.ID {
			continue
		}
		for n := range inv.NodesOf(g.ID) {
			switch {
			case boot.MainNetwork() == network.ID && n.MAC != "":
				return "node " + n.Name
			case bmc.MainNetwork() == network.ID && n.BMCMAC != nil:
				return "the BMC of node " + n.Name
			}
		}
	}
	for o := range inv.OtherDevs() {
		if o.MAC != nil && o.Connected[network.ID].IsValid() {
			return "otherdev " + o.Name
		}
	}
	return ""
}
