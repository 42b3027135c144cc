package dns

import (
	"maps"
	"net/netip"
	"slices"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// sources are the types of the objects that change a table, without nodes.
var sources = [...]string{"cluster", "network", "group", "switch", "otherdev", "head"}

// updater makes the tables of a Server. For a changed node, an updater replaces only the records of the node.
type updater struct {
	inv     *inventory.Inventory // of the last update
	table   *table
	namings namings
	nodes   nodeZones
	// asked has the canonical names at which a node has an effect on other records: on lines of includes, and on heads.
	asked map[string]bool
}

// update returns the table for an inventory, or nil if the last table is still right. The table is empty if DNS is off.
func (u *updater) update(inv *inventory.Inventory) *table {
	rebuild := u.inv == nil || slices.ContainsFunc(sources[:], func(object string) bool { return inv.Revision(object) != u.inv.Revision(object) })
	if c, ok := inv.Cluster(); !ok || !c.DNS {
		if *u = (updater{inv: inv}); !rebuild {
			return nil
		}
		return &table{}
	}
	next := u.namings
	if rebuild {
		next = namingsOf(inv)
	}
	changed, affectsOthers := u.updateNodes(inv, next, rebuild)
	u.inv, u.namings = inv, next
	switch {
	case rebuild || affectsOthers:
		u.table = u.build()
	case changed:
		u.table = u.table.with(u.nodes, serialOfZones(inv))
	default:
		return nil
	}
	return u.table
}

// updateNodes replaces the records of changed nodes. If newNamings is set, the namings may have changed too.
func (u *updater) updateNodes(inv *inventory.Inventory, next namings, newNamings bool) (changed, affectsOthers bool) {
	if !newNamings && inv.Revision("node") == u.inv.Revision("node") {
		return false, false
	}
	ids, known := inv.NodesChangedSince(u.inv)
	if !known || u.nodes == nil {
		e := nodeZones{}.edit()
		for n := range inv.Nodes() {
			e.add(next.records(n))
		}
		u.nodes = e.zones
		return true, true
	}
	if newNamings {
		for group := range next {
			if !slices.Equal(next[group], u.namings[group]) {
				for n := range inv.NodesOf(group) {
					ids = append(ids, n.ID)
				}
			}
		}
	}
	var removed, added []zonedRecord
	for _, id := range ids {
		before, _ := u.inv.NodeByID(id)
		after, _ := inv.NodeByID(id)
		if was, is := u.namings.records(before), next.records(after); !slices.Equal(was, is) {
			removed, added = append(removed, was...), append(added, is...)
		}
	}
	e := u.nodes.edit()
	e.remove(removed) // first, because a node can take the name and the address of another node
	e.add(added)
	affects := func(r zonedRecord) bool { return u.asked[r.name] || u.nodes[r.zone] == nil || e.zones[r.zone] == nil }
	affectsOthers = slices.ContainsFunc(removed, affects) || slices.ContainsFunc(added, affects)
	u.nodes = e.zones
	return len(e.copied) > 0, affectsOthers
}

// build makes a table around the present records of the nodes.
func (u *updater) build() *table {
	c, _ := u.inv.Cluster()
	t := &table{zones: map[string]*zoneTable{}, forwarders: Forwarders(u.inv), secondaries: c.DNSSecondaries}
	t.mtus = map[netip.Prefix]int{}
	u.asked = map[string]bool{}
	b := &builder{nodes: u.nodes, asked: u.asked}
	zones, _ := b.build(u.inv, hostsWith(u.inv, nil), slices.Collect(u.inv.Heads()))
	for _, z := range zones {
		t.zones[miekg.CanonicalName(z.Name)] = newZoneTable(z, u.nodes)
	}
	for n := range u.inv.Networks() {
		t.clients = append(t.clients, n.Prefix)
		if n.MTU != nil {
			t.mtus[n.Prefix] = *n.MTU
		}
		if n.HasZone() {
			t.withZone = append(t.withZone, n.Prefix)
		}
	}
	for h := range u.inv.Heads() {
		t.clients = append(t.clients, netip.PrefixFrom(h.Address, h.Address.BitLen()))
		for _, p := range h.Addresses {
			t.clients = append(t.clients, netip.PrefixFrom(p.Addr(), p.Addr().BitLen()))
		}
	}
	return t
}

// with returns a copy of the table with new records of nodes and a new serial number.
func (t *table) with(nodes nodeZones, serial uint32) *table {
	next := *t
	next.zones = maps.Clone(t.zones)
	for name, old := range t.zones {
		z, soa := *old, *old.soa
		soa.Serial = serial
		z.soa, z.nodes = &soa, nodes
		next.zones[name] = &z
	}
	return &next
}
