package boot

import (
	"net/netip"

	"github.com/clustervision/luna/inventory"
)

// AllServers is the multicast group of the DHCPv6 servers and relays on a segment (RFC 8415 §7.1). It also replaces the broadcast
// address in the request for the first script.
var AllServers = netip.MustParseAddr("ff02::1:2")

// PrefersIPv4 reports whether the machine is a node that the heads can boot over IPv4. DHCPv6 on its segment then changes nothing for iPXE.
func PrefersIPv4(inv *inventory.Inventory, mac inventory.MAC) bool {
	n, ok := inv.NodeByMAC(mac)
	return ok && servedIPv4(inv, n).IsValid()
}

// servedIPv4 returns an IPv4 network with DHCP from which the node can boot, or zero.
func servedIPv4(inv *inventory.Inventory, n *inventory.Node) netip.Prefix {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return netip.Prefix{}
	}
	card, _ := g.Interface(inventory.BootIF)
	bmc, _ := g.Interface(inventory.BMC)
	for network := range inv.Networks() {
		usesAny := card.MainNetwork() == 0 && network.Prefix.Addr().Is4() && !bmc.IsIn(network.ID)
		if network.ServesDHCP() && (network.ID == card.Network4 || usesAny) {
			return network.Prefix
		}
	}
	return netip.Prefix{}
}

// leaseNetwork returns the network in which the installer of a node without a fixed address asks DHCP.
func (s Site) leaseNetwork(n *inventory.Node) (netip.Prefix, error) {
	if !s.At.Addr().Is6() || n.MAC == "" {
		return s.networkOf(n), nil
	}
	if network := servedIPv4(s.Inventory, n); network.IsValid() {
		return network, nil
	}
	return netip.Prefix{}, inventory.Errorf(inventory.KindRefused, "node", n.Name,
		"node '%s' has no address on its boot interface, and the installer has no DHCPv6 client: luna group set GROUP BOOTIF=NETWORK", n.Name)
}

// Configure returns the command of iPXE that asks for an address again. Without IPv4, the command dhcp would wait for 15 seconds.
func (s script) Configure() string {
	if s.overIPv6 {
		return "ifconf -c ipv6"
	}
	return "dhcp"
}
