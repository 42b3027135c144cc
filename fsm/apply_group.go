package fsm

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

func cloneMap[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

// setGroups adds and changes groups. Nodes lose their addresses on deleted interfaces and on interfaces with a new
// network.
func (d *document) setGroups() error {
	for _, name := range d.doc.Names("group") {
		p := d.doc.Groups[name]
		old, ok := d.tx.Group(name)
		if !ok {
			id, err := add(d, "group", name, p, "osimage")
			if err != nil {
				return err
			}
			old = &inventory.Group{ID: id, Name: name, Interfaces: []inventory.Interface{}, GroupSettings: defaultGroup()}
		}
		g := *old
		p.Drop("osimage", "bmcsetup", "domain", "netboot", "interfaces").IntoFormat(&g, d.tx.Format())
		if err := d.setReferences(&g, p); err != nil {
			return err
		}
		if p.Has("interfaces") {
			if err := d.setInterfaces(&g, p.Value.Interfaces); err != nil {
				return err
			}
		}
		if boot, has := g.Interface(inventory.BootIF); has && !ok && !p.Has("domain") {
			g.Domain = cmp.Or(boot.Network4, boot.Network6)
		}
		if g.TorrentIF != nil {
			if _, has := g.Interface(*g.TorrentIF); !has {
				return inventory.Errorf(inventory.KindRefused, "group", name, "No such interface '%s'", *g.TorrentIF)
			}
		}
		d.tx.Put(&g)
	}
	return nil
}

func (d *document) setReferences(g *inventory.Group, p inventory.Patch[inventory.GroupSpec]) (err error) {
	if p.Has("osimage") {
		if g.OSImage, err = refer(d.tx, "osimage", p.Value.OSImage); err == nil && g.OSImage == 0 {
			err = inventory.NotFound("osimage", "")
		}
	}
	if p.Has("bmcsetup") && err == nil {
		g.BMCSetup, err = referOptional(d.tx, "bmcsetup", p.Value.BMCSetup)
	}
	if p.Has("netboot") && err == nil {
		g.Netboot, err = referOptional(d.tx, "netboot", p.Value.Netboot)
	}
	if p.Has("domain") && err == nil {
		g.Domain, err = referOptional(d.tx, "network", p.Value.Domain)
	}
	return err
}

// setInterfaces changes the interfaces in specs. The remaining interfaces stay, unless the mode replaces interfaces.
func (d *document) setInterfaces(g *inventory.Group, specs map[string]*inventory.Patch[inventory.InterfaceSpec]) error {
	had := g.Interfaces
	g.Interfaces = []inventory.Interface{}
	if !d.replaces() {
		g.Interfaces = slices.DeleteFunc(slices.Clone(had), func(i inventory.Interface) bool { _, named := specs[i.Name]; return named })
	}
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		p := specs[name]
		if p == nil { // the document deletes the interface
			continue
		}
		i := inventory.Interface{Name: name}
		if at := slices.IndexFunc(had, func(i inventory.Interface) bool { return i.Name == name }); at < 0 {
			i.ID = d.tx.NewID()
		} else if i.ID = had[at].ID; !d.replaces() {
			i = had[at]
		}
		p.Into(&i)
		for _, ref := range []struct{ field, network string }{{"4", p.Value.Network4}, {"6", p.Value.Network6}, {"network", p.Value.Network}} {
			if p.Has(ref.field) {
				if err := d.setInterfaceNetwork(g, &i, ref.field, ref.network); err != nil {
					return err
				}
			}
		}
		if _, taken := g.Interface(i.Name); taken {
			return inventory.Errorf(inventory.KindRefused, "group", g.Name, "Interface '%s' already exists", i.Name)
		}
		g.Interfaces = append(g.Interfaces, i)
	}
	slices.SortFunc(g.Interfaces, func(a, b inventory.Interface) int { return strings.Compare(a.Name, b.Name) })
	if err := g.CheckInterfaces(); err != nil {
		return err
	}
	if err := refuseEarlyBMCVLAN(d.tx, g); err != nil {
		return err
	}
	if !sameNetworks(had, g.Interfaces) || isFormat1(d.tx) {
		d.groups[g.ID] = true
	}
	for _, was := range had {
		at := slices.IndexFunc(g.Interfaces, func(i inventory.Interface) bool { return i.ID == was.ID })
		now := inventory.Interface{}
		if at >= 0 {
			now = g.Interfaces[at]
		}
		if g.TorrentIF != nil && *g.TorrentIF == was.Name && now.Name != was.Name {
			g.TorrentIF = nil
			if at >= 0 {
				g.TorrentIF = &now.Name
			}
		}
		if drop4, drop6 := was.Network4 != now.Network4, was.Network6 != now.Network6; drop4 || drop6 {
			freeInterface(d.tx, g, was.ID, drop4, drop6, d.former)
		}
	}
	return nil
}

// setInterfaceNetwork sets the IPv4 network (field "4") or the IPv6 network (field "6") of an interface. For the field
// "network", the prefix of the network determines the family.
func (d *document) setInterfaceNetwork(g *inventory.Group, i *inventory.Interface, field, name string) error {
	if name == "" {
		if field != "6" {
			i.Network4 = 0
		}
		if field != "4" {
			i.Network6 = 0
		}
		return nil
	}
	n, ok := d.tx.Network(name)
	switch {
	case !ok:
		return inventory.NotFound("network", name)
	case field != "network" && (field == "6") != n.Prefix.Addr().Is6():
		return inventory.Errorf(inventory.KindInvalid, "group", g.Name, "network '%s' (%s) of interface '%s' is not an IPv%s network", n.Name, n.Prefix, i.Name, field)
	case n.Prefix.Addr().Is6():
		i.Network6 = n.ID
	default:
		i.Network4 = n.ID
	}
	return nil
}

// assign allocates an address of the network for the node's interface.
func (a *allocator) assign(node *inventory.Node, i inventory.Interface, n *inventory.Network) error {
	addr, ok := a.allocate(n, inventory.Owner{Type: inventory.OwnerNode, ID: node.ID, Iface: i.ID})
	if !ok {
		return inventory.Errorf(inventory.KindInvalid, "node", node.Name, "Unable to allocate IP address for interface '%s': network '%s' (%s) has none left%s", i.Name, n.Name, n.Prefix, a.adviseRelease(n))
	}
	node.Interfaces[i.ID] = with(node.Interfaces[i.ID], n, addr)
	return nil
}

// freeInterface releases the addresses of an interface on every node of the group, and records the addresses in former.
func freeInterface(tx *inventory.Tx, g *inventory.Group, id inventory.ID, drop4, drop6 bool, former hostParts) {
	for _, old := range sortedByName(tx.NodesOf(g.ID)) {
		a, ok := old.Interfaces[id]
		if !ok {
			continue
		}
		node := *old
		node.Interfaces = cloneMap(old.Interfaces)
		if drop4 {
			former.record(tx, old.ID, id, a.V4)
			release(tx, a.V4)
			a.V4 = noAddress
		}
		if drop6 {
			former.record(tx, old.ID, id, a.V6)
			release(tx, a.V6)
			a.V6 = noAddress
		}
		setAddresses(node.Interfaces, id, a)
		tx.Put(&node)
	}
}

func sortedByName(nodes iter.Seq[*inventory.Node]) []*inventory.Node {
	return slices.SortedFunc(nodes, func(a, b *inventory.Node) int { return strings.Compare(a.Name, b.Name) })
}
