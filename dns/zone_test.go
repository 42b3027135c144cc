package dns

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/internal/golden"
	"github.com/clustervision/luna/inventory"
)

var (
	ip     = netip.MustParseAddr
	prefix = netip.MustParsePrefix
)

// state returns an inventory with the objects, at index 7.
func state(objects ...any) *inventory.Inventory {
	tx := inventory.Empty().Begin()
	for _, o := range objects {
		tx.Put(o)
	}
	return tx.Commit(7)
}

type addresses = map[inventory.ID]inventory.Addresses

// site has nodes in two networks, devices, and an include (check 59 and check 60 in test/conformance/CHECKS.md).
func site() *inventory.Inventory {
	objects := []any{
		&inventory.Network{
			ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/16"), NSHostname: "master", NSIP: ip("10.30.255.254"), Include: new("\tMX 10 mail ; the site's\nmail A 10.30.200.1\nwww 300 IN CNAME node001\n_ldap._tcp SRV 0 5 389 master\nnote TXT \"one; two\"\n$GENERATE 1-2 gpu$ A 10.30.201.$\n"), RevInclude: new("1.200 PTR mail.cluster."),
		},
		&inventory.Network{ID: 11, Name: "ipmi", Prefix: prefix("10.31.0.0/24"), NSHostname: "master", NSIP: ip("10.31.0.254")},
		&inventory.Group{ID: 40, Name: "compute", Domain: 10, Interfaces: []inventory.Interface{
			{ID: 1, Name: inventory.BootIF, Network4: 10}, {ID: 2, Name: inventory.BMC, Network4: 11},
		}},
		&inventory.Switch{ID: 60, Name: "switch01", Network: 11, Addr: ip("10.31.0.101")},
		&inventory.OtherDev{ID: 70, Name: "pdu_1", Connected: map[inventory.ID]netip.Addr{10: ip("10.30.100.1"), 11: ip("10.31.0.102")}},
	}
	for i := range 3 {
		objects = append(objects, &inventory.Node{
			ID: inventory.ID(51 + i), Name: fmt.Sprintf("node%03d", i+1), Group: 40,
			Interfaces: addresses{1: {V4: netip.AddrFrom4([4]byte{10, 30, 0, byte(1 + i)})}, 2: {V4: netip.AddrFrom4([4]byte{10, 31, 0, byte(1 + i)})}},
		})
	}
	return state(objects...)
}

// sixteen has ten nodes in a /16 (check 62).
func sixteen() *inventory.Inventory { return nodes(10) }

// nodes returns n nodes in two networks.
func nodes(n int) *inventory.Inventory {
	objects := []any{
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.50.0.0/16"), NSHostname: "master", NSIP: ip("10.50.255.254")},
		&inventory.Network{ID: 11, Name: "ipmi", Prefix: prefix("10.51.0.0/16"), NSHostname: "master", NSIP: ip("10.51.255.254")},
		&inventory.Group{ID: 40, Name: "compute", Interfaces: []inventory.Interface{
			{ID: 1, Name: inventory.BootIF, Network4: 10}, {ID: 2, Name: inventory.BMC, Network4: 11},
		}},
	}
	a, bmc := ip("10.50.0.1"), ip("10.51.0.1")
	for i := range n {
		objects = append(objects, &inventory.Node{
			ID: inventory.ID(51 + i), Name: fmt.Sprintf("node%03d", i+1), Group: 40, Interfaces: addresses{1: {V4: a}, 2: {V4: bmc}},
		})
		a, bmc = a.Next(), bmc.Next()
	}
	return state(objects...)
}

