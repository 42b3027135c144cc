package dns

import (
	"fmt"
	"net/netip"
	"slices"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// narrowZones replaces each reverse zone that is wider than its networks. BIND denies all names that are missing in a zone, so
// 172.in-addr.arpa for 172.16.0.0/12 would hide the reverse names of others. The heads forward such queries instead.
func narrowZones(inv *inventory.Inventory, zones []Zone) (narrowed []Zone, notices []Notice) {
	for _, z := range zones {
		wider := networksWithin(inv, z)
		if len(wider) == 0 {
			narrowed = append(narrowed, z)
			continue
		}
		parts, obstacle := split(z, wider)
		if obstacle != nil {
			parts = []Zone{z}
			notices = append(notices, Notice{Network: wider[0].Name, Text: fmt.Sprintf(
				"the zone %s is wider than network '%s', and hides the reverse names of other addresses: the %s record of %s in a rev_include fits into no smaller zone",
				z.Name, wider[0].Name, miekg.TypeToString[obstacle.Header().Rrtype], obstacle.Header().Name)})
		}
		narrowed = append(narrowed, parts...)
	}
	return narrowed, notices
}

// networksWithin returns the networks that have only a part of a reverse zone.
func networksWithin(inv *inventory.Inventory, z Zone) (within []*inventory.Network) {
	for n := range inv.Networks() {
		_, zone := cut(n.Prefix.Addr(), n.Prefix.Bits())
		if zone == z.Name && zone != innerZone(n.Prefix.Addr(), n.Prefix) {
			within = append(within, n)
		}
	}
	return within
}

// innerZone returns the largest zone with an address that lies completely in a network. Below a /24, each address is a zone.
func innerZone(a netip.Addr, network netip.Prefix) string {
	_, zone := cut(a, network.Bits()+labelBits(a)-1)
	return zone
}

// split distributes the records of a zone to the inner zones of the networks. Each part gets the SOA and NS records. obstacle is a
// record that has no place in a part.
func split(z Zone, networks []*inventory.Network) (parts []Zone, obstacle miekg.RR) {
	var apex []miekg.RR
	var names []string
	records := map[string][]miekg.RR{}
	for _, rr := range z.Records {
		owner := miekg.CanonicalName(rr.Header().Name)
		if owner == z.Name {
			apex = append(apex, rr)
			continue
		}
		a := addressOf(owner)
		zone := owner // of an address outside of the networks
		if i := slices.IndexFunc(networks, func(n *inventory.Network) bool { return n.Prefix.Contains(a) }); i >= 0 {
			zone = innerZone(a, networks[i].Prefix)
		}
		if !a.IsValid() || zone == owner && rr.Header().Rrtype != miekg.TypePTR {
			return nil, rr
		}
		if records[zone] == nil {
			names = append(names, zone)
		}
		records[zone] = append(records[zone], rr)
	}
	for _, name := range names {
		part := Zone{Name: name}
		for _, rr := range apex {
			rr = miekg.Copy(rr)
			rr.Header().Name = name
			part.Records = append(part.Records, rr)
		}
		part.Records = append(part.Records, records[name]...)
		parts = append(parts, part)
	}
	return parts, nil
}
