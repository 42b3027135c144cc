package migrate

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// stateDefaultRoute states the default route of a family if the networks would give the node another one. A node can have
// several gateways in the file, between which chance decides. Luna takes the one that most probably leads outside.
func (c *converter) stateDefaultRoute(m *member, everywhere netip.Prefix) {
	var chosen *link
	var from address
	var best []int
	for _, l := range m.links {
		if slices.ContainsFunc(l.settings.Routes, func(route string) bool { return strings.HasPrefix(route, everywhere.String()) }) {
			return
		}
		for _, a := range l.addresses {
			gateway, _ := netip.ParseAddr(a.gateway.text)
			n := c.networkOf(a.Addr)
			isUsable := n != nil && everywhere.Contains(a.Addr) && inventory.OnLink(n.Prefix, gateway)
			isOwn := a.gateway.line >= m.ownFrom && a.gateway.line <= m.ownTo
			signs := []int{oneIf(!a.IsPrivate()), oneIf(l.isPrimary), oneIf(isOwn), oneIf(l.name == inventory.BootIF)}
			if isUsable && l.name != inventory.BMC && slices.Compare(signs, best) > 0 {
				chosen, from, best = l, a, signs
			}
		}
	}
	if chosen == nil {
		return
	}
	if chosen.name == inventory.BootIF && strings.EqualFold("="+from.gateway.text, c.networkOf(from.Addr).inFile["gateway"]) {
		return
	}
	spec := m.needs.Interfaces[chosen.name]
	spec.Routes = append(slices.Clone(spec.Routes), everywhere.String()+"="+from.gateway.use())
	m.needs.Interfaces[chosen.name] = spec
}