// interfaces has groups with several interfaces in one network (check 61). In one group, two names differ only in case.
func interfaces() *inventory.Inventory {
	return state(
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/24"), NSHostname: "master", NSIP: ip("10.30.0.254")},
		&inventory.Network{ID: 11, Name: "data", Prefix: prefix("10.31.0.0/24"), NSHostname: "master", NSIP: ip("10.31.0.254")},
		&inventory.Group{ID: 40, Name: "fast", Interfaces: []inventory.Interface{
			{ID: 1, Name: inventory.BMC, Network4: 10}, {ID: 2, Name: inventory.BootIF, Network4: 10}, {ID: 3, Name: "ib0.8001", Network4: 11},
		}},
		&inventory.Group{ID: 41, Name: "odd", Interfaces: []inventory.Interface{
			{ID: 4, Name: inventory.BMC, Network4: 10}, {ID: 5, Name: "Eth0", Network4: 10}, {ID: 6, Name: "eth0", Network4: 10},
		}},
		&inventory.Node{ID: 51, Name: "fast1", Group: 40, Interfaces: addresses{1: {V4: ip("10.30.0.1")}, 2: {V4: ip("10.30.0.2")}, 3: {V4: ip("10.31.0.1")}}},
		&inventory.Node{ID: 52, Name: "odd1", Group: 41, Interfaces: addresses{4: {V4: ip("10.30.0.3")}, 5: {V4: ip("10.30.0.4")}, 6: {V4: ip("10.30.0.5")}}},
	)
}

// six has IPv6 networks: addresses without "::" (bug 12), prefix lengths within a nibble, and a node with
// IPv4 and IPv6.
func six() *inventory.Inventory {
	return state(
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/24"), NSHostname: "master", NSIP: ip("10.30.0.254")},
		&inventory.Network{ID: 11, Name: "six", Prefix: prefix("2001:db8:5::/64"), NSHostname: "master", NSIP: ip("2001:db8:5:0:ffff:ffff:ffff:fffe")},
		&inventory.Network{ID: 12, Name: "small", Prefix: prefix("2001:db8:1:2:3:4:5:0/112"), NSHostname: "master", NSIP: ip("2001:db8:1:2:3:4:5:fffe"), RevInclude: new("7.0.0 PTR extra.small.\n")},
		&inventory.Network{ID: 13, Name: "tiny", Prefix: prefix("2001:db8:1:2:3:4:6:4/126"), NSHostname: "master", NSIP: ip("2001:db8:1:2:3:4:6:6")},
		&inventory.Group{ID: 40, Name: "compute", Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network4: 10, Network6: 11}, {ID: 2, Name: "eth1", Network6: 12}}},
		&inventory.Node{ID: 51, Name: "node001", Group: 40, Interfaces: addresses{1: {V4: ip("10.30.0.1"), V6: ip("2001:db8:5::1")}, 2: {V6: ip("2001:db8:1:2:3:4:5:1")}}},
	)
}

// shared has networks that share a reverse zone, because their prefixes end within an octet.
func shared() *inventory.Inventory {
	return state(
		&inventory.Network{ID: 10, Name: "b", Prefix: prefix("10.50.32.0/19"), NSHostname: "nsb", NSIP: ip("10.50.63.254"), RevInclude: new("9.40 PTR x.b.\n")},
		&inventory.Network{ID: 11, Name: "a", Prefix: prefix("10.50.0.0/19"), NSHostname: "nsa", NSIP: ip("10.50.31.254"), RevInclude: new("9.9 PTR x.a.\n1.32 PTR dev.b.\n2.32 PTR other.b.\n")},
		&inventory.Network{ID: 12, Name: "c", Prefix: prefix("10.50.64.0/24"), NSHostname: "nsc", NSIP: ip("10.50.64.254")},
		&inventory.OtherDev{ID: 70, Name: "dev", Connected: map[inventory.ID]netip.Addr{10: ip("10.50.32.1")}},
		&inventory.OtherDev{ID: 71, Name: "dev2", Connected: map[inventory.ID]netip.Addr{10: ip("10.50.32.2")}},
	)
}

