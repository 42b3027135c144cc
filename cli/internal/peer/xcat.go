package peer

import (
	"cmp"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// xcat reads the output of lsdef -z.
type xcat struct {
	*site
	objects map[string]map[string]*stanza // by type and name
	members map[string][]value            // the groups that list a node as a member, by node
	options map[string]value              // addkcmdline, by osimage
	bmcs    map[string]bool               // the node objects that are the BMC of a node
}

func readXCAT(s *site, text string) {
	x := &xcat{s, map[string]map[string]*stanza{}, map[string][]value{}, map[string]value{}, map[string]bool{}}
	all := readStanzas(s, text)
	for _, o := range all {
		if x.objects[o.kind] == nil {
			x.objects[o.kind] = map[string]*stanza{}
		}
		x.objects[o.kind][o.name] = o
	}
	for _, o := range all {
		switch o.kind {
		case "node":
		case "group":
			x.group(o)
		case "network":
			x.network(o)
		case "osimage":
			x.osimage(o)
		default:
			s.drop(o.name, value{key: "objtype=" + o.kind, line: o.line}, "Luna has no such objects")
		}
	}
	used := map[string]bool{}
	all = slices.DeleteFunc(all, func(o *stanza) bool { return o.kind != "node" })
	for _, o := range all {
		x.inherit(o, used)
		x.bmcs[o.attributes["bmc"].text] = x.bmcs[o.attributes["bmc"].text] || o.attributes["bmc"].text != o.name
	}
	for _, o := range all {
		if !x.bmcs[o.name] {
			x.node(o)
		}
	}
	for _, o := range all {
		o.dropRest()
	}
	for name, o := range x.objects["group"] {
		if !used[name] {
			s.drop(name, value{key: "group", line: o.line}, "no node of the file is in the group")
		}
	}
	for name, o := range x.objects["osimage"] {
		if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.image.text == name }) {
			s.drop(name, value{key: "osimage", line: o.line}, "no node of the file has the osimage")
		} else {
			o.dropRest()
		}
	}
}

func (x *xcat) group(o *stanza) {
	o.take("grouptype")
	x.drop(o.name, o.take("wherevals"), "a tag has no condition. The present members get the tag")
	for _, member := range o.take("members").words(", ") {
		x.members[member.text] = append(x.members[member.text], value{o.name, "groups", member.line})
		if x.objects["node"][member.text] == nil {
			x.drop(member.text, member, "the file has no object for the node: append the output of lsdef -z for it")
		}
	}
}

// inherit gives a node the missing attributes from its groups. The first group has priority.
func (x *xcat) inherit(o *stanza, used map[string]bool) {
	own := o.attributes["groups"]
	groups := append(own.words(", "), x.members[o.name]...)
	for _, name := range groups {
		if g := x.objects["group"][name.text]; g != nil {
			used[name.text] = true
			for key, v := range g.attributes {
				o.attributes[key] = cmp.Or(o.attributes[key], v)
			}
		}
	}
	if len(groups) > 0 {
		o.attributes["groups"] = value{joined(groups), "groups", groups[0].line}
	}
}

// automaticName matches the names that xCAT makes from the address of a network.
var automaticName = regexp.MustCompile(`^[0-9_]+-[0-9_]+$|[:/]`)

func (x *xcat) network(o *stanza) {
	base, mask := o.take("net"), o.take("mask")
	if text, bits, ok := strings.Cut(base.text, "/"); ok {
		base.text, mask = text, value{bits, base.key, base.line}
	}
	n := &network{
		name: o.name, from: value{key: "network", line: o.line}, gateway: o.take("gateway"), search: o.take("domain"), mtu: o.take("mtu"),
		dhcpRange: o.take("dynamicrange"), nameservers: o.take("nameservers").words(", "), timeServers: o.take("ntpservers").words(", "),
	}
	if n.Prefix = netip.PrefixFrom(x.parseAddr(base), x.parseMask(mask)).Masked(); !n.Prefix.IsValid() || mask.text == "" {
		x.fail(o.line, "network %.60s needs the attributes net and mask", o.name)
	}
	if automaticName.MatchString(o.name) { // the name is the domain of the nodes
		n.name = "net-" + strings.Trim(strings.NewReplacer(".", "-", "::", "-", ":", "-").Replace(n.Prefix.Addr().String()), "-")
	}
	x.networks = append(x.networks, n)
	o.dropRest()
}

func (x *xcat) osimage(o *stanza) {
	x.options[o.name] = o.take("addkcmdline")
	if directory := o.attributes["rootimgdir"].text; directory != "" {
		x.trees[o.name] = path.Join(directory, "rootimg")
		delete(o.attributes, "rootimgdir") // a path can look like an expression
	}
}

// notComputers are the values of nodetype, hwtype and mgt for devices that Luna does not install.
var notComputers = []string{"switch", "pdu", "bmc", "mm", "cmm", "hmc", "fsp", "bpa", "cec", "frame"}

