package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

// Limits of the MTU in bytes.
const (
	minMTU      = 68   // RFC 791
	minMTU6     = 1280 // RFC 8200 §5. Below this value, Linux switches IPv6 off on the interface
	maxDatagram = 4092 // IP over InfiniBand in datagram mode: the largest packet of the fabric without the header
)

func ofNetworks(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.Networks(), ofNetwork)
}

func ofNetwork(n *inventory.Network) (all []fault) {
	add := func(key, format string, args ...any) {
		all = append(all, fault{"network", n.Name, "network '" + n.Name + "': " + fmt.Sprintf(format, args...), fmt.Sprint(n.ID, key), refuseNew, nil})
	}
	if n.Prefix.Addr().Is6() && n.MTU != nil && *n.MTU < minMTU6 {
		add(fmt.Sprint(" mtu ", *n.MTU), "IPv6 needs an MTU of at least %d, not %d", minMTU6, *n.MTU)
	}
	first, last := inventory.Hosts(n.Prefix)
	for _, a := range slices.Concat(n.NTP, n.Relays) {
		if n.Prefix.Contains(a) && !(inventory.AddrRange{Start: first, End: last}).Contains(a) {
			add(" server "+a.String(), "no machine can have the address %s: use the address of the time server or the relay", a)
		}
	}
	for domain := range strings.FieldsSeq(n.Search) {
		if strings.Contains(domain, "..") {
			add(" search "+domain, "the search domain '%s' has an empty label: remove a dot", domain)
		}
	}
	for _, a := range n.Relays {
		if a.Is4() != n.Prefix.Addr().Is4() {
			add(" relay "+a.String(), "the relay %s cannot serve %s: use its address of the same family", a, n.Prefix)
		}
	}
	if n.Prefix.Addr().Is6() && n.ServesDHCP() && isLarger(n.Range, maxPool6) {
		add(" range "+n.Range.String(), "the DHCP range %s has more than %d addresses, and the heads would store a lease for each invented MAC address: "+
			"shorten the range, which only unknown machines need", n.Range, maxPool6)
	}
	return all
}

// maxPool6 limits the DHCP range of an IPv6 network. A flood of requests causes commits until the range is full.
const maxPool6 = 4096

// isLarger reports whether the ranges have more addresses than the limit.
func isLarger(ranges inventory.AddrRanges, limit int) bool {
	count := 0
	for _, r := range ranges {
		for a := r.Start; r.Contains(a) && count <= limit; a = a.Next() {
			count++
		}
	}
	return count > limit
}

// link is an interface of a group with its place among the other interfaces.
type link struct {
	inventory.Interface // with resolved settings
	networks            []*inventory.Network
	master              *link
}

// top returns the bond or bridge that has the addresses and the MTU of the interface, or the interface itself. The state
// machine refuses circles.
func (l *link) top() *link {
	for l.master != nil {
		l = l.master
	}
	return l
}

// ownMTU returns the MTU of the interface or of its networks, or 0.
func (l *link) ownMTU() (mtu int) {
	for _, n := range l.networks {
		if n.MTU != nil && (mtu == 0 || *n.MTU < mtu) {
			mtu = *n.MTU
		}
	}
	return cmp.Or(l.MTU, mtu)
}

// group collects the faults of the interfaces of a group.
type group struct {
	*inventory.Group
	links  []*link
	faults []fault
	// What the command does to the group.
	isGiven, hasNewParams bool
}

func newGroup(inv *inventory.Inventory, of *inventory.Group) *group {
	g := &group{Group: of}
	for _, i := range g.Interfaces {
		l := &link{Interface: i}
		l.InterfaceSettings = i.Resolve(i.Name)
		for _, id := range []inventory.ID{i.Network4, i.Network6} {
			if n, ok := inv.NetworkByID(id); ok {
				l.networks = append(l.networks, n)
			}
		}
		g.links = append(g.links, l)
	}
	for _, l := range g.links {
		for _, name := range l.Members {
			if member := g.link(name); member != nil {
				member.master = l
			}
		}
	}
	return g
}

func (g *group) link(name string) *link {
	if at := slices.IndexFunc(g.links, func(l *link) bool { return l.Name == name }); at >= 0 {
		return g.links[at]
	}
	return nil
}

