package migrate

import (
	"cmp"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/inventory"
)

// xcat reads the output of lsdef -z.
type xcat struct {
	*site
	objects     map[string]map[string]*stanza // by type and name
	members     map[string][]value            // the groups that list a node as a member, by node
	images      map[string]xcatImage
	prefixes    map[string]netip.Prefix // by the name of the network
	bmcs        map[string]bool         // the node objects that are the BMC of a node
	timeZone    value
	timeServers []value // of the nodes whose network has none
}

// xcatMaster is the keyword for the management node.
const xcatMaster = "<xcatmaster>"

// xcatImage has the attributes of an osimage that apply to each of its nodes.
type xcatImage struct{ options, method value }

func readXCAT(s *site, text string) {
	x := &xcat{
		site: s, objects: map[string]map[string]*stanza{}, members: map[string][]value{}, images: map[string]xcatImage{},
		prefixes: map[string]netip.Prefix{}, bmcs: map[string]bool{},
	}
	all := readStanzas(s, text)
	for _, o := range all {
		if x.objects[o.kind] == nil {
			x.objects[o.kind] = map[string]*stanza{}
		}
		x.objects[o.kind][o.name] = o
	}
	for _, o := range all {
		switch o.kind {
		case "node", "route":
		case "group":
			x.group(o)
		case "network":
			x.network(o)
		case "osimage":
			x.osimage(o)
		case "site":
			x.settings(o)
		default:
			o.dropAll("Luna has no such objects, so the object has no effect on nodes")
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
	for _, o := range x.objects["route"] {
		o.dropAll(noNeed) // each node has the routes that it names, or a loss
	}
	for name, o := range x.objects["group"] {
		if !used[name] {
			o.dropAll("no node of the file is in the group")
		}
	}
	for name, o := range x.objects["osimage"] {
		if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.image.text == name }) {
			o.dropAll("no node of the file has the osimage")
		} else {
			o.dropRest()
		}
	}
}

// settings reads the table site.
func (x *xcat) settings(o *stanza) {
	x.domain = o.take("domain").ifUnused("no node gets this domain, because its name or its network has one")
	x.forwarders = slices.Concat(o.take("forwarders").words(", "), o.take("nameservers").words(", "))
	x.timeServers = o.take("ntpservers").ifUnused(replaced).words(", ")
	x.timeZone = o.take("timezone")
	master := o.take("master").ifUnused(noServer).text
	ip := master
	if object := x.objects["node"][master]; object != nil {
		ip = object.attributes["ip"].text
	}
	if a, err := netip.ParseAddr(ip); err == nil {
		x.hosts[xcatMaster] = a
		x.hosts[master] = a
	}
	o.dropRest()
}

func (x *xcat) group(o *stanza) {
	if kind := o.take("grouptype"); kind.text == "static" {
		kind.use()
	}
	x.drop(o.name, o.take("wherevals"), "a tag has no condition. The present members get the tag")
	for _, member := range o.take("members").words(", ") {
		x.members[member.use()] = append(x.members[member.text], value{text: o.name, key: "groups", line: member.line})
		if x.objects["node"][member.text] == nil {
			x.drop(member.text, member, "the file has no object for the node: append the output of lsdef -z for it")
		}
	}
}

// inherit gives a node the missing attributes from its groups. The first group has priority.
func (x *xcat) inherit(o *stanza, used map[string]bool) {
	own := o.attributes["groups"]
	x.reach(own)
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
		o.attributes["groups"] = groups[0].withText(joined(groups))
	}
}

// automaticName matches the names that xCAT makes from the address of a network.
var automaticName = regexp.MustCompile(`^[0-9_]+-[0-9_]+$|[:/]`)

