package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// ofMACs returns the MAC addresses that belong both to a node and to a BMC or an otherdev. DHCP would give the address of
// the node to both. The state machine refuses all other duplicates.
func ofMACs(inv *inventory.Inventory, s scope) (all []fault) {
	seen := map[inventory.MAC]bool{}
	check := func(mac *inventory.MAC) {
		if mac == nil || *mac == "" || seen[*mac] {
			return
		}
		n, ok := inv.NodeByMAC(*mac)
		if !ok {
			return
		}
		for device := range inv.DevicesByMAC(*mac, 0) {
			seen[*mac] = true
			text := fmt.Sprintf("node '%s' and %s have the same MAC address %s, so DHCP cannot tell them apart: correct one of the two", n.Name, device, *mac)
			all = append(all, fault{"node", n.Name, text, "mac " + string(*mac), refuseNew, nil})
		}
	}
	for n := range s.nodes {
		for _, mac := range n.MACs() {
			check(&mac)
		}
		check(n.BMCMAC)
	}
	if s.zones {
		for o := range inv.OtherDevs() {
			check(o.MAC)
		}
	}
	return all
}

// ofPort returns a frontend_port without a head on the port.
func ofPort(inv *inventory.Inventory, s scope) []fault {
	c, ok := inv.Cluster()
	if !ok || !s.groups {
		return nil
	}
	var ports []string
	for h := range inv.Heads() {
		if h.HTTPPort == c.FrontendPort {
			return nil
		}
		if p := fmt.Sprint(h.HTTPPort); !slices.Contains(ports, p) {
			ports = append(ports, p)
		}
	}
	return plain(advice, fmt.Sprintf("frontend_port %d has no effect: the heads serve nodes on port %s. To change the port, set http-port in agent.yaml on each head", c.FrontendPort, strings.Join(ports, ", ")))
}
