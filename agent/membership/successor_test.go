package membership

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/inventory"
)

// parseAddresses reads addresses with their devices.
func parseAddresses(text string) (present []identity.Address, prefixes []netip.Prefix) {
	for word := range strings.FieldsSeq(text) {
		prefix, device, _ := strings.Cut(word, "@")
		p := netip.MustParsePrefix(prefix)
		present, prefixes = append(present, addressOn(device, p)), append(prefixes, p)
	}
	return present, prefixes
}

func TestSuccessor(t *testing.T) {
	_, known := parseAddresses("10.30.0.9/16 10.98.0.9/24 10.30.0.1/16 192.0.2.9/24")
	for name, test := range map[string]struct{ device, present, want string }{
		"both addresses":                     {"eth0", "10.30.0.9/16@eth0 10.40.0.9/16@eth0", ""},
		"another prefix":                     {"eth0", "10.98.0.9/24@eth0 10.40.0.9/16@eth0 192.0.2.9/24@eth1", "10.40.0.9"},
		"between deletion and addition":      {"eth0", "10.98.0.9/24@eth0 192.0.2.9/24@eth1", ""},
		"no carrier, and a new bridge":       {"eth0", "192.0.2.9/24@eth1 172.17.0.1/16@docker0", ""},
		"two new networks":                   {"eth0", "10.40.0.9/16@eth0 10.41.0.9/16@eth0", ""},
		"beside a new floating address":      {"eth0", "10.40.0.9/16@eth0 10.40.0.1/32@eth0", "10.40.0.9"},
		"beside an old floating address":     {"eth0", "10.30.0.1/16@eth0 10.30.0.8/16@eth0", "10.30.0.8"},
		"the main address was floating":      {"eth0", "10.30.0.1/16@eth0", "10.30.0.1"},
		"a floating address stays behind":    {"eth0", "10.30.0.2/16@eth0 10.40.0.9/16@eth0", ""},
		"only IPv6":                          {"eth0", "fd00::9/64@eth0", ""},
		"another device and subnet":          {"eth0", "10.40.0.9/16@bond0 192.0.2.9/24@eth1", ""},
		"another device in the subnet":       {"eth0", "10.30.0.8/16@bond0 172.17.0.1/16@docker0", "10.30.0.8"},
		"unknown device, and a new bridge":   {"", "172.17.0.1/16@docker0 192.0.2.9/24@eth1", ""},
		"unknown device, before the link":    {"", "192.0.2.9/24@eth1", ""},
		"unknown device, a floating address": {"", "10.30.0.2/16@eth0 10.40.0.9/16@eth0", ""},
		"unknown device, two addresses":      {"", "10.30.0.8/16@eth0 192.0.2.8/24@eth1", "10.30.0.8"},
	} {
		s := situation{main: known[0].Addr(), known: known}
		s.present, _ = parseAddresses(test.present)
		got := ""
		if a, found := s.next(s.update(history{{Addr: s.main, Device: test.device}})); found {
			got = a.String()
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// The agent stores no history during a join, but must know its device directly afterwards.
func TestNewAddressBeforeTheFirstHistory(t *testing.T) {
	before, known := parseAddresses("10.30.0.9/16@eth0")
	after, _ := parseAddresses("10.40.0.9/16@eth0")
	s := situation{main: known[0].Addr(), known: known}
	s.see(before)
	s.see(after)
	if a, found := s.next(s.update(nil)); !found || a != after[0].Addr() {
		t.Errorf("the head moves to %s (%v), want %s", a, found, after[0].Addr())
	}
}

// TestSequences gives the device of a head one set of addresses after the other. The inventory records each move.
func TestSequences(t *testing.T) {
	const (
		own, renumbered, floating = "10.30.0.9/16 ", "10.30.0.8/16 ", "10.30.0.1/16 "
		peer, ownAfar, peerAfar   = "10.30.0.7/16 ", "10.40.0.9/16 ", "10.40.0.7/16 "
	)
	type step struct{ local, remote, want string }
	for name, steps := range map[string][]step{
		"the own address is briefly missing": {
			{own + floating, peer, own}, {floating, peer, floating}, {floating + own, peer, own}, {own, peer + floating, own},
		},
		"the same after a move": {
			{renumbered, peer, renumbered}, {floating, peer, floating}, {floating + renumbered, peer, renumbered},
		},
		"the floating address leaves first": {{floating, peer, floating}, {"", peer + floating, floating}, {own, peer + floating, own}},
		"no return to a floating address": {
			{floating, peer, floating}, {floating + own, peer, own}, {renumbered, peer, renumbered}, {renumbered + floating, peer, renumbered},
		},
		"the old address floats from another head": {
			{renumbered, peer, renumbered}, {renumbered, peer + own, renumbered}, {renumbered + own, peer, renumbered},
		},
		"the old address floats from this head": {
			{renumbered, peer, renumbered}, {renumbered + own, peer, own}, {renumbered, peer + own, renumbered}, {renumbered + own, peer, renumbered},
		},
		"the old address floats with /32": {{renumbered, peer, renumbered}, {renumbered + "10.30.0.9/32", peer, renumbered}},
		"exchange and back":               {{own + peer, peer + own, own}, {peer, peer + own, peer}, {peer + own, own, peer}, {own, peer, own}},
		"the site has moved":              {{ownAfar, peerAfar, ownAfar}, {ownAfar + own, peerAfar, ownAfar}, {own, peerAfar, own}},
		"the site has not moved yet":      {{ownAfar, peer, ownAfar}, {ownAfar + own, peer, own}, {ownAfar, peer, ownAfar}},
	} {
		_, start := parseAddresses(own)
		s := situation{name: "h1", main: start[0].Addr(), known: start}
		h := history{{Addr: s.main, Device: "eth0"}}
		for i, step := range steps {
			_, local := parseAddresses(step.local)
			_, remote := parseAddresses(step.remote)
			_, want := parseAddresses(step.want)
			s.present = nil
			for _, p := range local {
				s.present = append(s.present, addressOn("eth0", p))
			}
			for range 3 { // the choice must be stable
				s.heads = []*inventory.Head{{Name: "h1", Address: s.main}, {Name: "h2", Address: remote[0].Addr(), Addresses: remote}}
				s.see(s.present)
				h = s.update(h)
				if next, found := s.next(h); found {
					h, s.main, s.known = h.moved(s.main, next), next, slices.Clone(local)
				}
				if s.main != want[0].Addr() {
					t.Errorf("%s, step %d: the head uses %s, want %s", name, i+1, s.main, step.want)
				}
			}
		}
	}
}

func addressOn(device string, p netip.Prefix) identity.Address {
	return identity.Address{Prefix: p, Device: net.Interface{Name: device, Flags: net.FlagUp}}
}
