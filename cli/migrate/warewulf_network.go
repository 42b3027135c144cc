package migrate

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// netdev is a network device with the values that refer to other devices.
type netdev struct {
	*link
	rest                   nodeFields
	device, hwaddr, master value
	primary                value // the value that makes the device the primary device
	isOldStyle             bool  // a member or a bond as in Warewulf 4.5
}

func (w *warewulf) links(n *node, f nodeFields) {
	var devices []*netdev
	primary := f.take("primary network").ifUnused("the node has no such device, so the value has no effect")
	names := f.keys("network devices")
	for _, name := range names {
		d := w.netdev(f.below("network devices", name), name)
		if d == nil {
			continue
		}
		if name == primary.text {
			d.primary = primary
		} else if slices.Contains(names, primary.text) {
			d.primary = value{}
		}
		devices = append(devices, d)
	}
	devices = w.onePerCard(n, devices)
	for _, d := range devices {
		n.links = append(n.links, d.link)
		d.joinMaster(devices)
		d.isPrimary = d.primary.text != ""
		if len(d.addresses) > 0 {
			w.hosts[n.name+"-"+d.network] = d.addresses[0].Addr
			w.hosts[n.name+"-"+d.name] = d.addresses[0].Addr
		}
	}
	boot := w.bootDevice(devices)
	for _, d := range devices {
		if d.kind() == plan.TypeBond {
			d.setBondOptions(w.isOld && !w.before45 || d.isOldStyle)
		}
		d.rest.dropRest(deviceReasons, noField)
		if d == boot {
			continue
		}
		if d.device.use() == "" {
			w.alert(n.name, value{key: "the device of network devices." + d.name, line: cmp.Or(d.line, n.line)},
				"the file has none, so the interface is called "+d.name+". A card works only with the name that the kernel gives to it: rename the interface in the group")
		}
	}
	if boot != nil {
		w.nameBootCard(n, boot)
		w.bootFrom(n, boot, devices)
	}
}

// joinMaster makes a device a member of its bond or bridge. The file can name the device or the network of the master.
func (d *netdev) joinMaster(devices []*netdev) {
	at := slices.IndexFunc(devices, func(m *netdev) bool { return m.name == d.master.text })
	if at < 0 {
		at = slices.IndexFunc(devices, func(m *netdev) bool { return m.network == d.master.text })
	}
	if at < 0 || !devices[at].canHaveMembers() {
		d.master.ifUnused("the node has no bond '" + nameFrom(d.master.text) + "', so the card stays a separate interface")
		return
	}
	master := devices[at]
	d.master.use()
	master.settings.Members = append(master.settings.Members, d.name)
	master.isOldStyle = master.isOldStyle || d.isOldStyle
	if len(master.addresses) > 0 {
		for _, a := range d.addresses {
			a.from.ifUnused("the card is a member, so the node gets only the address of " + master.name)
		}
		d.addresses = nil
	}
}

// stack returns a card and the bonds, bridges and VLANs that use it.
func (d *netdev) stack(devices []*netdev) []*netdev {
	stack := []*netdev{d}
	for i := 0; i < len(stack); i++ {
		for _, upper := range devices {
			if upper.isAbove(stack[i].name) && !slices.Contains(stack, upper) {
				stack = append(stack, upper)
			}
		}
	}
	return stack
}

// bootDevice returns the Ethernet card from which the node boots, or nil. Of equal cards, the first name counts.
func (w *warewulf) bootDevice(devices []*netdev) (boot *netdev) {
	var best []int
	for _, d := range devices {
		signs := w.bootSigns(d, d.stack(devices))
		if d.kind() == plan.TypeEthernet && slices.Compare(signs, best) > 0 {
			boot = d
			best = signs
		}
	}
	return boot
}

// bootSigns returns the signs that a node boots from a card, the surest first. Warewulf has no setting for this: it answers
// each known MAC address in its own network.
func (w *warewulf) bootSigns(card *netdev, stack []*netdev) []int {
	has := func(applies func(*netdev) bool) int { return oneIf(slices.ContainsFunc(stack, applies)) }
	return []int{
		has(func(d *netdev) bool { return d.reaches(w.hosts[oldServer]) }),
		has(func(d *netdev) bool { return d.hwaddr.text != "" }),
		has(func(d *netdev) bool { return slices.ContainsFunc(w.heads, d.reaches) }),
		has(func(d *netdev) bool { return len(d.addresses) > 0 }),
		has(func(d *netdev) bool { return d.network == "default" }),
		has(func(d *netdev) bool { return slices.ContainsFunc(d.addresses, address.IsPrivate) }),
		w.usage[card.network],
		has(func(d *netdev) bool { return d.primary.text != "" }),
		oneIf(card.hwaddr.text != ""),
	}
}

// bootFrom makes a card the boot interface.
func (w *warewulf) bootFrom(n *node, boot *netdev, devices []*netdev) {
	var hwaddr value
	stack := boot.stack(devices)
	for _, d := range stack {
		hwaddr = cmp.Or(hwaddr, d.hwaddr)
	}
	n.mac = w.parseMAC(hwaddr)
	hwaddr.use()
	if hwaddr != boot.hwaddr {
		w.alert(n.name, hwaddr, "the file does not say which card has this address. Luna assumes "+boot.name+", and calls it BOOTIF")
	}
	isBootBond := func(upper *netdev) bool { return upper.kind() == plan.TypeBond && slices.Contains(stack, upper) }
	for _, d := range devices {
		isOtherCard := d != boot && d.kind() == plan.TypeEthernet && d.hwaddr.text != ""
		if isOtherCard && slices.ContainsFunc(d.stack(devices), isBootBond) {
			w.addCard(n, d.hwaddr)
		}
		if slices.Contains(stack, d) && d.kind() != plan.TypeVLAN {
			d.primary.use()
		} else {
			w.drop(n.name, d.primary, "the node boots from "+boot.name+", so its name resolves to the address of this card")
		}
	}
	w.drop(n.name, boot.device, noNeed)
	boot.network = "cluster"
	setBootLink(n.links, boot.link)
}