// add adds a fault. key identifies the fault within the interface.
func (g *group) add(l *link, s severity, key, format string, args ...any) {
	text := fmt.Sprintf("interface '%s' of group '%s': ", l.Name, g.Name) + fmt.Sprintf(format, args...)
	g.faults = append(g.faults, fault{"group", g.Name, text, fmt.Sprint(g.ID, l.ID, " ", key), s, nil})
}

// joined returns the top bond or bridge of an interface, and then all members.
func (g *group) joined(l *link) []*link {
	top := l.top()
	return append([]*link{top}, slices.DeleteFunc(slices.Clone(g.links), func(o *link) bool { return o == top || o.top() != top })...)
}

// mtu returns the MTU that the installer gives to the interface, or 0 for the default.
func (g *group) mtu(l *link) (mtu int) {
	for _, o := range g.joined(l) {
		mtu = cmp.Or(mtu, o.ownMTU())
	}
	return mtu
}

func ofGroupInterfaces(inv *inventory.Inventory, s scope) []fault {
	return each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return ofInterfaces(inv, s, g) })
}

func ofInterfaces(inv *inventory.Inventory, s scope, of *inventory.Group) []fault {
	g := newGroup(inv, of)
	was, existed := s.before.Group(of.Name)
	g.isGiven = s.given("group", of.Name) != nil
	g.hasNewParams = !existed || !slices.EqualFunc(was.Interfaces, of.Interfaces, func(a, b inventory.Interface) bool { return a.Params == b.Params })
	for _, l := range g.links {
		if l.Name == inventory.BMC {
			if l.MTU != 0 || len(l.Routes) > 0 {
				g.add(l, refuseNew, "bmc", "Luna cannot set an MTU or routes in a BMC: remove the setting")
			}
			continue
		}
		if l.Parent != "" && inventory.CheckName("interface", l.Parent) != nil {
			g.add(l, refuseNew, "parent "+l.Parent, "%v", inventory.CheckName("interface", l.Parent))
		}
		_, wrong := netconf.ParseOptions(l.Options)
		for _, why := range wrong {
			g.add(l, refuseNew, why, "%s", why)
		}
		g.checkMTU(l)
		g.checkRoutes(l)
		g.checkTag(l)
	}
	g.checkDestinations()
	if v, err := inv.TargetVersion(of, nil); err == nil {
		g.checkParams(v.NetworkManagers)
	}
	return g.faults
}

// checkTag finds a VLAN with the network from which the nodes boot. Without a network for BOOTIF, that is any network with DHCP.
func (g *group) checkTag(l *link) {
	if l.Type != plan.TypeVLAN {
		return
	}
	card, _ := g.Interface(inventory.BootIF)
	for _, n := range l.networks {
		isOnlyWay := card.MainNetwork() == 0 && n.ServesDHCP() && !g.hasUntaggedDHCP()
		if n.ID == card.MainNetwork() || isOnlyWay {
			g.add(l, advice, "tag", "the nodes boot from network '%s', and Luna cannot boot in a tagged VLAN: "+
				"make this network the native (untagged) VLAN of their switch ports, and give it only to BOOTIF", n.Name)
		}
	}
}

func (g *group) hasUntaggedDHCP() bool {
	return slices.ContainsFunc(g.links, func(l *link) bool {
		isUntagged := l.Type != plan.TypeVLAN && l.Name != inventory.BMC
		return isUntagged && slices.ContainsFunc(l.networks, (*inventory.Network).ServesDHCP)
	})
}

