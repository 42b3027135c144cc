package settings

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// ofForeignNameServers returns the boot networks whose nodes ask no server that has the zones of the heads.
func ofForeignNameServers(inv *inventory.Inventory, s scope) []fault {
	c, ok := inv.Cluster()
	hasZones := func(a netip.Addr) bool {
		_, isHead := inv.HeadAt(a)
		return isHead || slices.Contains(c.DNSSecondaries, a)
	}
	return each(s.groups && ok && c.DNS, inv.Networks(), func(n *inventory.Network) []fault {
		if len(n.DNS) == 0 || slices.ContainsFunc(n.DNS, hasZones) || !isBootNetwork(inv, n) {
			return nil
		}
		servers := strings.ReplaceAll(strings.Trim(fmt.Sprint(n.DNS), "[]"), " ", ",")
		return plain(advice, fmt.Sprintf("the nameservers of network '%[1]s' include no head or secondary, so its nodes may not find each other by name. "+
			"Let the heads ask these servers instead: luna cluster set dns_forwarders+=%[2]s && luna network set %[1]s nameservers=", n.Name, servers))
	})
}

func isBootNetwork(inv *inventory.Inventory, n *inventory.Network) bool {
	for g := range inv.Groups() {
		if card, _ := g.Interface(inventory.BootIF); card.MainNetwork() == n.ID {
			return true
		}
	}
	return false
}
