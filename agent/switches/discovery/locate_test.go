package discovery

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
)

func port(number int, neighbor string, macs ...inventory.MAC) Port {
	return Port{Number: number, Name: fmt.Sprintf("ge-0/0/%d", number), Neighbor: neighbor, Count: len(macs), MACs: macs}
}

// TestLocate verifies each rule with a machine m on port 1 of switch leaf. The switch spine shows m on port 9.
func TestLocate(t *testing.T) {
	const m, bmc, other, another, leafMAC = inventory.MAC("52:54:00:00:00:01"), "52:54:00:00:00:02", "52:54:00:00:00:03", "52:54:00:00:00:04", "02:00:00:00:00:01"
	for name, test := range map[string]struct {
		leaf, spine Table
		want        string // places, with the reason for an uplink
	}{
		"one switch":    {Table{Ports: []Port{port(1, "", m)}}, Table{}, "leaf 1"},
		"LLDP":          {Table{SysName: "leaf.example.org", Ports: []Port{port(1, "", m, bmc)}}, Table{Ports: []Port{port(9, "Leaf.example.org", m)}}, "leaf 1"},
		"LLDP, by name": {Table{Ports: []Port{port(1, "", m, bmc)}}, Table{Ports: []Port{port(9, "leaf", m)}}, "leaf 1"},
		"the machine has LLDP": {
			Table{Ports: []Port{port(1, "node001", m)}}, Table{Ports: []Port{port(9, "leaf", m, other)}}, "leaf 1",
		},
		"address of the switch": {Table{Own: []inventory.MAC{leafMAC}, Ports: []Port{port(1, "", m, bmc, other)}}, Table{Ports: []Port{port(9, "", m, leafMAC)}}, "leaf 1"},
		"two ports of the leaf": {Table{Ports: []Port{port(1, "", m, bmc), port(2, "", other)}}, Table{Ports: []Port{port(9, "", m, other)}}, "leaf 1"},
		"one port of the leaf":  {Table{Ports: []Port{port(1, "", m, bmc)}}, Table{Ports: []Port{port(9, "", m, bmc)}}, "leaf 1, spine 9"},
		"spine lists m wrongly": {Table{Ports: []Port{port(1, "", m, bmc), port(2, "", other)}}, Table{Ports: []Port{port(9, "", m)}}, "spine 9, leaf 1"},
		"two links to the leaf": { // each link has a part of the addresses
			Table{Ports: []Port{port(1, "", m, bmc), port(2, "", other, another)}}, Table{Ports: []Port{port(8, "", bmc, another, "52:54:00:00:00:05"), port(9, "", m, other, "52:54:00:00:00:06")}}, "leaf 1",
		},
		"a bond to two switches": {
			Table{Ports: []Port{port(1, "", m), port(2, "", other)}}, Table{Ports: []Port{port(9, "", m), port(10, "", other)}}, "leaf 1, spine 9",
		},
		"the only machine": { // leaf sees the rest of the network on one port
			Table{Ports: []Port{port(1, "", m), port(48, "", other, bmc)}}, Table{Ports: []Port{port(9, "", m), port(10, "", other), port(11, "", bmc)}}, "leaf 1, spine 9",
		},
		"only uplinks": {
			Table{Ports: []Port{port(1, "spine", m)}}, Table{}, "leaf 1 (the LLDP neighbour is switch 'spine')",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			places := Locate(map[string]Table{"leaf": test.leaf, "spine": test.spine})[m]
			for _, p := range WithoutUplinks(places) {
				got = append(got, fmt.Sprint(p.Switch, " ", p.Number))
			}
			if len(got) == 0 {
				got = append(got, fmt.Sprint(places[0].Switch, " ", places[0].Number, " (", places[0].Uplink, ")"))
			}
			if text := strings.Join(got, ", "); text != test.want {
				t.Errorf("got %s, want %s", text, test.want)
			}
		})
	}
}

// TestLocateInTrees connects switches to random trees. Each switch has machines on at least two ports, and some machines
// have a BMC on the same port. Locate must find the port of each address.
func TestLocateInTrees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 8).Draw(t, "switches")
		visible := rapid.SampledFrom([]string{"nothing", "LLDP", "addresses"}).Draw(t, "visible")
		name := func(i int) string { return fmt.Sprintf("sw%d", i) }
		links := make([][]int, n) // neighbours of each switch
		for i := 1; i < n; i++ {
			parent := rapid.IntRange(0, i-1).Draw(t, "parent")
			links[i], links[parent] = append(links[i], parent), append(links[parent], i)
		}
		tables := make([]Table, n)
		for i := range tables {
			tables[i].SysName = name(i) + ".example.org"
			for k, to := range links[i] {
				tables[i].Ports = append(tables[i].Ports, port(k+1, ""))
				if visible == "LLDP" {
					tables[i].Ports[k].Neighbor = name(to) + ".example.org"
				}
			}
		}
		show := func(at, number int, mac inventory.MAC) {
			p := &tables[at].Ports[number-1]
			p.MACs, p.Count = append(p.MACs, mac), p.Count+1
		}
		// spread adds an address behind switch i to the uplinks of the remaining switches.
		var spread func(i, from int, mac inventory.MAC)
		spread = func(i, from int, mac inventory.MAC) {
			for _, to := range links[i] {
				if to == from {
					continue
				}
				for k, back := range links[to] {
					if back == i {
						show(to, k+1, mac)
					}
				}
				spread(to, i, mac)
			}
		}
		want := map[inventory.MAC]string{}
		for i := range tables {
			if visible == "addresses" {
				own := inventory.MAC(fmt.Sprintf("02:00:00:00:00:%02x", i))
				tables[i].Own = []inventory.MAC{own}
				spread(i, -1, own)
			}
			for range rapid.IntRange(2, 4).Draw(t, "machines") {
				number := len(tables[i].Ports) + 1
				tables[i].Ports = append(tables[i].Ports, port(number, ""))
				for range rapid.IntRange(1, 2).Draw(t, "addresses") {
					mac := inventory.MAC(fmt.Sprintf("52:54:00:00:00:%02x", len(want)))
					want[mac] = fmt.Sprint(name(i), " ", number)
					show(i, number, mac)
					spread(i, -1, mac)
				}
			}
		}
		named := map[string]Table{}
		for i, table := range tables {
			named[name(i)] = table
		}
		places := Locate(named)
		for mac, at := range want {
			if p := WithoutUplinks(places[mac]); len(p) != 1 || fmt.Sprint(p[0].Switch, " ", p[0].Number) != at {
				t.Fatalf("%s is at %s, but Locate returns %+v", mac, at, p)
			}
		}
	})
}