func (x *xcat) node(o *stanza) {
	groups := o.take("groups").words(" ")
	kinds := strings.Split(o.attributes["nodetype"].text+","+o.attributes["hwtype"].text, ",")
	if mgt := o.attributes["mgt"].text; mgt == "switch" || mgt == "pdu" {
		kinds = append(kinds, mgt)
	}
	isComputer := o.attributes["provmethod"].text != "" || !slices.ContainsFunc(kinds, func(kind string) bool { return slices.Contains(notComputers, kind) })
	switch {
	case slices.ContainsFunc(groups, func(v value) bool { return v.text == "__mgmtnode" }):
		x.drop(o.name, value{key: "node", line: o.line}, "this is the management node of xCAT")
		clear(o.attributes)
		return
	case !isComputer:
		if groups != nil {
			x.drop(o.name, groups[0], "only nodes have tags")
		}
		x.device(o, slices.Contains(kinds, "switch"))
		return
	}
	n := &node{name: o.name, line: o.line, comment: o.take("usercomment"), switchName: o.take("switch"), port: o.take("switchport"), image: x.image(o)}
	for _, g := range groups {
		if tag := nameFrom(g.text); tag != "" && tag != "all" && !slices.Contains(n.tags, tag) {
			n.tags = append(n.tags, tag)
		}
	}
	n.options = x.kernelOptions(o, n.image.text)
	x.bmc(n, o)
	x.links(n, o)
	x.nodes = append(x.nodes, n)
}

func (x *xcat) device(o *stanza, isSwitch bool) {
	ip := o.take("ip")
	if ip.text == "" {
		x.drop(o.name, value{key: "node", line: o.line}, "the device has no attribute ip: use luna switch add or luna otherdev add")
		clear(o.attributes)
		return
	}
	d := &device{name: o.name, line: o.line, isSwitch: isSwitch, address: address{Addr: x.parseAddr(ip), from: ip}}
	if !isSwitch {
		d.mac = x.macOf(o, "")
	} else if !strings.Contains(o.attributes["snmpversion"].text, "3") { // before version 3, the password is the community
		d.community = o.take("snmppassword")
	}
	x.devices = append(x.devices, d)
}

// image returns the osimage of a node. The old methods name an osimage by four attributes.
func (x *xcat) image(o *stanza) value {
	method := o.take("provmethod")
	if !slices.Contains([]string{"install", "netboot", "statelite"}, method.text) {
		return method
	}
	parts := []string{o.take("os").text, o.take("arch").text, method.text, o.take("profile").text}
	method.text = strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "-")
	return method
}

// kernelOptions returns the options for the serial console, of the osimage and of the node.
func (x *xcat) kernelOptions(o *stanza, image string) (options []value) {
	if port := o.take("serialport"); port.text != "" {
		console := "console=tty0 console=ttyS" + strconv.Itoa(x.parseNumber(port))
		if speed := o.take("serialspeed"); speed.text != "" {
			console += "," + strconv.Itoa(x.parseNumber(speed))
			if flow := o.take("serialflow").text; strings.Contains(flow, "hard") || strings.Contains(flow, "cts") {
				console += "n8r"
			}
		}
		options = value{console, port.key, port.line}.words(" ")
	}
	for _, v := range slices.Concat(x.options[image].words(" \t"), o.take("addkcmdline").words(" \t")) {
		v.text = strings.TrimPrefix(v.text, "R::") // marks an option for the installed system
		options = append(options, v)
	}
	return options
}

// macOf returns the boot MAC address from a list such as MAC!node1|MAC!*NOIP*. preferred is a MAC address or "".
func (x *xcat) macOf(o *stanza, preferred string) inventory.MAC {
	var boot value
	entries, best := o.take("mac").words("|"), -1
	for _, e := range entries {
		text, host, _ := strings.Cut(e.text, "!")
		rank := 1
		switch {
		case strings.EqualFold(text, preferred):
			rank = 3
		case host == "" || host == o.name:
			rank = 2
		case host == "*NOIP*":
			rank = 0
		}
		if rank > best {
			boot, best = value{text, e.key, e.line}, rank
		}
	}
	if len(entries) > 1 {
		x.drop(o.name, value{key: "further addresses in mac", line: boot.line}, "a node has one MAC address")
	}
	return x.parseMAC(boot)
}

// bmc reads the login and the address of the BMC. The attribute bmc can be a host name.
func (x *xcat) bmc(n *node, o *stanza) {
	n.user, n.password = o.take("bmcusername"), o.take("bmcpassword")
	if mgt := o.attributes["mgt"].text; mgt == "ipmi" {
		o.take("mgt")
	}
	host := o.take("bmc")
	candidates := []value{host, o.take("nicips.bmc")}
	if object := x.objects["node"][host.text]; object != nil && object != o {
		candidates, n.bmcMAC = append(candidates, object.take("ip")), x.macOf(object, "")
	}
	if others := o.attributes["otherinterfaces"].words(","); host.text != "" {
		for _, v := range others {
			if name, ip, _ := strings.Cut(strings.Replace(v.text, "!", ":", 1), ":"); name == host.text || o.name+name == host.text {
				if candidates = append(candidates, value{ip, v.key, v.line}); len(others) == 1 {
					o.take(v.key)
				}
			}
		}
	}
	for _, v := range candidates {
		if a, err := netip.ParseAddr(v.text); err == nil {
			n.links = append(n.links, &link{name: inventory.BMC, addresses: []address{{Addr: a, from: v}}})
			o.take("nictypes.bmc")
			o.take("nicnetworks.bmc")
			return
		}
	}
	x.drop(n.name, host, "the file has no address for this host name")
}

