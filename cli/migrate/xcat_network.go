package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// links reads the boot interface and the attributes nic*.
func (x *xcat) links(n *node, o *stanza) {
	const byMAC = "the node boots from the card with its MAC address, which Luna calls BOOTIF"
	nic := cmp.Or(o.take("installnic").ifUnused(byMAC), o.take("primarynic").ifUnused(byMAC))
	if nic.text == "mac" {
		nic.use()
	}
	first, others := x.cardsOf(o, nic)
	n.mac = x.parseMAC(first)
	for _, other := range others {
		x.addCard(n, other)
	}
	links := x.nics(o)
	ip := o.take("ip")
	bootIP := x.parseAddr(ip)
	withIP := slices.IndexFunc(links, func(l *link) bool {
		return slices.ContainsFunc(l.addresses, func(a address) bool { return a.Addr == bootIP })
	})
	at := indexOf(links, nic.text)
	if at >= 0 {
		nic.use()
	} else {
		at = withIP
	}
	if at < 0 {
		at = len(links)
		links = append(links, &link{name: cmp.Or(nic.text, inventory.BootIF)})
	}
	boot := x.cardBelow(n, links, links[at])
	setBootLink(links, boot)
	if withIP >= 0 {
		ip.use()
	} else if bootIP.IsValid() {
		boot.addresses = slices.DeleteFunc(boot.addresses, func(a address) bool {
			a.from.ifUnused("the boot interface has the address in ip")
			return a.Is4() == bootIP.Is4()
		})
		boot.addresses = slices.Insert(boot.addresses, 0, address{Addr: bootIP, from: ip})
	}
	n.links = append(n.links, links...)
}

func indexOf(links []*link, name string) int {
	return slices.IndexFunc(links, func(l *link) bool { return l.name == name })
}

// cardBelow returns the interface that becomes BOOTIF, if the boot address is on l.
func (x *xcat) cardBelow(n *node, links []*link, l *link) *link {
	card := value{key: "the boot card", line: cmp.Or(l.line, n.line)}
	for depth := 0; len(l.settings.Members) > 0 && depth < len(links); depth++ {
		first := l.settings.Members[0]
		if len(l.settings.Members) > 1 {
			x.alert(n.name, card, "the file does not say which member of "+l.name+" has the MAC address. Luna assumes "+first+": installnic selects a different member")
		}
		l = links[indexOf(links, first)]
	}
	if l.canHaveMembers() || l.kind() == plan.TypeVLAN {
		x.drop(n.name, card, "the "+l.kind()+" "+l.name+" has no members, so its address goes to the plain card with the MAC address")
		l.settings = inventory.InterfaceSettings{}
	}
	return l
}

// splitNICs replaces the form of the tables, nicips=eth0!ADDRESS,ib0!ADDRESS, with an attribute for each interface.
func splitNICs(o *stanza) {
	for _, attribute := range []string{"nicips", "nictypes", "nicdevices", "nicnetworks", "nicextraparams"} {
		for _, v := range o.take(attribute).words(",") {
			name, text, ok := strings.Cut(v.text, "!")
			if key := attribute + "." + name; ok && o.attributes[key].text == "" {
				v.use()
				o.attributes[key] = value{text: text, key: key, line: v.line}
			}
		}
	}
}

