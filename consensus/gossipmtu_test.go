package consensus

import (
	"net"
	"net/netip"
	"testing"
)

func TestMTUAt(t *testing.T) {
	loopback, err := net.InterfaceByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]int{"127.0.0.1": loopback.MTU, "127.9.9.9": 1500} {
		if got := mtuAt(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s: got %d, want %d", address, got, want)
		}
	}
}
