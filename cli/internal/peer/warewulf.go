package peer

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/inventory"
)

// warewulf reads a nodes.conf.
type warewulf struct {
	yamlReader
	// isOld marks a file of a release before 4.6. These releases give the profile default to a node without profiles, and have a
	// default netmask.
	isOld    bool
	profiles map[string]fields
	unused   map[string]int // the lines of the profiles that no node has
}

func readWarewulf(s *site, text []byte) {
	w := &warewulf{yamlReader: yamlReader{s, maxValues}, profiles: map[string]fields{}, unused: map[string]int{}}
	nodes := &yaml.Node{}
	w.pairs(w.parse(text), "the file", func(key, v *yaml.Node) {
		switch key.Value {
		case "WW_INTERNAL":
			w.isOld = true
		case "nodes":
			nodes = v
		case "nodeprofiles":
			w.pairs(v, "'nodeprofiles'", func(name, profile *yaml.Node) {
				w.profiles[name.Value], w.unused[name.Value] = fields{}, name.Line
				w.flatten(w.profiles[name.Value], profile, nil, "a profile")
			})
		default:
			s.drop("the file", value{key: key.Value, line: key.Line}, noField)
		}
	})
	w.pairs(nodes, "'nodes'", func(name, v *yaml.Node) {
		own := fields{}
		w.flatten(own, v, nil, "a node")
		w.node(&node{name: name.Value, line: name.Line, ownFrom: name.Line, ownTo: lastLine(v)}, own)
	})
	for name, line := range w.unused {
		s.drop(name, value{key: "profile", line: line}, "no node has the profile")
	}
}

// expand returns the profiles in the order in which their values apply: a profile follows its own profiles.
func (w *warewulf) expand(names []value, visited map[string]bool) (all []value) {
	for _, name := range names {
		if !visited[name.text] && w.spend(&yaml.Node{Line: name.line}) {
			visited[name.text] = true
			all = append(append(all, w.expand(w.profiles[name.text]["profiles"].values, visited)...), name)
		}
	}
	return all
}

// inherit returns the fields of a node with those of its profiles. The profiles determine the tags and the family.
func (w *warewulf) inherit(n *node, own fields) fields {
	names, f := own["profiles"].values, fields{}
	if len(names) == 0 && w.isOld && w.profiles["default"] != nil {
		names = []value{{text: "default", line: n.line}}
	}
	var family []string
	for _, name := range withoutNegated(w.expand(names, map[string]bool{})) {
		profile, exists := w.profiles[name.text]
		if !exists {
			w.drop(n.name, name, "the file has no profile '"+nameFrom(name.text)+"'")
			continue
		}
		delete(w.unused, name.text)
		w.budget -= len(profile)
		f.merge(profile)
		if comment := f.take("comment"); name.text != "default" { // each installation has the comment of this profile
			w.drop(name.text, comment, "a group can combine several profiles, so it gets none of their comments")
		}
		if tag := nameFrom(name.text); tag != "" && tag != "default" {
			n.tags = append(n.tags, tag)
			if slices.ContainsFunc(names, func(v value) bool { return v.text == name.text }) {
				family = append(family, tag)
			}
		}
	}
	n.family = cmp.Or(strings.Join(family, "-"), "default")
	f.merge(own)
	delete(f, "profiles")
	return f
}

func (w *warewulf) node(n *node, own fields) {
	f := w.inherit(n, own)
	n.image, n.comment = f.take("image name"), f.take("comment")
	if n.image.text != "" {
		w.trees[n.image.text] = path.Join("/var/lib/warewulf/chroots", nameFrom(n.image.text), "rootfs")
	}
	var options []value
	for _, v := range f["kernel"+sep+"args"].values {
		options = append(options, v.words(" \t\n")...)
	}
	delete(f, "kernel"+sep+"args")
	n.options = slices.DeleteFunc(withoutNegated(options), func(v value) bool { return v.text == "UNDEF" || v.text == "UNSET" })
	n.vars = map[string]value{}
	for _, name := range f.list("tagsdel") {
		f.take("tags", name.text)
	}
	for _, name := range f.keys("tags") {
		if v := f.take("tags", name); v.text != "" {
			n.vars[name] = v
		}
	}
	w.links(n, f)
	w.bmc(n, f)
	for key, e := range f {
		section, _, _ := strings.Cut(key, sep)
		w.drop(n.name, e.values[0], cmp.Or(warewulfReasons[key], warewulfReasons[section], noField))
	}
	w.nodes = append(w.nodes, n)
}

