package luna12

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// group is a converted group.
type group struct {
	name       string
	interfaces []groupInterface // by name
}

// groupInterface is an interface of a group.
type groupInterface struct {
	key  string // in 1.2; nodes refer to the interface by this key
	name string
	nets [2]*network // by family; nil: none
}

// family is the index of an address family.
type family int

const (
	v4 family = iota
	v6
)

func (f family) String() string { return [...]string{"IPv4", "IPv6"}[f] }

// makeGroups converts the groups whose osimage exists.
func (c *converter) makeGroups() {
	var kept []Group
	for _, old := range c.db.Groups {
		if c.images[old.OSImage.ID] == "" {
			c.about("group", old.Name.Value).report(Dropped, "its osimage does not exist. Its nodes are dropped too")
			continue
		}
		kept = append(kept, old)
	}
	names := renamed(c, "group", kept)
	for i, old := range kept {
		s, g := c.about("group", old.Name.Value), &group{name: names[i]}
		remember(c.groups, old.ID, g)
		spec := inventory.GroupSpec{
			OSImage:    c.images[old.OSImage.ID],
			PreScript:  s.optionalText("prescript", old.PreScript),
			PartScript: s.optionalText("partscript", old.PartScript),
			PostScript: s.optionalText("postscript", old.PostScript),
			Comment:    s.optionalText("comment", old.Comment),
		}
		torrentIF := ""
		spec.Interfaces, torrentIF = s.interfaces(old, g)
		if torrentIF != "" {
			spec.TorrentIF = &torrentIF
		} else if old.TorrentIF.Value != "" {
			s.report(Adjusted, "its torrent_if '%s' is none of its interfaces: it is unset now", printable(old.TorrentIF.Value))
		}
		if name, ok := c.setups[old.BMCSetup.ID]; ok {
			spec.BMCSetup = &name
		} else if old.BMCSetup != (Ref{}) {
			s.report(Adjusted, "its bmcsetup does not exist: it has none now")
		}
		if n := c.network(old.Domain); n != nil {
			spec.Domain = &n.name
		} else if old.Domain != (Ref{}) {
			s.report(Adjusted, "the network of its domain does not exist: it has no domain now")
		}
		c.doc.Groups[g.name] = inventory.Whole(spec)
	}
}

// interfaces converts the interfaces of a group. torrentIF is the new name of its torrent_if, or "".
func (s subject) interfaces(old Group, g *group) (_ map[string]*inventory.Patch[inventory.InterfaceSpec], torrentIF string) {
	keys := slices.SortedFunc(maps.Keys(old.Interfaces), func(a, b string) int {
		return cmp.Or(cmp.Compare(old.Interfaces[a].Name.Value, old.Interfaces[b].Name.Value), cmp.Compare(a, b))
	})
	before := make([]string, len(keys))
	for i, key := range keys {
		before[i] = old.Interfaces[key].Name.Value
	}
	after := names("interface", before, func(i int, now, why string) {
		s.report(Adjusted, "the name of its interface '%s' is '%s' now: %s", printable(before[i]), now, why)
	})
	specs := map[string]*inventory.Patch[inventory.InterfaceSpec]{}
	for i, key := range keys {
		o, in, spec := old.Interfaces[key], groupInterface{key: key, name: after[i]}, inventory.InterfaceSpec{}
		if before[i] == old.TorrentIF.Value && torrentIF == "" {
			torrentIF = after[i]
		}
		if n := s.interfaceNet(after[i], v4, o.Network.V4); n != nil {
			in.nets[v4], spec.Network4 = n, n.name
		}
		if n := s.interfaceNet(after[i], v6, o.Network.V6); n != nil {
			in.nets[v6], spec.Network6 = n, n.name
		}
		spec.Params = s.text("the text of parameters of "+after[i], o.Params)
		g.interfaces = append(g.interfaces, in)
		specs[after[i]] = new(inventory.Given(spec))
	}
	s.plainInterfaces(specs)
	return specs, torrentIF
}

// plainInterfaces makes each interface an ethernet interface whose name implies an invalid bond, bridge or VLAN, such as
// bond0.100 in a group without bond0. As in 1.2, the operating system or the parameters create the device.
func (s subject) plainInterfaces(specs map[string]*inventory.Patch[inventory.InterfaceSpec]) {
	var all []inventory.Interface
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		all = append(all, inventory.Interface{Name: name})
	}
	for i := range all {
		g := inventory.Group{Name: "group", Interfaces: all}
		if g.CheckInterfaces() == nil {
			return
		}
		if all[i].Resolve(all[i].Name).Parent != "" {
			all[i].Type = plan.TypeEthernet
			spec := specs[all[i].Name].Value
			spec.Type = plan.TypeEthernet
			*specs[all[i].Name] = inventory.Given(spec)
			s.report(Adjusted, "the type of its interface '%s' is ethernet now: the operating system must create the device", all[i].Name)
		}
	}
}

// interfaceNet returns the network of one family of an interface, or nil.
func (s subject) interfaceNet(name string, f family, r Ref) *network {
	if r == (Ref{}) {
		return nil
	}
	n := s.c.network(r)
	switch {
	case n == nil:
		s.report(Adjusted, "the %s network of its interface '%s' does not exist: the interface has no such network now", f, name)
	case n.prefix.Addr().Is4() != (f == v4):
		s.report(Adjusted, "the %s network of its interface '%s' was %s: the interface has no such network now", f, name, n)
		return nil
	}
	return n
}

