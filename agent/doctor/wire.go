package doctor

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// wiresOf returns the IPv4 networks of each device of the local head, by the index of the device.
func wiresOf(inv *inventory.Inventory, addressIn func(netip.Prefix) (netip.Addr, bool), devices map[netip.Addr]net.Interface) map[int][]*inventory.Network {
	wires := map[int][]*inventory.Network{}
	for n := range inv.Networks() {
		addr, _ := addressIn(n.Prefix)
		if device, ok := devices[addr]; ok && addr.Is4() {
			wires[device.Index] = append(wires[device.Index], n)
		}
	}
	return wires
}

// nodeMTU returns the MTU that a device needs for a network, or 0 if any MTU is right. wire has all networks of the
// device. The network with the largest MTU decides.
func nodeMTU(n *inventory.Network, wire []*inventory.Network) int {
	if n.MTU == nil || slices.ContainsFunc(wire, func(other *inventory.Network) bool { return other.MTU != nil && *other.MTU > *n.MTU }) {
		return 0
	}
	return *n.MTU
}

// wireProblem returns the reason why machines of a network get an address of a different network on the wire, or "".
func wireProblem(inv *inventory.Inventory, n *inventory.Network, wire []*inventory.Network) string {
	at := slices.IndexFunc(wire, func(other *inventory.Network) bool { return other.ServesDHCP() && !other.Range.IsZero() })
	if n.ServesDHCP() || at < 0 {
		return ""
	}
	if machine := machineIn(inv, n); machine != "" {
		return fmt.Sprintf("%s gets an address from the range of network %s", machine, wire[at].Name)
	}
	return ""
}

// machineIn returns a machine that would get its own address in the network by DHCP, or "".
func machineIn(inv *inventory.Inventory, network *inventory.Network) string {
	for g := range inv.Groups() {
		boot, _ := g.Interface(inventory.BootIF)
		bmc, _ := g.Interface(inventory.BMC)
		if boot.Network4 != network.ID && bmc.Network4 != network.ID {
			continue
		}
		for n := range inv.NodesOf(g.ID) {
			switch {
			case boot.Network4 == network.ID && n.MAC != "":
				return "node " + n.Name
			case bmc.Network4 == network.ID && n.BMCMAC != nil:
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