// warewulfReasons name the counterparts of the fields that the import cannot fill.
var warewulfReasons = map[string]string{
	"system overlay": "overlays are not in this file: luna file add", "runtime overlay": "overlays are not in this file: luna file add",
	"disks": "write a partscript for the group", "filesystems": "write a partscript for the group",
	"resources":                 "use a file for the nodes: luna file add",
	"discoverable":              "luna node assign makes an unknown machine a node",
	"root":                      "the field root of the group selects the root file system",
	"cluster name":              "the domain of the nodes is the name of their boot network",
	"kernel" + sep + "version":  "the field kernver of the osimage selects the kernel",
	"kernel" + sep + "override": "the field kernver of the osimage selects the kernel",
}

// isYes reports whether a value is a word for yes.
func isYes(v value) bool {
	yes, _ := inventory.ParseBool(v.text) // other words mean no
	return yes
}

func (w *warewulf) bmc(n *node, f fields) {
	n.user, n.password, n.setupBMC = f.take("ipmi", "username"), f.take("ipmi", "password"), isYes(f.take("ipmi", "write"))
	if a, ok := w.address(f.take("ipmi", "ipaddr"), f.take("ipmi", "netmask"), f.take("ipmi", "gateway")); ok {
		n.links = append(n.links, &link{name: inventory.BMC, network: "ipmi", addresses: []address{a}})
	}
}

// address parses an address, which may have a prefix length. Without an address, the mask and the gateway have no effect.
func (w *warewulf) address(ip, mask, gateway value) (address, bool) {
	if text, bits, ok := strings.Cut(ip.text, "/"); ok {
		ip.text, mask = text, value{bits, ip.key, ip.line}
	}
	a := address{Addr: w.parseAddr(ip), from: ip, bits: w.parseMask(mask), gateway: gateway}
	if a.bits > a.BitLen() && a.IsValid() {
		w.fail(mask.line, "%s: the prefix length %d is too large", mask.key, a.bits)
	}
	return a, a.IsValid() && !a.IsUnspecified()
}

// netdev is a network device with the values that refer to other devices.
type netdev struct {
	*link
	device, hwaddr, master value
	isPrimary              bool
}

func (w *warewulf) links(n *node, f fields) {
	var devices []*netdev
	primary, names := f.take("primary network").text, f.keys("network devices")
	for _, name := range names {
		if d := w.netdev(n, f, name); d != nil {
			d.isPrimary = name == primary || d.isPrimary && !slices.Contains(names, primary)
			if slices.ContainsFunc(n.links, func(l *link) bool { return l.name == d.name }) {
				w.fail(cmp.Or(d.device.line, n.line), "%s has two network devices with the name %s", n.name, d.name)
			}
			devices, n.links = append(devices, d), append(n.links, d.link)
		}
	}
	for _, d := range devices {
		if at := slices.IndexFunc(devices, func(bond *netdev) bool { return bond.name == d.master.text }); at >= 0 {
			devices[at].settings.Members = append(devices[at].settings.Members, d.name)
		} else {
			w.drop(n.name, d.master, "the node has no such device")
		}
	}
	boot := bootDevice(devices)
	for _, d := range devices {
		if d != boot {
			w.drop(n.name, d.hwaddr, "Luna finds this interface by its name, which must be the name that the kernel gives to the card")
		}
	}
	if boot != nil {
		n.mac, boot.network = w.parseMAC(boot.hwaddr), "cluster"
		w.drop(n.name, boot.device, "Luna calls the boot interface BOOTIF, and does not rename the card")
		setBootLink(n.links, boot.link)
	}
}