// links reads the boot interface and the attributes nic*.
func (x *xcat) links(n *node, o *stanza) {
	nic, ip := cmp.Or(o.take("installnic"), o.take("primarynic")), o.take("ip")
	n.mac = x.macOf(o, nic.text)
	var links []*link
	for _, name := range nicNames(o) {
		if l := x.nic(o, name); l != nil {
			links = append(links, l)
		}
	}
	for _, l := range links {
		for _, name := range l.settings.Members {
			if !slices.ContainsFunc(links, func(l *link) bool { return l.name == name }) {
				links = append(links, &link{name: name})
			}
		}
	}
	bootIP := x.parseAddr(ip)
	hasIP := func(l *link) bool {
		return slices.ContainsFunc(l.addresses, func(a address) bool { return a.Addr == bootIP })
	}
	at := slices.IndexFunc(links, func(l *link) bool { return l.name == nic.text })
	if at < 0 {
		at = slices.IndexFunc(links, hasIP)
	}
	for depth := 0; at >= 0 && len(links[at].settings.Members) > 0 && depth < len(links); depth++ {
		member := links[at].settings.Members[0]
		at = slices.IndexFunc(links, func(l *link) bool { return l.name == member })
	}
	if at < 0 {
		at, links = len(links), append(links, &link{name: cmp.Or(nic.text, inventory.BootIF)})
	}
	boot := links[at]
	setBootLink(links, boot)
	if bootIP.IsValid() && !slices.ContainsFunc(links, hasIP) {
		boot.addresses = slices.DeleteFunc(boot.addresses, func(a address) bool {
			if a.Is4() == bootIP.Is4() {
				x.drop(n.name, a.from, "the boot interface has the address in ip")
			}
			return a.Is4() == bootIP.Is4()
		})
		boot.addresses = append(boot.addresses, address{Addr: bootIP, from: ip})
	}
	n.links = append(n.links, links...)
}

// nicNames returns the sorted names of the interfaces. It also splits the form of the tables, nicips=eth0!ADDRESS,ib0!ADDRESS.
func nicNames(o *stanza) []string {
	names := map[string]bool{}
	for _, attribute := range []string{"nicips", "nictypes", "nicdevices", "nicnetworks"} {
		for _, v := range o.take(attribute).words(",") {
			name, text, _ := strings.Cut(v.text, "!")
			o.attributes[attribute+"."+name] = value{text, attribute + "." + name, v.line}
		}
		for key := range o.attributes {
			if name, ok := strings.CutPrefix(key, attribute+"."); ok && attribute != "nicnetworks" && name != "bmc" {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// nic reads an interface. The result is nil for a type that Luna does not have.
func (x *xcat) nic(o *stanza, name string) *link {
	l, kind := &link{name: name}, o.take("nictypes."+name)
	if !l.setType(kind.text) {
		x.drop(o.name, kind, "Luna has no such type of interfaces")
		return nil
	}
	o.take("nicnetworks." + name) // the address determines the network
	for _, v := range o.take("nicips." + name).words("|") {
		a := address{Addr: x.parseAddr(v), from: v}
		if slices.ContainsFunc(l.addresses, func(has address) bool { return has.Is4() == a.Is4() }) {
			x.drop(o.name, value{key: "further addresses in " + v.key, line: v.line}, "an interface has one IPv4 and one IPv6 address")
		} else {
			l.addresses = append(l.addresses, a)
		}
	}
	for _, lower := range o.take("nicdevices." + name).words("|") {
		if kind := l.kind(); kind == inventory.TypeBond || kind == inventory.TypeBridge {
			l.settings.Members = append(l.settings.Members, lower.text)
		} else if l.settings.Resolve(name).Parent != lower.text {
			l.settings.Parent = lower.text
		}
	}
	if l.kind() == inventory.TypeVLAN && l.settings.Resolve(name).VLAN == 0 { // a name such as bond0vlan7
		l.settings.VLAN, _ = strconv.Atoi(name[len(strings.TrimRight(name, "0123456789")):]) // the head refuses a VLAN without an ID
	}
	if l.kind() == inventory.TypeBond {
		l.settings.Options = "mode=802.3ad miimon=100" // the default of xCAT
	}
	params := o.attributes["nicextraparams."+name]
	if mtu, ok := strings.CutPrefix(params.text, "MTU="); ok && !strings.ContainsAny(mtu, " |") {
		l.settings.MTU = x.parseNumber(value{mtu, params.key, o.take(params.key).line})
	}
	return l
}
