package method

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

// DistrustsShim returns the hardware of a node if its firmware had no certificate for a shim at the last report.
// The result is nil if one side is unknown, or if the report may be from another machine.
func DistrustsShim(inv *inventory.Inventory, n *inventory.Node, s inventory.SignedBoot) *inventory.HardwareRecord {
	h, ok := state.Hardware(inv, n)
	if !ok || len(h.UEFICAs) == 0 || len(s.ShimChains) == 0 {
		return nil
	}
	if slices.ContainsFunc(s.ShimChains, func(name string) bool { return slices.Contains(h.UEFICAs, name) }) {
		return nil
	}
	return h
}

// CAList returns the names of certificates for a message.
func CAList(names []string) string { return "'" + strings.Join(names, "', '") + "'" }

// ShimWarnings returns the warnings about the CAs of a new version. before has the issuers of the shim that nodes boot now.
func ShimWarnings(inv *inventory.Inventory, o *inventory.OSImage, s inventory.SignedBoot, before []string) (all []string) {
	if len(s.ShimChains) == 0 {
		return nil
	}
	issuers := CAList(s.ShimIssuers)
	lost := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return slices.Contains(s.ShimChains, name) })
	if len(lost) > 0 {
		all = append(all, fmt.Sprintf("the shim of osimage '%[1]s' is no longer signed under %[2]s, so nodes with Secure Boot need %[3]s in their firmware: "+
			"check the nodes with 'mokutil --db' before they boot this version", o.Name, CAList(lost), issuers))
	}
	if nodes := refusingNodes(inv, o.ID, s); len(nodes) > 0 {
		all = append(all, fmt.Sprintf("Secure Boot on %s will refuse the shim of osimage '%s', because the firmware lacked %s at the last installation: "+
			"add the CA to the db of the firmware, or build with a shim that the firmware trusts", hostlist.Compress(nodes), o.Name, issuers))
	}
	return all
}

// refusingNodes returns the nodes of an osimage that have Secure Boot on, and no certificate for a shim.
func refusingNodes(inv *inventory.Inventory, image inventory.ID, s inventory.SignedBoot) (names []string) {
	for g := range inv.Groups() {
		if g.OSImage != image {
			continue
		}
		for n := range inv.NodesOf(g.ID) {
			if h := DistrustsShim(inv, n, s); h != nil && h.SecureBoot {
				names = append(names, n.Name)
			}
		}
	}
	return names
}
