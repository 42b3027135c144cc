package dns

import (
	"net/netip"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// Addresses returns the addresses in the zones of the cluster, by names in lower case with and without the zone. The
// name of a head is also right for its addresses outside of these zones, and the short name of a node does not mean its BMC.
func Addresses(inv *inventory.Inventory) map[string][]netip.Addr {
	all := map[string][]netip.Addr{}
	zones, _ := Zones(inv) // the status has the notices
	for _, zone := range zones {
		for _, record := range zone.Records {
			address := addressIn(record)
			if !address.IsValid() {
				continue
			}
			name := strings.ToLower(record.Header().Name)
			full := strings.TrimSuffix(name, ".")
			short := strings.TrimSuffix(name, "."+strings.ToLower(zone.Name))
			all[full] = append(all[full], address)
			all[short] = append(all[short], address)
		}
	}
	for n := range inv.Nodes() {
		short, bmc := strings.ToLower(n.Name), inv.BMCAddresses(n)
		all[short] = slices.DeleteFunc(all[short], func(a netip.Addr) bool { return a == bmc.V4 || a == bmc.V6 })
	}
	for h := range inv.Heads() {
		short, _, _ := strings.Cut(strings.ToLower(h.Name), ".")
		for _, prefix := range h.Addresses {
			all[short] = append(all[short], prefix.Addr())
		}
	}
	return all
}

// addressIn returns the zero address for a record of another type.
func addressIn(record miekg.RR) (address netip.Addr) {
	switch record := record.(type) {
	case *miekg.A:
		address, _ = netip.AddrFromSlice(record.A.To4())
	case *miekg.AAAA:
		address, _ = netip.AddrFromSlice(record.AAAA)
	}
	return address
}
