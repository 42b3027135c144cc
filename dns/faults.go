package dns

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// Faults returns the names that do not resolve as intended: invalid lines of includes, lines that lead to a missing name,
// names of several objects, and objects without a name. Faults builds the zones only with the hosts that can have a
// fault. For an ordinary node, only the name is read.
func Faults(inv *inventory.Inventory) []Notice {
	s := newSearch(inv)
	suspects := objects{switches: slices.Collect(inv.Switches()), otherDevs: slices.Collect(inv.OtherDevs())}
	for n := range inv.Nodes() {
		if s.ambiguous[n.Group] || !s.isOrdinary(n.Name) {
			suspects.nodes = append(suspects.nodes, n)
		}
	}
	return s.faults(suspects)
}

// FaultsAround is like [Faults], but can leave out the faults that involve neither an include nor one of the nodes. The
// cost does not depend on the number of hosts.
func FaultsAround(inv *inventory.Inventory, nodes []*inventory.Node) []Notice {
	return newSearch(inv).faults(objects{nodes: slices.Clone(nodes)})
}

// search finds the objects that can have a name, with the indexes of the inventory.
type search struct {
	inv      *inventory.Inventory
	namings  namings
	suffixes []string // of the names of interfaces, in lower case
	// ambiguous marks the groups with interfaces whose names differ only in case.
	ambiguous map[inventory.ID]bool
	found     objects
	seen      map[any]bool
}

func newSearch(inv *inventory.Inventory) *search {
	s := &search{inv: inv, namings: namingsOf(inv), seen: map[any]bool{}, ambiguous: map[inventory.ID]bool{}}
	suffixes := map[string]bool{}
	for group, list := range s.namings {
		for _, of := range list {
			s.ambiguous[group] = s.ambiguous[group] || of.suffix != strings.ToLower(of.suffix)
			suffixes[strings.ToLower(of.suffix)] = true
		}
	}
	delete(suffixes, "")
	s.suffixes = slices.Sorted(maps.Keys(suffixes))
	return s
}

// maxOrdinary leaves room for the suffix of an interface in a label of 63 bytes.
const maxOrdinary = 45

// isOrdinary reports whether the name of a node is a short label without the suffix of an interface. The name of a network
// may follow, if no node has only the label. Ordinary nodes have valid names that differ from each other.
func (s *search) isOrdinary(full string) bool {
	name, domain, hasDomain := strings.Cut(full, ".")
	if hasDomain {
		_, same := s.inv.SameInDNS("node", name)
		if same || s.inv.Named("node", name) != nil || s.inv.Named("network", domain) == nil {
			return false
		}
	}
	return len(full) <= maxOrdinary && !slices.ContainsFunc(s.suffixes, func(suffix string) bool {
		return len(name) > len(suffix) && strings.EqualFold(name[len(name)-len(suffix):], suffix)
	})
}

// add adds a node, a switch or an otherdev to the found objects, and ignores nil.
func (s *search) add(o any) {
	if s.seen[o] {
		return
	}
	s.seen[o] = true
	switch o := o.(type) {
	case *inventory.Node:
		s.found.nodes = append(s.found.nodes, o)
	case *inventory.Switch:
		s.found.switches = append(s.found.switches, o)
	case *inventory.OtherDev:
		s.found.otherDevs = append(s.found.otherDevs, o)
	}
}

// addNamed adds the objects that can have a canonical name in the forward zone of a network.
func (s *search) addNamed(name, network string) {
	short, ok := strings.CutSuffix(name, "."+strings.ToLower(network)+".")
	if !ok {
		return
	}
	for _, suffix := range append([]string{""}, s.suffixes...) {
		base, ok := strings.CutSuffix(short, suffix)
		if !ok {
			continue
		}
		for _, object := range []string{"node", "switch", "otherdev"} {
			for _, name := range []string{base, base + "." + strings.ToLower(network)} {
				s.add(s.inv.Named(object, name))
				if other, ok := s.inv.SameInDNS(object, name); ok {
					s.add(s.inv.Named(object, other))
				}
			}
		}
	}
}