func (x *xcat) network(o *stanza) {
	base, mask := o.take("net"), o.take("mask")
	if text, bits, ok := strings.Cut(base.text, "/"); ok {
		if mask.text == "/"+bits {
			mask.use()
		}
		base.text = text
		mask = base.withText(bits)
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
	useAll(base, mask)
	x.prefixes[o.name] = n.Prefix
	x.networks = append(x.networks, n)
	o.dropRest()
}

func (x *xcat) osimage(o *stanza) {
	image := xcatImage{o.take("addkcmdline"), o.take("provmethod")}
	useAll(image.options, image.method) // each node tracks them again
	x.images[o.name] = image
	if directory := o.attributes["rootimgdir"].text; directory != "" {
		x.imageDirs[o.name] = path.Join(directory, "rootimg")
		x.reach(o.attributes["rootimgdir"])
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
		useAll(groups...)
		o.dropAll("this is the management node of xCAT")
		return
	case !isComputer:
		for _, g := range groups {
			x.drop(o.name, g, "only nodes have tags")
		}
		x.device(o, slices.Contains(kinds, "switch"))
		return
	}
	n := &node{name: o.name, line: o.line, comment: o.take("usercomment"), switchName: o.take("switch"), port: o.take("switchport")}
	x.image(n, o)
	for _, g := range groups {
		if g.text == "all" {
			g.use()
		} else {
			n.tags = append(n.tags, g)
		}
	}
	x.position(n, o)
	n.options = x.kernelOptions(n, o)
	splitNICs(o)
	x.bmc(n, o)
	x.links(n, o)
	x.routes(n, o)
	x.clock(n, o)
	x.nodes = append(x.nodes, n)
}

// position converts the rack to the tag that guides the relay, and the unit and the serial number to variables.
func (x *xcat) position(n *node, o *stanza) {
	if rack := o.take("rack"); input.RackTag(rack.text) != "" {
		n.tags = append(n.tags, rack.withText(input.RackTag(rack.text)))
	}
	n.vars = map[string]value{}
	for _, name := range []string{"unit", "serial"} {
		if v := o.take(name); v.text != "" {
			v.line = n.ownFrom // it never goes to the group
			n.vars[name] = v
		}
	}
}

// clock gives a node its time zone, and the time servers of the site unless it or its network has others.
func (x *xcat) clock(n *node, o *stanza) {
	n.timeZone = x.timeZone
	n.timeServers = o.take("ntpserver").words(", ")
	boot := n.links[indexOf(n.links, inventory.BootIF)]
	hasServers := func(net *network) bool {
		return net.timeServers != nil && len(boot.addresses) > 0 && net.Prefix.Contains(boot.addresses[0].Addr)
	}
	if n.timeServers == nil && !slices.ContainsFunc(x.networks, hasServers) {
		for _, v := range x.timeServers {
			v.use()
			n.timeServers = append(n.timeServers, x.track(n.name, v))
		}
	}
}

func (x *xcat) device(o *stanza, isSwitch bool) {
	ip := o.take("ip")
	if ip.text == "" {
		o.dropAll("the device has no attribute ip: use luna switch add or luna otherdev add")
		return
	}
	d := &device{name: o.name, line: o.line, isSwitch: isSwitch, address: address{Addr: x.parseAddr(ip), from: ip}}
	if !isSwitch {
		d.mac = x.macOf(o)
	} else if !strings.Contains(o.attributes["snmpversion"].text, "3") { // before version 3, the password is the community
		d.community = o.take("snmppassword")
	}
	x.devices = append(x.devices, d)
}

// methodInName matches the method in the name of an osimage, such as rhels9-x86_64-install-compute.
var methodInName = regexp.MustCompile(`(?:^|-)(install|netboot|statelite|sysclone)(?:-|$)`)

// image reads the osimage of a node, and the place of its root. The old methods name an osimage by four attributes.
func (x *xcat) image(n *node, o *stanza) {
	n.image = o.take("provmethod")
	method := n.image.withText("")
	if m := methodInName.FindStringSubmatch(n.image.text); m != nil {
		method.text = m[1]
	}
	if method.text != "" && method.text == n.image.text {
		parts := []string{o.take("os").use(), o.take("arch").use(), method.text, o.take("profile").use()}
		n.image.text = strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "-")
	}
	method = cmp.Or(x.track(n.name, x.images[n.image.text].method), method)
	switch method.text {
	case "netboot":
		method.use()
	case "install", "sysclone":
		n.storage.rootOnDisk = true
		x.alert(n.name, method, "a new group gets root=disk, but the installer stops at the system that xCAT has installed. "+
			"luna node set NODE localboot=yes boots this system. To replace it, select the disk in the field disks, and run luna node reinstall NODE --wipe")
	case "statelite":
		x.drop(n.name, method, "the node becomes diskless without persistent files, and loses its changes at each boot")
	default:
		x.drop(n.name, method, "the file has no known provmethod for the osimage, so the node becomes diskless: append the output of lsdef -t osimage -z, or set root=disk in the group")
	}
}