// short has networks with prefixes of less than an octet or nibble (bug 32).
func short() *inventory.Inventory {
	return state(
		&inventory.Network{ID: 10, Name: "wide", Prefix: prefix("10.0.0.0/7"), NSHostname: "master", NSIP: ip("11.255.255.254"), RevInclude: new("9.9.9 PTR x.wide.\n")},
		&inventory.Network{ID: 11, Name: "wide6", Prefix: prefix("2000::/3"), NSHostname: "master", NSIP: ip("3fff:ffff:ffff:ffff:ffff:ffff:ffff:fffe")},
		&inventory.OtherDev{ID: 70, Name: "dev", Connected: map[inventory.ID]netip.Addr{10: ip("10.0.0.1"), 11: ip("2000::1")}},
	)
}

// odd has all problems that cause a notice.
func odd() *inventory.Inventory {
	return state(
		&inventory.Head{ID: 31, Name: "h1.site", Address: ip("10.30.0.254"), Addresses: []netip.Prefix{prefix("10.30.0.254/24")}},
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/24"), NSIP: ip("10.30.0.254")},                  // the name server is a head
		&inventory.Network{ID: 11, Name: "ipmi", Prefix: prefix("10.31.0.0/24"), NSHostname: "a..b", NSIP: ip("10.31.0.254")}, // no name
		&inventory.Network{ID: 13, Name: "far", Prefix: prefix("10.33.0.0/24"), NSHostname: "master", NSIP: ip("10.30.0.254")},
		&inventory.Network{ID: 14, Name: "Cluster", Prefix: prefix("10.34.0.0/24"), NSHostname: "master", NSIP: ip("10.34.0.254")},
		&inventory.Network{ID: 15, Name: "dot.", Prefix: prefix("10.35.0.0/24"), NSHostname: "master", NSIP: ip("10.35.0.254")},
		&inventory.Network{ID: 16, Name: "rack1.cluster", Prefix: prefix("10.36.0.0/24"), NSHostname: "master", NSIP: ip("10.36.0.254")},
		&inventory.OtherDev{ID: 70, Name: "x..y", Connected: map[inventory.ID]netip.Addr{10: ip("10.30.0.1")}},
		&inventory.OtherDev{ID: 71, Name: "twin", Connected: map[inventory.ID]netip.Addr{10: ip("10.30.0.2")}},
		&inventory.Switch{ID: 60, Name: "Twin", Network: 10, Addr: ip("10.30.0.3")},
		&inventory.Switch{ID: 61, Name: "sw.rack1", Network: 10, Addr: ip("10.30.0.4")},
	)
}

func TestGolden(t *testing.T) {
	for name, inv := range map[string]*inventory.Inventory{
		"site": site(), "sixteen": sixteen(), "interfaces": interfaces(), "six": six(), "shared": shared(), "short": short(), "odd": odd(),
	} {
		t.Run(name, func(t *testing.T) {
			files, notices, err := Files(inv, "/etc/named.luna.zones", "/var/named")
			if err != nil {
				t.Fatal(err)
			}
			var got strings.Builder
			for _, n := range notices {
				fmt.Fprintf(&got, "notice: %s: %s\n", n.Network, n.Text)
			}
			for _, f := range files {
				fmt.Fprintf(&got, "-- %s --\n%s", f.Path, f.Text)
			}
			golden.Check(t, "testdata/"+name+".txt", []byte(got.String()))
			loads(t, inv)
		})
	}
}

