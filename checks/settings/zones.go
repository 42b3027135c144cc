package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/boot/dhcp"
	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
)

// ofZones returns the faults of names and of the additional lines of zones.
func ofZones(inv *inventory.Inventory, s scope) (all []fault) {
	var notices []dns.Notice
	if s.zones {
		notices = dns.Faults(inv)
	} else if s.renaming {
		notices = dns.FaultsAround(inv, slices.Collect(s.nodes))
	}
	for _, n := range notices {
		f := fault{"network", n.Network, n.Text, n.Text, warning, nil}
		if n.Fault {
			was, existed := s.before.Network(n.Network)
			is, _ := inv.Network(n.Network)
			f.severity = refuseIf(!existed || linesOf(was) != linesOf(is))
		}
		all = append(all, f)
	}
	return all
}

// ofSearch returns the search domains that DHCP cannot give to all machines.
func ofSearch(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.Networks(), func(n *inventory.Network) []fault {
		if !n.ServesDHCP() || n.Prefix.Addr().Is6() {
			return nil
		}
		omitted := strings.Join(dhcp.OmittedSearch(inv, n), " ")
		if omitted == "" {
			return nil
		}
		text := fmt.Sprintf("the search list of network '%s' does not fit into a DHCP reply of 576 bytes, so machines that accept no larger reply miss %s: shorten the list", n.Name, omitted)
		return []fault{{"network", n.Name, text, fmt.Sprint("search ", n.ID, omitted), advice, nil}}
	})
}

// linesOf returns the additional lines of both zones of a network.
func linesOf(n *inventory.Network) (text string) {
	for _, lines := range []*string{n.Include, n.RevInclude} {
		text += "\n"
		if lines != nil {
			text += *lines
		}
	}
	return text
}

// ofFormerZones returns the lines that name a renamed or deleted network. When the log forgets the change, such a name looks like
// any foreign name.
func ofFormerZones(inv *inventory.Inventory, s scope) []fault {
	former := sync.OnceValue(func() []string { return formerNetworks(inv, s.before) })
	return each(s.settings, inv.Networks(), func(n *inventory.Network) (all []fault) {
		if n.Include == nil && n.RevInclude == nil {
			return nil
		}
		for _, gone := range former() {
			line := regexp.MustCompile(`(?im)^[^;\n]*\.` + regexp.QuoteMeta(gone) + `\.(\s|$)`).FindString(linesOf(n))
			if line != "" {
				text := fmt.Sprintf("the zone '%s' is gone, but network '%s' still has the line '%s': change its include or rev_include", gone, n.Name, strings.TrimSpace(line))
				all = append(all, plain(advice, text)...)
			}
		}
		return all
	})
}

// formerNetworks returns the names of networks that only the log or an earlier state knows.
func formerNetworks(inv, earlier *inventory.Inventory) []string {
	gone := map[string]bool{}
	for _, n := range earlierNetworks(inv, earlier) {
		gone[n.Name] = true
	}
	for n := range inv.Networks() {
		delete(gone, n.Name)
	}
	return slices.Sorted(maps.Keys(gone))
}

// earlierNetworks returns the networks of an earlier state, and the networks before each change in the log.
func earlierNetworks(inv, earlier *inventory.Inventory) []*inventory.Network {
	all := slices.Collect(earlier.Networks())
	for entry := range inv.Entries() {
		for _, c := range entry.Changes {
			if c.Object != "network" {
				continue
			}
			before, _, _ := c.Objects()
			if n, ok := before.(*inventory.Network); ok {
				all = append(all, n)
			}
		}
	}
	return all
}
