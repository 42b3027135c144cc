package inventory

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory/hostlist"
)

// maxPatterns limits the patterns of a selection, because each pattern reads all nodes.
const maxPatterns = 100

// matcher finds the nodes for the words of one selection: names, patterns, IP addresses and MAC addresses.
type matcher struct {
	inv        *Inventory
	mayBeEmpty bool // a word without a node is no error
	patterns   int
}

// names returns the names that the words stand for. A plain name stays, even if no node has it.
func (m *matcher) names(words []string) ([]string, error) {
	names := make([]string, 0, len(words))
	for _, word := range words {
		match := m.byAddress
		if strings.ContainsAny(word, "*?") {
			match = m.byPattern
		}
		found, err := match(word)
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	return names, nil
}

func (m *matcher) byPattern(pattern string) (names []string, _ error) {
	m.patterns++
	if m.patterns > maxPatterns {
		return nil, fmt.Errorf("it has more than %d patterns: use a hostlist, a group or a tag", maxPatterns)
	}
	for n := range m.inv.Nodes() {
		if matches, _ := path.Match(pattern, n.Name); matches { // a malformed pattern matches nothing
			names = append(names, n.Name)
		}
	}
	if names == nil {
		return nil, m.missing(pattern, "no node has a name that matches '%s'", pattern)
	}
	slices.Sort(names)
	return names, nil
}

// byAddress returns the node with an IP or MAC address. A name can look like an address, and has priority.
func (m *matcher) byAddress(word string) ([]string, error) {
	if _, isName := m.inv.Node(word); isName {
		return []string{word}, nil
	}
	if a, err := netip.ParseAddr(word); err == nil {
		return m.byIP(a.Unmap())
	}
	mac, err := normalizeMAC(word)
	if err != nil {
		return []string{word}, nil
	}
	if n, ok := m.inv.NodeByMAC(mac); ok {
		return []string{n.Name}, nil
	}
	if owners := slices.Collect(m.inv.NodesByBMCMAC(mac)); owners != nil {
		return m.behindBMC(word, owners...)
	}
	if nameRE.MatchString(word) {
		return []string{word}, nil
	}
	return nil, m.missing(word, "no node has the MAC address %s: `luna node list --unknown` lists the other machines", mac)
}

func (m *matcher) byIP(a netip.Addr) ([]string, error) {
	owner, isOwned := m.inv.Owner(a)
	if !isOwned || owner.Type != OwnerNode {
		if old, isUsed := m.inv.Used(a); isUsed {
			return nil, m.missing(a.String(), "no node has the address %s in the inventory, but %s may still use it", a, m.inv.UserOf(old))
		}
		return nil, m.missing(a.String(), "no node has the address %s", a)
	}
	n, _ := m.inv.NodeByID(owner.ID)
	if old, isUsed := m.inv.UsedByOther(n, a); isUsed && old.Holder != n.ID {
		return nil, fmt.Errorf("%s belongs to node '%s', but %s may still use it: select the node by name", a, n.Name, m.inv.UserOf(old))
	}
	if bmc := m.inv.BMCAddresses(n); a == bmc.V4 || a == bmc.V6 {
		return m.behindBMC(a.String(), n)
	}
	return []string{n.Name}, nil
}

// behindBMC returns the only node that a BMC controls. An address never selects several nodes.
func (m *matcher) behindBMC(address string, owners ...*Node) (names []string, _ error) {
	for _, n := range owners {
		names = append(names, n.Name)
		for guest := range m.inv.BMCGuests(n.ID) {
			names = append(names, guest.Name)
		}
	}
	if len(names) > 1 {
		return nil, fmt.Errorf("%s is the BMC of %s: select the nodes by name", address, hostlist.Compress(names))
	}
	return names, nil
}

func (m *matcher) missing(word, format string, args ...any) error {
	if m.mayBeEmpty {
		return nil
	}
	return Errorf(KindNotFound, tNode, word, format, args...)
}