// A new network gets the head that took the command as its ns_hostname, and its last address as ns_ip.
func TestNameOfAHeadLeadsToIt(t *testing.T) {
	network := func(id inventory.ID, name, subnet, server, address string) *inventory.Network {
		return &inventory.Network{ID: id, Name: name, Prefix: prefix(subnet), NSHostname: server, NSIP: ip(address)}
	}
	inv := state(
		&inventory.Head{ID: 1, Name: "h1.site", Address: ip("10.30.0.1"), Addresses: []netip.Prefix{prefix("10.30.0.1/24"), prefix("10.60.0.254/24")}},
		&inventory.Head{ID: 2, Name: "h2", Address: ip("10.30.0.2"), Addresses: []netip.Prefix{prefix("10.60.0.253/24"), prefix("10.70.0.2/24"), prefix("10.70.0.254/24")}},
		network(10, "cluster", "10.30.0.0/24", "H1", "10.30.0.254"),
		network(11, "storage", "10.60.0.0/24", "h2", "10.60.0.254"),
		network(12, "routed", "10.40.0.0/24", "h1.routed", "10.40.0.254"),
		network(13, "floating", "10.50.0.0/24", "master", "10.50.0.254"),
		network(14, "second", "10.70.0.0/24", "h2", "10.70.0.254"),
	)
	addresses := Addresses(inv)
	for name, want := range map[string]string{
		"h1.cluster": "10.30.0.1", "h2.cluster": "10.30.0.2", "h1.storage": "10.60.0.254", "h2.storage": "10.60.0.253",
		"h1.routed": "10.30.0.1", "master.floating": "10.50.0.254", "h2.second": "10.70.0.254",
		"cluster": "10.30.0.254", "storage": "10.60.0.254",
	} {
		if got := addresses[name]; len(got) != 1 || got[0] != ip(want) {
			t.Errorf("%s has the addresses %v, want %s", name, got, want)
		}
	}
	loads(t, inv)
}

// The serial number is the index, modulo 2^32.
func TestSerial(t *testing.T) {
	for _, test := range []struct {
		index uint64
		want  uint32
	}{{1, 1}, {7_000_000, 7_000_000}, {1<<32 + 5, 5}} {
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/16"), NSHostname: "master", NSIP: ip("10.30.255.254")})
		zones, _ := Zones(tx.Commit(test.index))
		for _, z := range zones {
			if soa := z.Records[0].(*miekg.SOA); soa.Serial != test.want {
				t.Errorf("index %d, zone %s: serial %d, want %d", test.index, z.Name, soa.Serial, test.want)
			}
		}
	}
}

// If the name of an object ends with the name of the network, the domain is not added again.
func TestNamesWithDomain(t *testing.T) {
	zones, notices := Zones(state(
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/24"), NSHostname: "master.cluster", NSIP: ip("10.30.0.254")},
		&inventory.Group{ID: 40, Name: "compute", Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BMC, Network4: 10}, {ID: 2, Name: inventory.BootIF, Network4: 10}}},
		&inventory.Node{ID: 51, Name: "node001.cluster", Group: 40, Interfaces: addresses{1: {V4: ip("10.30.0.1")}, 2: {V4: ip("10.30.0.2")}}},
		&inventory.Switch{ID: 60, Name: "sw1.cluster", Network: 10, Addr: ip("10.30.0.3")},
	))
	got := map[string]string{}
	for _, z := range zones {
		for _, rr := range z.Records {
			if a, ok := rr.(*miekg.A); ok {
				got[a.Hdr.Name] = a.A.String()
			}
		}
	}
	want := map[string]string{
		"cluster.": "10.30.0.254", "master.cluster.": "10.30.0.254", "sw1.cluster.": "10.30.0.3",
		"node001-bmc.cluster.": "10.30.0.1", "node001-bootif.cluster.": "10.30.0.2", "node001.cluster.": "10.30.0.2",
	}
	if diff := cmp.Diff(want, got); diff != "" || len(notices) > 0 {
		t.Errorf("the zone differs (-want +got), notices %v:\n%s", notices, diff)
	}
}

// TestReverseOfMappedAddress verifies the reverse name of an address in ::/80, which looks like an IPv4 address.
func TestReverseOfMappedAddress(t *testing.T) {
	owner, zone := cut(ip("::ffff:10.0.0.254"), 80)
	if want := strings.Repeat("0.", 20) + "ip6.arpa."; zone != want || owner != "e.f.0.0.0.0.a.0.f.f.f.f."+want {
		t.Errorf("got %s in %s", owner, zone)
	}
}
