package inventory

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
)

// Network is an IPv4 or IPv6 network of the cluster.
type Network struct {
	ID   ID     `json:"id"`
	Name string `json:"name"` // also the name of the DNS zone
	NetworkSettings
	Duty Duty `json:"duty,omitzero"` // the head that answers DHCP in the network
}

// NetworkSettings are the settings of a network.
type NetworkSettings struct {
	Prefix     netip.Prefix `json:"network" doc:"address and prefix length, such as 10.30.0.0/16"`
	NSHostname string       `json:"ns_hostname" doc:"name of the name server"`
	NSIP       netip.Addr   `json:"ns_ip" doc:"address of the name server; the last address of the network by default"`
	Gateway    *netip.Addr  `json:"gateway" doc:"router for the default route of the nodes"`
	DNS        []netip.Addr `json:"nameservers" doc:"name servers of the nodes, at most 3; by default the heads, or ns_ip if the heads do not serve DNS"`
	Search     string       `json:"search" words:" " doc:"DNS search domains of the nodes; the name of the network by default"`
	NTP        []netip.Addr `json:"ntp_servers" since:"5" doc:"addresses of the time servers of the nodes"`
	MTU        *int         `json:"mtu" minimum:"576" maximum:"65535" doc:"largest packet in bytes"`
	DHCP       *bool        `json:"dhcp" doc:"answer DHCP requests; by default in networks with a dhcp_range. Without a range, only nodes get an answer"`
	Range      AddrRanges   `json:"dhcp_range" doc:"addresses for unknown machines, such as 10.30.128.1-10.30.140.255; commas separate several ranges"`
	Relays     []netip.Addr `json:"relays" since:"5" doc:"trusted DHCP relays that serve the network from an address outside it, such as a loopback address"`
	Reserved   []netip.Addr `json:"reservedips" doc:"addresses that no object gets automatically"`
	Zone       *bool        `json:"zone" since:"5" doc:"the network has DNS zones, as by default. With no, the heads forward all names of the domain that are not in the inventory"`
	Include    *string      `json:"include" text:"long" doc:"custom DNS records for the forward zone"`
	RevInclude *string      `json:"rev_include" text:"long" doc:"custom DNS records for the reverse zone"`
	Comment    *string      `json:"comment" text:"long" doc:"comment"`
}

// ServesDHCP reports whether the heads answer DHCP requests in the network.
func (s *NetworkSettings) ServesDHCP() bool {
	if s.DHCP != nil {
		return *s.DHCP
	}
	return !s.Range.IsZero()
}

// HasZone reports whether the heads have the authority for the domain and for the reverse names of the network.
func (s *NetworkSettings) HasZone() bool { return s.Zone == nil || *s.Zone }

// OnLink reports whether machines in the prefix reach the address without a router. Each IPv6 network also has the
// link-local addresses.
func OnLink(p netip.Prefix, a netip.Addr) bool {
	return p.Contains(a) || p.Addr().Is6() && a.Is6() && !a.Is4In6() && a.Zone() == "" && a.IsLinkLocalUnicast()
}

// AddrRanges are the DHCP ranges of a network, sorted and without common addresses. In JSON, the ranges are a text such
// as "10.30.128.1-10.30.140.255,10.30.200.1-10.30.200.99". No range is null.
type AddrRanges []AddrRange

func (r AddrRanges) String() string {
	return strings.Join(lists.Map(r, AddrRange.String), ",")
}

// MarshalJSON returns null if there is no range.
func (r AddrRanges) MarshalJSON() ([]byte, error) {
	if r.IsZero() {
		return []byte("null"), nil
	}
	return json.Marshal(r.String())
}

// UnmarshalText parses ranges separated by commas, and sorts them. An empty text is no range.
func (r *AddrRanges) UnmarshalText(b []byte) error {
	*r = nil
	if len(b) == 0 {
		return nil
	}
	for text := range strings.SplitSeq(string(b), ",") {
		var one AddrRange
		if err := one.UnmarshalText([]byte(text)); err != nil {
			return err
		}
		*r = append(*r, one)
	}
	slices.SortFunc(*r, func(a, b AddrRange) int { return a.Start.Compare(b.Start) })
	return nil
}

// IsZero reports whether there is no range.
func (r AddrRanges) IsZero() bool { return len(r) == 0 }

// Contains reports whether a range contains the address.
func (r AddrRanges) Contains(a netip.Addr) bool {
	_, ok := r.Find(a)
	return ok
}

// Find returns the range with the address.
func (r AddrRanges) Find(a netip.Addr) (AddrRange, bool) {
	i := slices.IndexFunc(r, func(one AddrRange) bool { return one.Contains(a) })
	if i < 0 {
		return AddrRange{}, false
	}
	return r[i], true
}

// AddrRange is a range of addresses, including both ends.
type AddrRange struct{ Start, End netip.Addr }

func (r AddrRange) String() string { return r.Start.String() + "-" + r.End.String() }

// MarshalText returns an empty text for the zero value.
func (r AddrRange) MarshalText() ([]byte, error) {
	if r.IsZero() {
		return nil, nil
	}
	return []byte(r.String()), nil
}

// IsZero reports whether r is the zero value.
func (r AddrRange) IsZero() bool { return !r.Start.IsValid() }

// UnmarshalText parses two addresses separated by '-'.
func (r *AddrRange) UnmarshalText(b []byte) error {
	first, last, _ := strings.Cut(string(b), "-")
	start, err := netip.ParseAddr(strings.TrimSpace(first))
	end, err2 := netip.ParseAddr(strings.TrimSpace(last))
	if err != nil || err2 != nil {
		return fmt.Errorf("'%s' is not a range of addresses: write the first and the last one, such as 10.30.128.1-10.30.140.255", shorten(string(b)))
	}
	*r = AddrRange{start.Unmap(), end.Unmap()}
	return nil
}

// Contains reports whether the range contains the address.
func (r AddrRange) Contains(a netip.Addr) bool {
	return r.Start.IsValid() && r.Start.Compare(a) <= 0 && a.Compare(r.End) <= 0
}