// bootDevice returns the Ethernet card from which the node boots, or nil. The primary device, or a member of it, has priority.
// Then a MAC address counts, and then the order of the names.
func bootDevice(devices []*netdev) (boot *netdev) {
	best := -1
	for _, d := range devices {
		rank := 0
		if d.isPrimary || slices.ContainsFunc(devices, func(bond *netdev) bool { return bond.isPrimary && bond.name == d.master.text }) {
			rank += 2
		}
		if d.hwaddr.text != "" {
			rank++
		}
		if d.kind() == inventory.TypeEthernet && rank > best {
			boot, best = d, rank
		}
	}
	return boot
}

var (
	nameserverTag = regexp.MustCompile(`^DNS[0-9]*$`)
	// bondDefaults are the options of a bond in the network files of Warewulf.
	bondDefaults = map[string]string{"mode": "balance-rr", "miimon": "100"}
)

// netdev reads a network device. The result is nil for a device that the node does not start.
func (w *warewulf) netdev(n *node, f fields, name string) *netdev {
	take := func(key ...string) value { return f.take(append([]string{"network devices", name}, key...)...) }
	if onboot := take("onboot"); onboot.text != "" && !isYes(onboot) {
		for _, key := range f.keys("network devices", name) {
			w.drop(n.name, take(key), "the device has onboot: false, and Luna starts all interfaces")
		}
		return nil
	}
	d := &netdev{device: take("device"), hwaddr: take("hwaddr"), master: take("tags", "master")}
	d.isPrimary = slices.ContainsFunc([]value{take("primary"), take("default")}, isYes)
	d.link = &link{name: cmp.Or(d.device.text, name), network: name}
	if kind := cmp.Or(take("type"), take("tags", "type")); !d.setType(kind.text) && !strings.HasSuffix(kind.text, "-slave") {
		w.drop(n.name, kind, "Luna has no such type of interfaces")
	}
	if len(d.hwaddr.text) > len("00:00:00:00:00:00") && strings.Count(d.hwaddr.text, ":") >= 7 && d.kind() == inventory.TypeEthernet {
		d.settings.Type = inventory.TypeInfiniBand
	}
	d.settings.MTU = w.parseNumber(take("mtu"))
	if a, ok := w.address(cmp.Or(take("ipaddr"), take("ipcidr")), cmp.Or(take("netmask"), take("prefix")), take("gateway")); ok {
		if w.isOld && a.bits == 0 {
			a.bits = 24
		}
		d.addresses = append(d.addresses, a)
	}
	if a, ok := w.address(cmp.Or(take("ipaddr6"), take("ip6addr")), take("prefixlen6"), take("gateway6")); ok {
		a.bits = cmp.Or(a.bits, 64)
		d.addresses = append(d.addresses, a)
	}
	w.networkTags(d, f.keys("network devices", name, "tags"), func(tag string) value { return take("tags", tag) })
	return d
}

// networkTags reads the tags of a device that the network files of Warewulf use.
func (w *warewulf) networkTags(d *netdev, tags []string, take func(tag string) value) {
	for _, tag := range tags {
		switch {
		case tag == "vlan_id":
			d.settings.VLAN, _ = strconv.Atoi(take(tag).text) // the head refuses a VLAN without an ID
		case tag == "parent_device":
			d.settings.Parent = take(tag).text
		case len(d.addresses) == 0 && strings.HasPrefix(tag, "DNS"): // no effect in Warewulf
			take(tag)
		case len(d.addresses) == 0:
		case nameserverTag.MatchString(tag):
			d.addresses[0].nameservers = append(d.addresses[0].nameservers, take(tag))
		case tag == "DNSSEARCH":
			d.addresses[0].search = take(tag)
		case strings.HasPrefix(tag, "route"):
			d.settings.Routes = append(d.settings.Routes, strings.Replace(take(tag).text, ",", "=", 1))
		}
	}
	if d.kind() != inventory.TypeBond {
		return
	}
	var options []string
	for _, option := range inventory.LinkOptions[inventory.TypeBond] {
		if option == "primary" { // the name of the member can change
			continue
		}
		if text := cmp.Or(take(option).text, bondDefaults[option]); text != "" {
			options = append(options, option+"="+text)
		}
	}
	d.settings.Options = strings.Join(options, " ")
}
