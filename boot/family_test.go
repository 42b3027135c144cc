package boot

import (
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestFirstScriptOverIPv6 requests the script from a link-local address, from heads whose main addresses are IPv4.
func TestFirstScriptOverIPv6(t *testing.T) {
	f, err := newServer(t).OpenTFTP("first/"+ticketOf(macSix)+"/12", netip.MustParseAddr("fe80::1%eth0"))
	if err != nil {
		t.Fatal(err)
	}
	text, _ := io.ReadAll(f)
	if strings.Count(string(text), "http://[fd00:30::25") != 3 || !strings.Contains(string(text), "ifconf -c ipv6 netX") {
		t.Errorf("want a script for IPv6, got:\n%s", text)
	}
}

// TestNoBootNetworkOverIPv6 boots a node whose installer must ask DHCP, which it can do only with IPv4.
func TestNoBootNetworkOverIPv6(t *testing.T) {
	for hasDHCPv4, want := range map[bool]string{true: "luna.heads=10.30.0.25", false: "the installer has no DHCPv6 client"} {
		tx := fixture().Begin()
		group, _ := tx.Group("compute")
		g := *group
		g.Interfaces = []inventory.Interface{{ID: 2, Name: inventory.BootIF}}
		tx.Put(&g)
		network, _ := tx.Network("cluster")
		four := *network
		four.DHCP = &hasDHCPv4
		tx.Put(&four)
		s := Site{Inventory: tx.Commit(2), At: netip.MustParsePrefix("fd00:30::/64")}
		n, _ := s.Inventory.NodeByMAC(macOne)
		if got := s.BootScript(n, testTicket); !strings.Contains(got, want) {
			t.Errorf("want %q, got:\n%s", want, got)
		}
	}
}