// nodes converts the nodes whose group exists.
func (c *converter) nodes() {
	var kept []Node
	dropped := map[bson.ObjectID]string{}
	for _, old := range c.db.Nodes {
		s := c.about("node", old.Name.Value)
		switch {
		case c.groups[old.Group.ID] == nil:
			s.report(Dropped, "its group does not exist")
		case !old.Linked && !old.hasAddress():
			s.report(Dropped, "its creation has failed in 1.2, which did not list it, and it has no address")
		default:
			kept = append(kept, old)
			continue
		}
		dropped[old.ID] = old.Name.Value
	}
	names, ids := renamed(c, "node", kept), map[bson.ObjectID]string{}
	for i, old := range kept {
		remember(ids, old.ID, names[i])
	}
	macs := c.macs(ids, dropped)
	for i, old := range kept {
		s, name, g := c.about("node", old.Name.Value), names[i], c.groups[old.Group.ID]
		spec := inventory.NodeSpec{
			Group: g.name, Interfaces: s.addresses(old.Interfaces, name, g),
			Port:      s.optionalLine("port", old.Port),
			LocalBoot: old.LocalBoot.Or(false),
			SetupBMC:  old.SetupBMC.Or(true),
			Service:   old.Service.Or(false),
			Comment:   s.optionalText("comment", old.Comment),
		}
		if mac, ok := macs[name]; ok {
			spec.MAC = &mac
		}
		if sw, ok := c.switches[old.Switch.ID]; ok {
			spec.Switch = &sw
		} else if old.Switch != (Ref{}) {
			s.report(Adjusted, "its switch does not exist: it has none now")
		}
		c.doc.Nodes[name] = inventory.Whole(spec).Drop("tags")
	}
}

// hasAddress reports whether the node has an address.
func (n *Node) hasAddress() bool {
	for _, a := range n.Interfaces {
		if !a.V4.unset() || !a.V6.unset() {
			return true
		}
	}
	return false
}

// unset reports whether an offset is unset. In 1.2, 0 is an unset offset too.
func (n Number) unset() bool { return n.Int == nil || n.Int.Sign() == 0 }

// addresses returns the node's addresses by interface. A node gets a free address for each network without an address.
func (s subject) addresses(old map[string]Addresses, name string, g *group) map[string]inventory.Addresses {
	docs, known := map[string]inventory.Addresses{}, map[string]bool{}
	for _, in := range g.interfaces {
		known[in.key] = true
		doc := inventory.Addresses{
			V4: s.address(name, in, v4, old[in.key].V4),
			V6: s.address(name, in, v6, old[in.key].V6),
		}
		if doc != (inventory.Addresses{}) {
			docs[in.name] = doc
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		if a := old[key]; !known[key] && (!a.V4.unset() || !a.V6.unset()) {
			s.report(Dropped, "it had addresses on an interface that its group does not have (%s)", printable(key))
		}
	}
	return docs
}

// address returns the IPv4 or IPv6 address of the node on an interface. Without an address, the result is invalid.
func (s subject) address(name string, in groupInterface, f family, offset Number) (none netip.Addr) {
	n := in.nets[f]
	if n == nil {
		if !offset.unset() {
			s.report(Dropped, "it had an %s address on '%s', which has no such network", f, in.name)
		}
		return none
	}
	next := func(format string, args ...any) netip.Addr {
		n.in.needs++
		s.report(Adjusted, format+": it gets a free address of %s on '%s'", append(args, n, in.name)...)
		return none
	}
	if offset.unset() {
		return next("it has no address")
	}
	a, ok := n.address(offset)
	switch {
	case !ok:
		return next("its address %s is outside of the network", n.shown(offset))
	case a == s.c.frontend:
		return next("its address %s is the frontend address", a)
	case n.in.pool.Contains(a):
		return next("its address %s is in the DHCP range", a)
	}
	if has, free := s.c.claim(a, "node '"+name+"'"); !free {
		return next("its address %s is that of %s", a, has)
	}
	return a
}

// macs returns the MAC addresses by the new names of the nodes. ids has the new names of imported nodes, and dropped
// the old names of the others.
func (c *converter) macs(ids, dropped map[bson.ObjectID]string) map[string]inventory.MAC {
	macs, owner := map[string]inventory.MAC{}, map[inventory.MAC]string{}
	for _, old := range c.db.MACs {
		s, id := c.about("mac", old.MAC.Value), old.Node.ID
		mac, err := inventory.ParseMAC(old.MAC.Value)
		name, ok := ids[id]
		switch {
		case !ok && dropped[id] != "":
			s.report(Dropped, "its node '%s' is not imported", printable(dropped[id]))
		case !ok:
			s.report(Dropped, "its node does not exist")
		case err != nil:
			s.report(Dropped, "%s: node '%s' has no MAC address now", oneLine(err.Error()), name)
		case macs[name] != "":
			s.report(Dropped, "node '%s' already has %s", name, macs[name])
		case owner[mac] != "":
			s.report(Dropped, "node '%s' has this address, and node '%s' had it too", owner[mac], name)
		default:
			macs[name], owner[mac] = mac, name
		}
	}
	return macs
}