// kernelOptions returns the options for the serial console, of the osimage and of the node.
func (x *xcat) kernelOptions(n *node, o *stanza) (options []value) {
	if port := o.take("serialport"); port.text != "" {
		console := "console=tty0 console=ttyS" + strconv.Itoa(x.parseNumber(port))
		if speed := o.take("serialspeed"); speed.text != "" {
			console += "," + strconv.Itoa(x.useNumber(speed))
			if flow := o.take("serialflow"); strings.Contains(flow.text, "hard") || strings.Contains(flow.text, "cts") {
				flow.use()
				console += "n8r"
			}
		}
		options = port.withText(console).words(" ")
	}
	for _, v := range slices.Concat(x.track(n.name, x.images[n.image.text].options).kernelOptions(), o.take("addkcmdline").kernelOptions()) {
		text, isPersistent := strings.CutPrefix(v.text, "R::")
		if n.storage.rootOnDisk && !isPersistent {
			option, _, _ := strings.Cut(text, "=")
			x.drop(n.name, v.named(v.key+" "+option), "without R::, the option is for the installer of the distribution, so the node does not get it")
			continue
		}
		options = append(options, v.withText(text))
	}
	return options
}

// macOf returns the MAC address of a device.
func (x *xcat) macOf(o *stanza) inventory.MAC {
	first, others := x.cardsOf(o, value{})
	for _, other := range others {
		x.drop(o.name, other.named("further addresses in mac"), "a device has one MAC address")
	}
	return x.parseMAC(first)
}

// cardsOf returns the boot card from a list such as MAC!node1|MAC!*NOIP*, and the other cards to which xCAT gives the address
// of the object. preferred can be one of the addresses.
func (x *xcat) cardsOf(o *stanza, preferred value) (boot value, others []value) {
	var all []value
	entries, best := o.take("mac").words("|"), -1
	for _, e := range entries {
		text, host, _ := strings.Cut(e.use(), "!")
		if host != "" && host != o.name && host != "*NOIP*" {
			x.drop(o.name, e.named("host names in mac"), noAlias)
		}
		rank := 1
		switch {
		case strings.EqualFold(text, preferred.text):
			preferred.use()
			rank = 3
		case host == "" || host == o.name:
			rank = 2
		case host == "*NOIP*":
			rank = 0
		}
		if rank > best {
			boot, best = e.withText(text), rank
		}
		if host == "" || host == o.name {
			all = append(all, e.withText(text))
		}
	}
	others = slices.DeleteFunc(all, func(v value) bool { return v.text == boot.text })
	if len(entries) > 1+len(others) {
		x.drop(o.name, value{key: "further addresses in mac", line: boot.line}, "the node boots only from cards that have its address in xCAT")
	}
	return boot, others
}

// bmc reads the login and the address of the BMC. The attribute bmc can be a host name.
func (x *xcat) bmc(n *node, o *stanza) {
	n.user, n.password = o.take("bmcusername"), o.take("bmcpassword")
	if mgt := o.attributes["mgt"].text; mgt == "ipmi" {
		o.take("mgt").use()
	}
	host := o.take("bmc")
	candidates := []value{host, o.take("nicips.bmc")}
	if object := x.objects["node"][host.text]; object != nil && object != o {
		candidates, n.bmcMAC = append(candidates, object.take("ip")), x.macOf(object)
	}
	for _, v := range o.take("otherinterfaces").ifUnused(xcatReasons["otherinterfaces"]).words(",") {
		if name, ip, _ := strings.Cut(strings.Replace(v.text, "!", ":", 1), ":"); name == host.text || o.name+name == host.text {
			candidates = append(candidates, v.withText(ip))
		}
	}
	for _, v := range candidates {
		a, err := netip.ParseAddr(v.text)
		if err != nil {
			continue
		}
		l := &link{name: inventory.BMC, addresses: []address{{Addr: a, from: v}}}
		n.links = append(n.links, l)
		l.setTag(o.take("bmcvlantag"))
		x.nicNetworks(o, "bmc", l)
		if kind := o.take("nictypes.bmc"); strings.EqualFold(kind.text, "bmc") {
			kind.use()
		}
		host.ifUnused("Luna reaches the BMC by its address, and not by this host name")
		useAll(slices.DeleteFunc(candidates, func(other value) bool { return other.text != v.text })...)
		return
	}
	x.alert(n.name, host, "the file has no address for this host name, so Luna cannot reach the BMC")
}