// netdev reads a network device. The result is nil for an alias, and for a device that the node does not start.
func (w *warewulf) netdev(f nodeFields, name string) *netdev {
	if !w.starts(f) {
		f.dropRest(nil, "the device has onboot: false, and Luna starts all interfaces, so the node does not get the interface")
		return nil
	}
	d := &netdev{rest: f, device: f.take("device"), hwaddr: f.take("hwaddr"), master: f.take("tags", "master")}
	if strings.Contains(d.device.text, ":") { // such as eth0:1
		d.device.ifUnused(noSecondAddress)
		f.dropRest(nil, noSecondAddress)
		return nil
	}
	d.hwaddr.ifUnused("the node does not boot from this card. Luna finds the interface by its name, which must be the name that the kernel gives to the card")
	d.link = &link{name: cmp.Or(d.device.text, name), network: name, line: cmp.Or(d.device.line, d.hwaddr.line)}
	for _, key := range []string{"primary", "default"} {
		if v := f.take(key); v.isYes(false) {
			d.primary = w.track(f.node, v)
		}
	}
	d.readType(cmp.Or(f.take("type"), f.take("tags", "type")))
	d.mtu = f.take("mtu")
	cidr := f.take("ipcidr")
	ip := cmp.Or(f.take("ipaddr"), cidr)
	mask := cmp.Or(f.take("netmask"), f.take("prefix"))
	if bits, ok := strings.CutPrefix(cidr.text, ip.text+"/"); ok {
		mask = cmp.Or(mask, cidr.withText(bits))
	}
	if a, ok := w.address(ip, mask, f.take("gateway")); ok {
		if w.isOld && a.bits == 0 {
			a.bits = 24
		}
		d.addresses = append(d.addresses, a)
	}
	if a, ok := w.address(cmp.Or(f.take("ipaddr6"), f.take("ip6addr")), f.take("prefixlen6"), f.take("gateway6")); ok {
		a.bits = cmp.Or(a.bits, 64)
		d.addresses = append(d.addresses, a)
	}
	for _, tag := range f.keys("tags") {
		w.networkTag(d, tag)
	}
	return d
}

// readType sets the type. A bond-slave belongs to the bond whose name stands before the first '_' of its own name.
func (d *netdev) readType(kind value) {
	switch {
	case strings.EqualFold(kind.text, "bond-slave"):
		bond, _, _ := strings.Cut(d.network, "_")
		d.isOldStyle = d.master.text == ""
		d.master = cmp.Or(d.master, kind.withText(bond))
	case d.setType(kind.text):
		kind.use()
	default:
		kind.ifUnused("Luna has no such type of interfaces, so the interface gets the type " + d.kind())
	}
	if strings.Count(d.hwaddr.text, ":") >= 7 && d.kind() == plan.TypeEthernet {
		d.settings.Type = plan.TypeInfiniBand
	}
}

var nameserverTag = regexp.MustCompile(`^DNS[0-9]*$`)

// networkTag reads a tag of a device, if the network files of Warewulf use the tag.
func (w *warewulf) networkTag(d *netdev, tag string) {
	isRoute := strings.HasPrefix(tag, "route")
	if !isRoute && !nameserverTag.MatchString(tag) && !slices.Contains([]string{"vlan_id", "parent_device", "DNSSEARCH"}, tag) {
		return
	}
	switch v := d.rest.take("tags", tag).ifUnused(noAddress); {
	case v.text == "":
	case tag == "vlan_id":
		d.settings.VLAN = w.useNumber(v)
	case tag == "parent_device":
		d.settings.Parent = v.use()
	case len(d.addresses) == 0:
	case isRoute:
		d.settings.Routes = append(d.settings.Routes, strings.Replace(v.use(), ",", "=", 1))
	case tag == "DNSSEARCH":
		d.addresses[0].search = v
	default:
		d.addresses[0].nameservers = append(d.addresses[0].nameservers, v.words(" ,;")...)
	}
}

// hashingModes are the modes of a bond in which xmit_hash_policy has an effect.
var hashingModes = []string{"balance-xor", "2", "802.3ad", "4", "balance-tlb", "5"}

// setBondOptions sets the options that Warewulf writes for NetworkManager. In 4.5, the options are fixed.
func (d *netdev) setBondOptions(isFixed bool) {
	texts := map[string]string{"mode": "balance-rr", "miimon": "100"}
	if isFixed {
		texts["mode"] = "802.3ad"
	}
	var options []string
	for _, option := range inventory.LinkOptions[plan.TypeBond] {
		if option == "xmit_hash_policy" && slices.Contains(hashingModes, texts["mode"]) {
			texts[option] = "layer2+3"
		}
		tag := d.rest.take("tags", option).ifUnused("Warewulf 4.5 ignores this tag, so the bond gets its fixed options with mode=802.3ad")
		if !isFixed {
			texts[option] = cmp.Or(tag.use(), texts[option])
		}
		if texts[option] != "" {
			options = append(options, option+"="+texts[option])
		}
	}
	d.settings.Options = strings.Join(options, " ")
}