// addMentioned adds the objects that can have a name in the records of a builder.
func (s *search) addMentioned(b *builder) {
	names := map[string]bool{}
	for _, d := range b.drafts {
		for _, r := range slices.Concat(d.records, d.rejected) {
			names[keyOf(r.rr).name] = true
			if target := targetOf(r.rr); target != "" && r.from.line > 0 {
				names[target], names[renamed(target, r.from.network)] = true, true
			}
		}
	}
	for name := range names {
		for above := parent(name); above != ""; above = parent(above) {
			if b.named[above] != nil {
				s.addNamed(name, strings.TrimSuffix(above, "."))
			}
		}
		if o, ok := s.inv.Owner(addressOf(name)); ok {
			s.add(s.inv.WithID(string(o.Type), o.ID)) // a rev_include can have a second name for the address
		}
	}
}

// faults returns the faults of the includes and of the suspects.
func (s *search) faults(suspects objects) []Notice {
	empty := new(builder)
	empty.build(s.inv, nil, slices.Collect(s.inv.Heads()))
	s.addMentioned(empty)
	for network, hosts := range suspects.hosts(s.inv, s.namings) {
		n, _ := s.inv.NetworkByID(network)
		for _, h := range hosts {
			s.addNamed(miekg.CanonicalName(h.name+"."+n.Name), n.Name)
		}
	}
	// The order of the objects decides the order in a message.
	slices.SortFunc(s.found.nodes, func(a, b *inventory.Node) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(s.found.switches, func(a, b *inventory.Switch) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(s.found.otherDevs, func(a, b *inventory.OtherDev) int { return strings.Compare(a.Name, b.Name) })
	b := &builder{skipsDefaults: true}
	zones, _ := b.build(s.inv, s.found.hosts(s.inv, s.namings), slices.Collect(s.inv.Heads()))
	return append(b.notices, b.missingTargets(zones)...)
}

// targetOf returns the canonical name to which a record leads, or "".
func targetOf(rr miekg.RR) (name string) {
	switch rr := rr.(type) {
	case *miekg.CNAME:
		name = rr.Target
	case *miekg.MX:
		name = rr.Mx
	case *miekg.NS:
		name = rr.Ns
	case *miekg.PTR:
		name = rr.Ptr
	case *miekg.SRV:
		name = rr.Target
	}
	return strings.ToLower(name)
}

// renamed returns the name in a network for a name in a top-level domain: "n1.hpc." for "n1.cluster.". For other names,
// the result is "".
func renamed(name, network string) string {
	if miekg.CountLabel(name) != 2 {
		return ""
	}
	return strings.TrimSuffix(name, parent(name)) + strings.ToLower(network) + "."
}

// missingTargets returns the lines of includes that lead to a name that does not exist.
func (b *builder) missingTargets(zones []Zone) (notices []Notice) {
	t := &table{zones: map[string]*zoneTable{}}
	for _, z := range zones {
		t.zones[miekg.CanonicalName(z.Name)] = newZoneTable(z, nil)
	}
	// lookUp returns whether the heads decide about the name, and whether they have the name.
	lookUp := func(name string) (own, exists bool) {
		z := t.zoneOf(name)
		if z == nil || z.partial || z.delegation(name) != nil {
			return false, false
		}
		records, _ := z.find(name)
		return true, len(records) > 0
	}
	for _, d := range b.drafts {
		for _, r := range d.records {
			target := targetOf(r.rr)
			if r.from.line == 0 || target == "" {
				continue
			}
			why, moved := "", renamed(target, r.from.network)
			if own, exists := lookUp(target); own && !exists {
				why = "does not exist: correct the line, or add the name"
			} else if _, exists := lookUp(moved); t.zoneOf(target) == nil && exists && moved != keyOf(r.rr).name {
				why = "is in no network: write " + moved
			}
			if why != "" {
				notices = append(notices, Notice{Network: r.from.network, Text: fmt.Sprintf("%s: '%s' leads to '%s', which %s", r.from, r.rr.Header().Name, target, why)})
			}
		}
	}
	return notices
}
