package boot

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestStatedRoutes gives a node a campus network on eno2. The heads are in the network cluster, and rack4 is behind a router.
func TestStatedRoutes(t *testing.T) {
	const cluster, rack4, campus, campus6 = 10, 70, 71, 72
	for name, test := range map[string]struct {
		bootsIn            inventory.ID
		bootif, eno2, want string
	}{
		"none":     {cluster, "", "", "BOOTIF 10.30.255.254, eno2 2001:db8::1"},
		"campus":   {cluster, "", "0.0.0.0/0=192.0.2.1", "BOOTIF 10.40.0.0/16=10.30.255.254, eno2 2001:db8::1, eno2 0.0.0.0/0=192.0.2.1"},
		"IPv6":     {cluster, "", "::/0=fe80::1", "BOOTIF 10.30.255.254, eno2 ::/0=fe80::1, eno2 fd00:30::/64=2001:db8::1"},
		"routed":   {rack4, "", "0.0.0.0/0=192.0.2.1", "BOOTIF 10.30.0.0/16=10.40.255.254, eno2 2001:db8::1, eno2 0.0.0.0/0=192.0.2.1"},
		"covered":  {rack4, "10.0.0.0/8=10.40.0.9", "0.0.0.0/0=192.0.2.1", "BOOTIF 10.0.0.0/8=10.40.0.9, eno2 2001:db8::1, eno2 0.0.0.0/0=192.0.2.1"},
		"same":     {rack4, "0.0.0.0/0=10.40.255.254", "", "BOOTIF 0.0.0.0/0=10.40.255.254, eno2 2001:db8::1"},
		"two":      {rack4, "0.0.0.0/0=10.40.255.254", "0.0.0.0/0=192.0.2.1", "BOOTIF 0.0.0.0/0=10.40.255.254, eno2 2001:db8::1"},
		"repeated": {cluster, "", "10.9.0.0/16=192.0.2.1 10.9.0.0/16=192.0.2.2", "BOOTIF 10.30.255.254, eno2 2001:db8::1, eno2 10.9.0.0/16=192.0.2.1"},
		"itself":   {cluster, "", "0.0.0.0/0=192.0.2.10", "BOOTIF 10.30.255.254, eno2 2001:db8::1"},
		"stale":    {cluster, "", "0.0.0.0/0=198.51.100.1", "BOOTIF 10.30.255.254, eno2 2001:db8::1"},
	} {
		tx := fixture().Begin()
		add := func(id inventory.ID, name, prefix, gateway string) {
			n := &inventory.Network{ID: id, Name: name}
			n.Prefix, n.Gateway, n.DHCP = netip.MustParsePrefix(prefix), new(netip.MustParseAddr(gateway)), new(id == rack4)
			tx.Put(n)
		}
		add(rack4, "rack4", "10.40.0.0/16", "10.40.255.254")
		add(campus, "campus", "192.0.2.0/24", "192.0.2.254")
		add(campus6, "campus6", "2001:db8::/64", "2001:db8::1")
		g := &inventory.Group{Interfaces: []inventory.Interface{
			{ID: 1, Name: inventory.BootIF, Network4: test.bootsIn},
			{ID: 2, Name: "eno2", Network4: campus, Network6: campus6},
		}}
		g.Interfaces[0].Routes, g.Interfaces[1].Routes = strings.Fields(test.bootif), strings.Fields(test.eno2)
		own := map[inventory.ID]string{cluster: "10.30.0.10", rack4: "10.40.0.10"}
		n := &inventory.Node{Interfaces: map[inventory.ID]inventory.Addresses{
			1: {V4: netip.MustParseAddr(own[test.bootsIn])},
			2: {V4: netip.MustParseAddr("192.0.2.10"), V6: netip.MustParseAddr("2001:db8::10")},
		}}
		var got []string
		for _, i := range (Site{Inventory: tx.Commit(2)}).planInterfaces(n, g) {
			for _, gateway := range []netip.Addr{i.Gateway, i.Gateway6} {
				if gateway.IsValid() {
					got = append(got, i.Name+" "+gateway.String())
				}
			}
			for _, route := range i.Routes {
				got = append(got, i.Name+" "+route)
			}
		}
		if text := strings.Join(got, ", "); text != test.want {
			t.Errorf("%s: got %s, want %s", name, text, test.want)
		}
	}
}
