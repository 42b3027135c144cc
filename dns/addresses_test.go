package dns

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestAddresses(t *testing.T) {
	head := &inventory.Head{ID: 90, Name: "H1.example.org", Addresses: []netip.Prefix{prefix("10.30.255.1/16"), prefix("192.0.2.1/24")}}
	all := Addresses(changed(site(), head))
	for host, want := range map[string]string{
		"node001":             "[10.30.0.1]",
		"node001.ipmi":        "[10.31.0.1]",
		"node001.example.org": "[]",
		"mail":                "[10.30.200.1]",
		"h1":                  "[10.30.255.1 192.0.2.1]",
		"h1.cluster":          "[10.30.255.1]",
	} {
		got := slices.Compact(slices.SortedFunc(slices.Values(all[host]), netip.Addr.Compare))
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", host, got, want)
		}
	}
}