func (g *group) checkMTU(l *link) {
	mtu := g.mtu(l)
	add := func(key, format string, args ...any) {
		g.add(l, refuseNew, fmt.Sprint("mtu ", mtu, key), format, args...)
	}
	hasIPv6 := slices.ContainsFunc(l.networks, func(n *inventory.Network) bool { return n.Prefix.Addr().Is6() && (n.MTU == nil || *n.MTU >= minMTU6) })
	switch {
	case mtu == 0:
		return
	case l.MTU != 0 && l.MTU != mtu:
		add(fmt.Sprint(" member ", l.MTU), "a member has the MTU of '%s', which is %d and not %d: set only %[1]s.mtu", l.top().Name, mtu, l.MTU)
	case mtu < minMTU && l.MTU != 0:
		add("", "the MTU must be at least %d, not %d", minMTU, mtu)
	case mtu < minMTU6 && hasIPv6:
		add(" IPv6", "IPv6 needs an MTU of at least %d, not %d", minMTU6, mtu)
	case l.Type == plan.TypeInfiniBand && mtu > maxDatagram && !strings.Contains(strings.ToLower(l.Params), "connected"):
		add(" datagram", "InfiniBand in datagram mode has an MTU of at most %d, not %d: lower the MTU, or select the connected mode in the params", maxDatagram, mtu)
	}
	// The installer raises the MTU of a parent without a setting.
	if parent := g.link(l.Parent); parent != nil && g.mtu(parent) != 0 && g.mtu(parent) < mtu {
		add(fmt.Sprint(" parent ", g.mtu(parent)), "the MTU %d is larger than the MTU %d of the parent: set %s.mtu=%[1]d, or lower the MTU", mtu, g.mtu(parent), parent.top().Name)
	}
}

func (g *group) checkRoutes(l *link) {
	var prefixes []netip.Prefix
	unknown := false // the addresses come from DHCP or from params
	for _, o := range g.joined(l) {
		unknown = unknown || o.Name == inventory.BootIF || o.Params != ""
		for _, n := range o.networks {
			prefixes = append(prefixes, n.Prefix)
		}
	}
	for _, route := range l.Routes {
		_, router := netconf.ParseRoute(route)
		reaches := func(p netip.Prefix) bool {
			first, last := inventory.Hosts(p)
			return inventory.OnLink(p, router) && (router.Is6() || inventory.AddrRange{Start: first, End: last}.Contains(router))
		}
		if !slices.ContainsFunc(prefixes, reaches) && (!unknown || prefixes != nil) {
			g.add(l, refuseIf(g.isGiven), "route "+route, "the router of the route %s is in no network of the interface: use a router in its network, or remove the route", route)
		}
	}
}

// checkDestinations finds the routes that nodes do not get, because an earlier route has the same destination.
func (g *group) checkDestinations() {
	first := map[netip.Prefix]string{}
	for _, l := range g.links {
		for _, route := range l.Routes {
			to, _ := netconf.ParseRoute(route)
			removal := l.Name + ".routes-=" + route
			if first[to] == "" {
				first[to] = removal
				continue
			}
			g.add(l, warning, "second route "+route, "nodes do not get the route %s, because they use only the first route to %s. "+
				"Remove it with `luna group set %s %s`, or the first one with `luna group set %[3]s %[5]s`", route, to, g.Name, removal, first[to])
		}
	}
}

// ofRouters finds the nodes that have the address of a router in their own routes. A new node can get it, so the rule reads all groups.
func ofRouters(inv *inventory.Inventory, _ scope) (all []fault) {
	for g := range inv.Groups() {
		for _, i := range g.Interfaces {
			for _, route := range i.Routes {
				_, router := netconf.ParseRoute(route)
				owner, isOwned := inv.Owner(router)
				if !isOwned {
					continue
				}
				n, isNode := inv.NodeByID(owner.ID)
				if !isNode || n.Group != g.ID {
					continue
				}
				text := fmt.Sprintf("node '%s' has the address of the router in its route %s. Unless the node is this router, "+
					"give it another address, and make %s the gateway of the network or add it to the reservedips", n.Name, route, router)
				all = append(all, fault{"group", g.Name, text, fmt.Sprint(n.ID, " router ", router), advice, nil})
			}
		}
	}
	return all
}

// checkParams adds the entries that none of the network managers can use.
func (g *group) checkParams(managers []string) {
	hasPartition := slices.ContainsFunc(g.links, func(l *link) bool { return l.Type == plan.TypeInfiniBand && l.Parent != "" })
	for _, l := range g.links {
		refusals := map[int]int{}
		for _, m := range managers {
			for _, e := range netconf.ParseParams(netconf.Format(m, hasPartition), textfile.Plain(l.Params)) {
				if e.Fault == "" || l.Name == inventory.BMC {
					continue
				}
				// Params can contain secrets, so the message does not quote them.
				refusals[e.Line]++
				if refusals[e.Line] == len(managers) {
					g.add(l, refuseIf(g.hasNewParams), e.Describe(), "line %d of the params %s, so nodes cannot use it. Change the line, or build the osimage if its network manager has changed", e.Line, e.Fault)
				}
			}
		}
	}
}