// nics returns the interfaces of a node, including the members without attributes.
func (x *xcat) nics(o *stanza) (links []*link) {
	names := map[string]bool{}
	for key := range o.attributes {
		if attribute, name, ok := strings.Cut(key, "."); ok && name != "bmc" && slices.Contains([]string{"nicips", "nictypes", "nicdevices"}, attribute) {
			names[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if l := x.nic(o, name); l != nil {
			links = append(links, l)
		}
	}
	for _, l := range links {
		for _, name := range l.settings.Members {
			if indexOf(links, name) < 0 {
				links = append(links, &link{name: name})
			}
		}
	}
	for _, l := range links {
		l.settings.Options = defaultOptions(l, links)
		x.extraParams(o, l)
	}
	return links
}

// defaultOptions returns the options that the script confignetwork gives to a bond or a bridge.
func defaultOptions(l *link, links []*link) string {
	switch {
	case l.kind() == plan.TypeBridge:
		return "stp=yes"
	case l.kind() != plan.TypeBond:
		return ""
	case slices.ContainsFunc(links, func(m *link) bool { return l.isAbove(m.name) && m.kind() == plan.TypeInfiniBand }):
		return "mode=active-backup miimon=100 fail_over_mac=active"
	}
	return "mode=802.3ad miimon=100"
}

// nic reads an interface. The result is nil for an alias such as eth0:1, and for a type that Luna does not have.
func (x *xcat) nic(o *stanza, name string) *link {
	kind := o.take("nictypes." + name)
	ips := o.take("nicips." + name)
	devices := o.take("nicdevices." + name)
	l := &link{name: name, line: cmp.Or(kind.line, ips.line)}
	if strings.Contains(name, ":") {
		x.drop(o.name, ips, noSecondAddress)
		return nil
	}
	if !l.setType(kind.text) {
		for _, v := range []value{kind, ips, devices} {
			x.drop(o.name, v, "Luna has no such type of interfaces, so the node does not get the interface")
		}
		return nil
	}
	kind.use()
	for _, v := range ips.words("|") {
		if _, err := netip.ParseAddr(v.text); err != nil && len(l.addresses) > 0 {
			x.drop(o.name, v.named("further addresses in "+v.key), "the alias is not an IP address, so the node does not get it")
			continue
		}
		a := address{Addr: x.parseAddr(v), from: v}
		if slices.ContainsFunc(l.addresses, func(has address) bool { return has.Is4() == a.Is4() }) {
			x.drop(o.name, v.named("further addresses in "+v.key), "an interface has one IPv4 and one IPv6 address")
		} else {
			l.addresses = append(l.addresses, a)
		}
	}
	x.nicNetworks(o, name, l)
	for i, lower := range devices.words("|") {
		switch {
		case l.canHaveMembers():
			l.settings.Members = append(l.settings.Members, lower.use())
		case l.isAbove(lower.text):
			lower.use()
		case i == 0:
			l.settings.Parent = lower.use()
		}
	}
	if l.kind() == plan.TypeVLAN && l.settings.Resolve(name).VLAN == 0 { // a name such as bond0vlan7
		l.settings.VLAN, _ = strconv.Atoi(name[len(strings.TrimRight(name, "0123456789")):]) // the head refuses a VLAN without an ID
	}
	return l
}

// nicNetworks uses the names of the networks that have an address of the interface.
func (x *xcat) nicNetworks(o *stanza, name string, l *link) {
	for _, v := range o.take("nicnetworks." + name).ifUnused("the interface gets only the networks that contain its addresses").words("|") {
		if slices.ContainsFunc(l.addresses, func(a address) bool { return x.prefixes[v.text].Contains(a.Addr) }) {
			v.use()
		}
	}
}

// extraParams reads the MTU and the options of a bond. The parameters after a '|' belong to further addresses.
func (x *xcat) extraParams(o *stanza, l *link) {
	reason := xcatReasons["nicextraparams"]
	byAddress := o.take("nicextraparams." + l.name).ifUnused(reason).words("|")
	if len(byAddress) == 0 {
		return
	}
	var options []string
	for _, v := range byAddress[0].words(" ;") {
		param := strings.Trim(strings.TrimPrefix(v.text, "BONDING_OPTS="), `"'`)
		switch key, text, _ := strings.Cut(param, "="); {
		case strings.EqualFold(key, "MTU"):
			l.mtu = v.withText(text)
		case key == "GATEWAY" && len(l.addresses) > 0:
			l.addresses[0].gateway = v.withText(text)
		case l.kind() == plan.TypeBond && slices.Contains(inventory.LinkOptions[plan.TypeBond], key):
			v.use()
			options = append(options, param)
		default:
			x.drop(o.name, v.named(v.key+" "+key), reason)
		}
	}
	// Options without a mode add to the defaults.
	hasKey := func(key string) bool { return strings.Contains(" "+strings.Join(options, " "), " "+key+"=") }
	defaults := slices.DeleteFunc(strings.Fields(l.settings.Options), func(option string) bool {
		key, _, _ := strings.Cut(option, "=")
		return hasKey("mode") || hasKey(key)
	})
	l.settings.Options = strings.Join(append(defaults, options...), " ")
}

// routes gives each route of a node to the interface that reaches its gateway.
func (x *xcat) routes(n *node, o *stanza) {
	for _, name := range o.take("routenames").words(", ") {
		route := cmp.Or(x.objects["route"][name.text], &stanza{}).attributes
		gateway, _ := netip.ParseAddr(route["gateway"].text)
		base, _ := netip.ParseAddr(strings.Replace(route["net"].text, "default", "0.0.0.0", 1))
		bits, hasMask := maskBits(route["mask"].text)
		hasLength := bits <= 32 && (hasMask || base.IsUnspecified())
		isComplete := gateway.Is4() && base.Is4() && hasLength
		at := slices.IndexFunc(n.links, func(l *link) bool { return l.name != inventory.BMC && x.shareNetwork(l, gateway) })
		if !isComplete || at < 0 {
			x.alert(n.name, name, fmt.Sprintf("the node lacks the route '%.60s', which needs an IPv4 gateway in one of its networks: append the output of lsdef -t route -z", name.text))
			continue
		}
		name.use()
		n.links[at].settings.Routes = append(n.links[at].settings.Routes, fmt.Sprint(netip.PrefixFrom(base, bits).Masked(), "=", gateway))
	}
}

// shareNetwork reports whether a declared network has the address and one of the interface.
func (x *xcat) shareNetwork(l *link, other netip.Addr) bool {
	return slices.ContainsFunc(x.networks, func(n *network) bool {
		return n.Prefix.Contains(other) && slices.ContainsFunc(l.addresses, func(a address) bool { return n.Prefix.Contains(a.Addr) })
	})
}
