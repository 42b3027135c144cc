package boot

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestEvenLoad counts the nodes of the busiest head, for ranges of nodes and for every second, third and fourth node.
func TestEvenLoad(t *testing.T) {
	inv := stormInventory()
	version, _ := inv.Version(versionA)
	for name, tt := range map[string]struct {
		live    func(string) bool
		version *inventory.ImageVersion
		heads   int
	}{
		"three heads":              {nil, nil, 3},
		"a failed head":            {func(head string) bool { return head != "h1" }, nil, 2},
		"a head without the image": {nil, version, 2},
	} {
		var first []string
		for node := range 1000 {
			heads, _ := Site{Inventory: inv, Live: tt.live}.ranked(stormMAC(node), netip.Prefix{}, tt.version)
			first = append(first, heads[0].Name)
		}
		for step, excess := range map[int]int{1: 1, 2: 1, 3: 2, 4: 3} {
			for start := range 900 {
				load := map[string]int{}
				for i := range 24 {
					load[first[start+i*step]]++
				}
				if len(load) != tt.heads || max(load["h1"], load["h2"], load["h3"]) > 24/tt.heads+excess {
					t.Fatalf("%s: 24 nodes from %d in steps of %d: %v", name, start, step, load)
				}
			}
		}
	}
}

// The nodes of a failed head spread over the remaining heads, even before the failure is detected.
func TestSecondHead(t *testing.T) {
	orders := map[string]int{}
	for node := range 900 {
		heads, _ := Site{Inventory: stormInventory()}.ranked(stormMAC(node), netip.Prefix{}, nil)
		orders[heads[0].Name+heads[1].Name+heads[2].Name]++
	}
	for _, order := range []string{"h1h2h3", "h1h3h2", "h2h1h3", "h2h3h1", "h3h1h2", "h3h2h1"} {
		if orders[order] < 120 {
			t.Errorf("%d nodes have the order %s, want about 150", orders[order], order)
		}
	}
}

// TestOrderOfNameServers verifies that the order depends only on the MAC address, as in earlier releases.
func TestOrderOfNameServers(t *testing.T) {
	tx := stormInventory().Begin()
	tx.Put(&inventory.Cluster{DNS: true})
	inv := tx.Commit(3)
	network, _ := inv.NetworkOf(stormAddress(0))
	for node := range 24 {
		var want []netip.Addr
		for _, h := range spread(stormMAC(node), slices.Collect(inv.Heads())) {
			want = append(want, h.Address)
		}
		if got := (Site{Inventory: inv}).nameServers(network, stormMAC(node)); !slices.Equal(got, want) {
			t.Errorf("node %d: got %v, want %v", node, got, want)
		}
	}
}
