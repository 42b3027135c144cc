package migrate

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/clustervision/luna/plan"
)

// The limits of an MTU that the heads accept.
const (
	minMTU        = 68
	minNetworkMTU = 576
	minMTU6       = 1280
	maxDatagram   = 4092 // InfiniBand
	maxMTU        = 65535
)

// parseMTU returns an MTU within the limits. It drops other values, and returns 0 for them.
func (c *converter) parseMTU(object string, v value, least, most int) int {
	mtu, err := strconv.Atoi(v.use())
	if err == nil && mtu >= least && mtu <= most {
		return mtu
	}
	reason := fmt.Sprintf("only an MTU from %d to %d is possible here, so the default applies in place of '%.20s'", least, most, v.text)
	if most == maxDatagram {
		reason += ". InfiniBand needs the connected mode in the params of the interface for more"
	}
	c.drop(object, v, reason)
	return 0
}

// setMTU sets the MTU of an interface. The type, the addresses, the parent and the bond limit the MTU.
func (c *converter) setMTU(n *node, l *link) {
	least, most := minMTU, maxMTU
	if slices.ContainsFunc(l.addresses, address.Is6) {
		least = minMTU6
	}
	if l.kind() == plan.TypeInfiniBand || slices.ContainsFunc(n.links, func(m *link) bool { return l.isAbove(m.name) && m.kind() == plan.TypeInfiniBand }) {
		most = maxDatagram
	}
	for _, other := range n.links {
		switch mtu, _ := strconv.Atoi(other.mtu.text); {
		case mtu < minMTU:
		case slices.Contains(other.settings.Members, l.name) && other.mtu.text != l.mtu.text:
			c.drop(n.name, l.mtu, "a member gets the MTU of "+other.name)
			return
		case l.settings.Resolve(l.name).Parent == other.name:
			most = min(most, mtu)
		}
	}
	l.settings.MTU = c.parseMTU(n.name, l.mtu, least, most)
}

// networkMTU returns the MTU for a network, or 0.
func (c *converter) networkMTU(object string, net *network, v value) int {
	if v.text == "" {
		return 0
	}
	least, most := minNetworkMTU, maxMTU
	if net.Prefix.Addr().Is6() {
		least = minMTU6
	}
	isInNetwork := func(a address) bool { return net.Prefix.Contains(a.Addr) }
	for _, n := range c.nodes {
		for _, l := range n.links {
			if slices.ContainsFunc(l.addresses, isInNetwork) && l.kind() == plan.TypeInfiniBand {
				most = maxDatagram
			}
		}
	}
	return c.parseMTU(object, v, least, most)
}
