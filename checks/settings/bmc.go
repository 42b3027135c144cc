package settings

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// ofBMCAddresses finds BMCs that get their address neither from the installer nor by DHCP.
func ofBMCAddresses(inv *inventory.Inventory, g *inventory.Group) []fault {
	i, _ := g.Interface(inventory.BMC)
	n, hasNetwork := inv.NetworkByID(i.MainNetwork())
	hasOnlyIPv6 := hasNetwork && n.Prefix.Addr().Is6()
	if g.BMCSetup == 0 || !hasOnlyIPv6 || n.ServesDHCP() {
		return nil
	}
	return plain(advice, fmt.Sprintf("the installer sets the login of the BMCs of group '%s', but cannot set their IPv6 addresses: set the addresses in the BMCs, "+
		"or let the BMCs use DHCPv6, give the nodes their bmc_mac, and run `luna network set %s dhcp=yes`", g.Name, n.Name))
}
