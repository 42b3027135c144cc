package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/inventory"
)

// maxNetworks limits the networks that are compared with each other. A cluster has the same limit.
const maxNetworks = 1000

// network is a network of the file or of the cluster.
type network struct {
	name          string
	from          value
	exists        bool // in the cluster. The import changes only its reservations and its DNS records
	hasNewRecords bool
	inFile        map[string]string // the fields that the file has; nil if the file does not use the network
	inventory.NetworkSettings
	// The following values of a declared network are not checked yet.
	gateway, search, domain, mtu, dhcpRange value
	nameservers, timeServers                []value
}

// maskBits returns the length of a netmask such as 255.255.0.0, /64 or 16.
func maskBits(text string) (int, bool) {
	if bits, err := strconv.Atoi(strings.TrimPrefix(text, "/")); err == nil {
		return bits, bits > 0 && bits <= 128
	}
	a, _ := netip.ParseAddr(text)
	bits, _ := net.IPMask(a.AsSlice()).Size()
	return bits, bits > 0
}

// networkOf returns the network with the address, or nil.
func (c *converter) networkOf(a netip.Addr) *network {
	for _, n := range c.nets {
		if n.Prefix.Contains(a) {
			return n
		}
	}
	return nil
}

// findNetworks collects the networks of the cluster, the declared networks, and the networks of the addresses with a mask.
func (c *converter) findNetworks() {
	for _, name := range c.Existing.Networks.Names() {
		c.nets = append(c.nets, &network{name: name, exists: true, NetworkSettings: c.Existing.Networks[name].Value})
	}
	known := make([]*network, len(c.networks))
	for i, n := range c.networks {
		known[i] = c.addNetwork(n)
		if known[i] != nil {
			known[i].domain = cmp.Or(known[i].domain, n.search)
		}
	}
	derived := map[netip.Prefix]*network{}
	for _, n := range c.nodes {
		for _, l := range n.links {
			for _, a := range l.addresses {
				if p := netip.PrefixFrom(a.Addr, a.bits).Masked(); a.bits > 0 && derived[p] == nil {
					derived[p] = &network{name: l.network, from: a.from, Prefix: p}
				}
			}
		}
	}
	// Networks cannot overlap, so the larger network comes first.
	for _, p := range slices.SortedFunc(maps.Keys(derived), func(a, b netip.Prefix) int { return cmp.Or(cmp.Compare(a.Bits(), b.Bits()), a.Compare(b)) }) {
		if !slices.ContainsFunc(c.nets, func(n *network) bool { return n.Prefix.Overlaps(p) }) {
			c.addNetwork(derived[p])
		}
	}
	c.nameBootNetworks()
	for _, n := range c.nodes {
		if boot := c.bootNetworkOf(n); boot != nil && !slices.Contains(c.domains, boot.name) {
			c.domains = append(c.domains, boot.name)
		}
	}
	for i, n := range c.networks {
		if known[i] != nil {
			c.setNetwork(n.name, known[i], n)
		}
	}
	// A second import must see the networks in the same order.
	slices.SortFunc(c.nets, func(a, b *network) int { return strings.Compare(a.name, b.name) })
}

// addNetwork adds a network with a free name. It returns the new network, a known network with the same prefix, or nil.
func (c *converter) addNetwork(n *network) *network {
	for _, known := range c.nets {
		if known.Prefix == n.Prefix {
			return known
		}
		if known.Prefix.Overlaps(n.Prefix) {
			c.drop(n.name, n.from, fmt.Sprintf("%s overlaps network '%s' (%s)", n.Prefix, known.name, known.Prefix))
			return nil
		}
	}
	if err := inventory.CheckPrefix(n.name, n.Prefix); err != nil || !n.Prefix.Addr().Next().IsGlobalUnicast() {
		c.drop(n.name, n.from, fmt.Sprintf("%s cannot be a network of nodes", n.Prefix))
		return nil
	}
	if len(c.nets) >= maxNetworks {
		c.fail(n.from.line, "a cluster can have at most %d networks", maxNetworks)
		return nil
	}
	name := nameFrom(n.name)
	if inventory.CheckName("network", name) != nil {
		name = "network"
	}
	if n.Prefix.Addr().Is6() && !strings.HasSuffix(name, "6") {
		name += "6"
	}
	added := &network{from: n.from, Prefix: n.Prefix}
	added.name = freeName(name, func(name string) bool {
		return !slices.ContainsFunc(c.nets, func(known *network) bool { return strings.EqualFold(known.name, name) })
	})
	c.nets = append(c.nets, added)
	return added
}

