package dns

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	miekg "github.com/miekg/dns"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
)

// TestUpdate verifies that a table has the records and the answers of completely built zones after random changes.
func TestUpdate(t *testing.T) {
	seeded.Halve(t)
	rapid.Check(t, func(t *rapid.T) {
		s, r := newServer(anyInventory(t), inventory.ClusterSettings{})
		names := map[string]bool{} // also the names of deleted records
		for step := range 8 {
			old := s.table.Load()
			was := contentOf(old)
			for i := range rapid.IntRange(1, 2).Draw(t, "changes") {
				tx := r.inv.Begin()
				anyChange(t, tx, inventory.ID(1000+2*step+i))
				r.inv = tx.Commit(r.inv.Index + 1)
			}
			s.refresh()
			got := s.table.Load()
			compareWithZones(t, got, r.inv, names)
			if contentOf(old) != was {
				t.Fatal("an update has changed the earlier table")
			}
			for name, z := range got.zones {
				if z.soa.Serial != serialOfZones(r.inv) && contentOf(got) != was {
					t.Fatalf("zone %s has the old serial number %d", name, z.soa.Serial)
				}
			}
		}
	})
}

func compareWithZones(t *rapid.T, got *table, inv *inventory.Inventory, names map[string]bool) {
	want := *got
	want.zones = map[string]*zoneTable{}
	zones, _ := new(builder).build(inv, hostsOf(inv), slices.Collect(inv.Heads()))
	for _, z := range zones {
		want.zones[miekg.CanonicalName(z.Name)] = newZoneTable(z, nil)
		for _, rr := range z.Records {
			name := rr.Header().Name
			names[name], names["x."+name], names[miekg.Fqdn(parent(name))] = true, true, true
		}
	}
	if contentOf(got) != contentOf(&want) {
		t.Fatalf("got %s\nwant %s", contentOf(got), contentOf(&want))
	}
	for name := range names {
		for _, rrtype := range []uint16{miekg.TypeA, miekg.TypeAAAA, miekg.TypePTR} {
			g, w := got.ask(name, rrtype), want.ask(name, rrtype)
			if g.Rcode != w.Rcode || !slices.Equal(sortedTexts(append(g.Answer, g.Extra...)), sortedTexts(append(w.Answer, w.Extra...))) {
				t.Fatalf("got %s\nwant %s", g, w)
			}
		}
	}
}

func sortedTexts(records []miekg.RR) (all []string) {
	for _, rr := range records {
		all = append(all, rr.String())
	}
	slices.Sort(all)
	return all
}

// contentOf returns the records of all zones without the SOA records.
func contentOf(t *table) string {
	all := map[string][]string{}
	for name, z := range t.zones {
		all[name] = sortedTexts(z.records())
	}
	return fmt.Sprint(all)
}

// anyChange changes a node, or an object with an effect on the records of nodes. The names are those of includes and heads.
func anyChange(t *rapid.T, tx *inventory.Tx, id inventory.ID) {
	network := *rapid.SampledFrom(slices.Collect(tx.Networks())).Draw(t, "network")
	name := rapid.SampledFrom([]string{"a", "WWW", "ns.b", "x.w", "h1", "q." + network.Name}).Draw(t, "name")
	nodes, kind := slices.Collect(tx.Nodes()), rapid.IntRange(0, 7).Draw(t, "kind")
	if len(nodes) == 0 || kind == 0 {
		network.Include = new("www CNAME b\nsub NS ns.b\n*.w A 10.0.0.1")
		tx.Put(&network)
		a := anyAddress(t, network.Prefix)
		tx.Put(&inventory.Head{ID: 1, Name: "h1", Address: a, Addresses: []netip.Prefix{netip.PrefixFrom(a, network.Prefix.Bits())}})
		return
	}
	n := *rapid.SampledFrom(nodes).Draw(t, "node")
	g, _ := tx.GroupByID(n.Group)
	_, taken := tx.Node(name)
	switch {
	case kind == 1:
		tx.Delete(&n)
	case kind == 2:
		tx.Put(inventory.Renamed(&network, fmt.Sprint("net", id)))
	case kind == 3:
		smaller := *g
		smaller.Interfaces = g.Interfaces[:1]
		tx.Put(&smaller)
	case kind < 6 && !taken:
		tx.Put(inventory.Renamed(&n, name))
	default:
		if kind == 6 && !taken {
			n.ID, n.Name = id, name
		}
		n.Interfaces = addresses{}
		for _, i := range g.Interfaces {
			in, _ := tx.NetworkByID(max(i.Network4, i.Network6))
			a := anyAddress(t, in.Prefix)
			if _, owned := tx.Owner(a); !owned {
				tx.Put(&inventory.Owner{Addr: a})
				n.Interfaces[i.ID] = inventory.Addresses{V4: a, V6: a} // only the family of the network counts
			}
		}
		tx.Put(&n)
	}
}

// TestUpdateWithoutEffect verifies that a setting of a node causes no new table, and so no transfer of zones.
func TestUpdateWithoutEffect(t *testing.T) {
	s, r := newServer(nodes(3), inventory.ClusterSettings{})
	old, _ := r.inv.Node("node002")
	n := *old
	n.LocalBoot = true
	if r.put(&n); s.refresh() != nil {
		t.Error("a new table after a change of localboot")
	}
}