// setNetwork gives a network the values that an object of the file has for it. The first value of each field counts.
func (c *converter) setNetwork(object string, n, from *network) {
	if n.inFile == nil {
		n.inFile = map[string]string{}
	}
	// wanted follows the name of the field in a command.
	set := func(v value, field, wanted string, isSet, isSame bool, store func()) {
		if v.line == 0 {
			return
		}
		n.inFile[field] = cmp.Or(n.inFile[field], wanted)
		switch {
		case isSame:
			v.use()
		case n.inFile[field] != wanted, isSet && !n.exists: // a gateway can still become a route
			v.giveBack(fmt.Sprintf("network '%s' has a different value from an earlier line", n.name))
		case n.exists:
			c.advise(object, v, fmt.Sprintf("network '%s' exists with a different value", n.name), fmt.Sprintf("luna network set %s %s%s", n.name, field, wanted))
		default:
			v.use()
			store()
		}
	}
	if gateway := c.servers(object, from.gateway); len(gateway) > 0 && !inventory.OnLink(n.Prefix, gateway[0]) {
		report := c.drop
		if slices.Contains(c.domains, n.name) {
			report = c.alert
		}
		report(object, from.gateway, fmt.Sprintf("the gateway is not in network '%s' (%s)", n.name, n.Prefix))
	} else if len(gateway) > 0 {
		set(from.gateway, "gateway", "="+commaList(gateway), n.Gateway != nil, n.Gateway != nil && *n.Gateway == gateway[0], func() { n.Gateway = &gateway[0] })
	}
	const maxResolvers = 3
	if c.settings.DNS {
		c.forwarders = append(c.forwarders, from.nameservers...)
	} else if list := c.servers(object, from.nameservers...); list != nil {
		for _, v := range from.nameservers[min(len(from.nameservers), maxResolvers):] {
			c.drop(object, v, "nodes use only the first three name servers")
		}
		list = list[:min(len(list), maxResolvers)]
		set(from.nameservers[0], "nameservers", "="+commaList(list), n.DNS != nil, slices.Equal(n.DNS, list), func() { n.DNS = list })
	}
	if list := c.timeServers(object, n, from.timeServers); list != nil {
		isMissing := func(a netip.Addr) bool { return !slices.Contains(n.NTP, a) }
		set(from.timeServers[0], "ntp_servers", "+="+commaList(list), n.NTP != nil, !slices.ContainsFunc(list, isMissing), func() { n.NTP = list })
	}
	search := c.searchList(n, from.search.text)
	if n.exists {
		search = c.searchList(n, n.Search+" "+from.search.text)
	}
	isDefault := n.exists && n.Search == "" && n.name == search
	hasSearch := n.Search == search || isDefault
	set(from.search, "search", "="+shellword.Quote(search), n.Search != "", hasSearch, func() { n.Search = search })
	if mtu := c.networkMTU(object, n, from.mtu); mtu > 0 {
		set(from.mtu, "mtu", "="+strconv.Itoa(mtu), n.MTU != nil, n.MTU != nil && *n.MTU == mtu, func() { n.MTU = &mtu })
	}
	var ranges inventory.AddrRanges
	if err := ranges.UnmarshalText([]byte(strings.ReplaceAll(from.dhcpRange.text, ";", ","))); err != nil {
		c.fail(from.dhcpRange.line, "%s: %v", from.dhcpRange.key, err)
	}
	// The other program still answers DHCP, so the heads must not begin.
	wanted := "=" + ranges.String()
	if !n.ServesDHCP() {
		wanted += " dhcp=no"
	}
	set(from.dhcpRange, "dhcp_range", wanted, n.Range != nil, slices.Equal(n.Range, ranges), func() { n.Range, n.DHCP, n.dhcpRange = ranges, new(false), from.dhcpRange })
}

func commaList(addresses []netip.Addr) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(addresses), "[]"), " ", ",")
}

// servers returns the addresses of the values, and drops unknown host names.
func (c *converter) servers(object string, values ...value) (list []netip.Addr) {
	for _, v := range values {
		a, known := c.resolve(v)
		if !known {
			a, _ = netip.ParseAddr(v.text)
		}
		switch {
		case v.text == xcatMaster && !known:
			c.alert(object, v, "the file has no address for "+xcatMaster+", so the nodes do not get it: append the output of lsdef -t site -z")
		case !a.IsValid() || a.Zone() != "":
			c.alert(object, v, fmt.Sprintf("'%.60s' is not an IP address, so the nodes do not get it: write the address, and import the file again", v.text))
		case !a.IsUnspecified() && !slices.Contains(list, a):
			v.use() // the caller stores or drops the list as a whole
			list = append(list, a)
		}
	}
	return list
}

var domainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*[A-Za-z][0-9]*$`)

// timeServers is servers with a command for each name outside of the file, because a network stores only addresses.
func (c *converter) timeServers(object string, n *network, values []value) []netip.Addr {
	var others []value
	for _, v := range values {
		if !domainName.MatchString(v.text) || v.text == oldServer || c.hosts[v.text].IsValid() {
			others = append(others, v)
			continue
		}
		command := fmt.Sprintf("luna network set %s ntp_servers+=$( (getent ahostsv4 %s || echo %[2]s) | sed 's/ .*//;q')", n.name, v.text)
		c.advise(object, v, "a network needs the address of the time server "+v.text, command)
	}
	return c.servers(object, others...)
}

// parseNumber parses a whole number. A missing value gives 0.
func (s *site) parseNumber(v value) int {
	n, err := strconv.Atoi(v.text)
	if v.text != "" && err != nil {
		s.fail(v.line, "%s: '%.60s' is not a whole number", v.key, v.text)
	}
	return n
}

// useNumber is parseNumber for a number that goes into the result.
func (s *site) useNumber(v value) int {
	v.use()
	return s.parseNumber(v)
}

// place returns the network of an address of an object, or nil. An address of a boot interface must have a network.
func (c *converter) place(object string, a address, boots bool) *network {
	n := c.networkOf(a.Addr)
	if n == nil {
		remedy := "add its netmask, or add the network with luna network add"
		if c.program == XCAT {
			remedy = "append the output of `lsdef -t network -z` to the file, or add the network with luna network add"
		}
		if a.bits > 0 {
			remedy = "its netmask gives a network that Luna cannot add, because it is too small or overlaps a different network"
		}
		if boots {
			c.fail(a.from.line, "no network has the address %s of %s: %s", a.Addr, object, remedy)
		}
		c.alert(object, a.from, "no network has the address, so it is left out: "+remedy)
		return nil
	}
	if a.bits > 0 && a.bits != n.Prefix.Bits() {
		c.drop(object, cmp.Or(a.mask, a.from), fmt.Sprintf("the address gets the netmask of network '%s' (%s)", n.name, n.Prefix))
	}
	if other, taken := c.taken[a.Addr]; taken {
		c.fail(a.from.line, "%s has the address %s, which %s has too, from line %d", object, a.Addr, other.text, other.line)
	}
	useAll(a.from, a.mask)
	c.taken[a.Addr] = value{text: object, line: a.from.line}
	c.setNetwork(object, n, &network{gateway: a.gateway, nameservers: a.nameservers, search: a.search})
	return n
}

// listNewGateways lists the gateways that a Warewulf node lacks in the file, but inherits from a network.
func (c *converter) listNewGateways(n *node) {
	for _, l := range n.links {
		for _, a := range l.addresses {
			if net := c.networkOf(a.Addr); c.program == Warewulf && a.gateway.text == "" && net != nil && net.Gateway != nil {
				reason := fmt.Sprintf("the file has none, but network '%s' has %s, which can become the default route", net.name, net.Gateway)
				c.drop(n.name, value{key: "the gateway of " + l.name, line: a.from.line}, reason)
			}
		}
	}
}

// addNetworks adds the new networks and the reservations to the document.
func (c *converter) addNetworks() {
	unused := c.unusedAddresses()
	owners := c.existingOwners()
	for _, n := range c.nets {
		if n.exists {
			c.changeReservations(n, c.toReserve(n, unused, owners))
			if n.hasNewRecords {
				p := c.doc.Networks[n.name]
				extend(c, &p, "include", n.Include, 1)
				c.doc.Networks[n.name] = p
			}
			continue
		}
		leadsOutside := n.Gateway != nil || !n.Prefix.Addr().IsPrivate()
		if leadsOutside && !slices.Contains(c.domains, n.name) {
			n.Zone = new(false) // the name servers of the site know its other machines
		}
		if search := c.searchList(n, n.Search); search != n.name {
			n.Search = search
		}
		for a := range c.taken {
			if n.Range == nil {
				break
			}
			if n.Range.Contains(a) {
				c.drop(n.name, n.dhcpRange, "the range contains addresses of nodes")
				n.Range, n.DHCP = nil, nil
			}
		}
		n.Reserved = c.toReserve(n, unused, owners)
		// The name server gets the last address by default, which a machine of the file may have.
		_, last := inventory.Hosts(n.Prefix)
		for a := last; c.taken[a].line > 0 || slices.Contains(n.Reserved, a) || n.Range.Contains(a) || n.Gateway != nil && a == *n.Gateway; n.NSIP = a {
			a = a.Prev()
		}
		c.doc.Networks[n.name] = inventory.Given(n.NetworkSettings)
		c.lines["networks/"+n.name] = n.from.line
	}
}

// withoutDHCP returns the boot networks on which the heads do not answer DHCP. If the file has machines, only their networks count.
func (c *converter) withoutDHCP() (names []string) {
	withMachines := map[string]bool{}
	for _, m := range c.members {
		if m.mac != "" || m.port.text != "" {
			withMachines[m.needs.Interfaces[inventory.BootIF].Network4] = true
		}
	}
	for _, n := range c.nets {
		boots := withMachines[n.name] || len(withMachines) == 0 && c.bootNetworks[n.name] > 0
		if boots && !n.ServesDHCP() {
			names = append(names, n.name)
		}
	}
	return names
}
