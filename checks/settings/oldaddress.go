package settings

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// This file finds the settings that still have an address which a network, a head or a node has left. It searches all fields, because
// addresses also appear in scripts, kernel options, variables and files.

// OldAddresses returns a message for each object whose settings have an old address.
func OldAddresses(inv *inventory.Inventory) []string {
	return listed(ofOldAddresses(inv, everything(inv)))
}

func ofOldAddresses(inv *inventory.Inventory, s scope) (all []fault) {
	if !s.addresses && !s.renaming && !s.files {
		return nil
	}
	past := newPast(inv, s.before)
	if past.isEmpty() && !s.renaming && !s.zones {
		return nil
	}
	if c, ok := inv.Cluster(); ok && !c.Deleted {
		all = past.search("the cluster", "", c.ClusterSettings)
	}
	for n := range inv.Networks() {
		settings := n.NetworkSettings
		settings.Reserved = nil
		all = append(all, past.search("network", n.Name, settings)...)
	}
	for o := range inv.OSImages() {
		all = append(all, past.search("osimage", o.Name, o.OSImageSettings)...)
	}
	for g := range inv.Groups() {
		all = append(all, past.search("group", g.Name, g)...)
	}
	for f := range inv.Files() {
		if past.isInFile(f) {
			all = append(all, past.search("file", f.Name, f.FileSettings)...)
		}
	}
	nodes := s.nodes
	if s.addresses && !past.isEmpty() {
		nodes = inv.Nodes()
	}
	for n := range nodes {
		if past.isInNode(n) {
			all = append(all, past.search("node", n.Name, n.NodeSettings)...)
		}
	}
	return all
}

// past knows the addresses that are no longer in use. It forgets a prefix when the log forgets the change.
type past struct {
	inv, earlier *inventory.Inventory
	prefixes     map[netip.Prefix]inventory.ID // the network that had the prefix
	ofHeads      map[netip.Addr]string         // the name of the head that had the address
}

func newPast(inv, earlier *inventory.Inventory) past {
	p := past{inv, earlier, map[netip.Prefix]inventory.ID{}, map[netip.Addr]string{}}
	for _, old := range earlierNetworks(inv, earlier) {
		if now, exists := inv.NetworkByID(old.ID); exists && now.Prefix != old.Prefix {
			p.prefixes[old.Prefix] = old.ID
		}
	}
	for h := range inv.Heads() {
		for _, a := range h.Former {
			p.ofHeads[a] = h.Name
		}
	}
	return p
}

func (p past) isEmpty() bool {
	for range p.inv.ReservedAddresses() {
		return false
	}
	return len(p.prefixes) == 0 && len(p.ofHeads) == 0
}

// formerOwner describes what has left an address, or returns "".
func (p past) formerOwner(a netip.Addr) string {
	o, isOwned := p.inv.Owner(a)
	_, isOfHead := p.inv.HeadAt(a)
	if isOfHead || isOwned && o.Type != inventory.OwnerNetwork { // a network also owns the address of a name server that has gone
		return ""
	}
	if head, ok := p.ofHeads[a]; ok {
		return "head '" + head + "'"
	}
	if u, ok := p.inv.Used(a); ok && u.Reserved {
		return p.inv.UserOf(u)
	}
	if was, ok := p.earlier.Owner(a); ok && was.Type == inventory.OwnerNode {
		n, _ := p.earlier.NodeByID(was.ID)
		return "node '" + n.Name + "'"
	}
	if _, inNetwork := p.inv.NetworkOf(a); inNetwork {
		return ""
	}
	for _, prefix := range slices.SortedFunc(maps.Keys(p.prefixes), netip.Prefix.Compare) {
		if prefix.Contains(a) {
			n, _ := p.inv.NetworkByID(p.prefixes[prefix])
			return "network '" + n.Name + "'"
		}
	}
	return ""
}

// isIn reports whether a text has an old address.
func (p past) isIn(text string) bool {
	return slices.ContainsFunc(addressesIn(text), func(a netip.Addr) bool { return p.formerOwner(a) != "" })
}

// isInFile and isInNode avoid [past.search], which is too slow for thousands of objects.
func (p past) isInFile(f *inventory.File) bool {
	isInOptional := func(text *string) bool { return text != nil && p.isIn(*text) }
	return p.isIn(f.Content) || isInOptional(f.Link) || isInOptional(f.Reload)
}

func (p past) isInNode(n *inventory.Node) bool {
	for _, value := range n.Vars {
		if p.isIn(value) {
			return true
		}
	}
	return p.isIn(n.KernOpts)
}

// search returns one fault with all fields of an object that have an old address.
func (p past) search(object, name string, settings any) []fault {
	var fields map[string]any
	text, _ := json.Marshal(settings) // stored values have a JSON form
	_ = json.Unmarshal(text, &fields)
	var found []string
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if field == "comment" || field == "maintenance" || strings.Contains(field, "password") {
			continue
		}
		for _, a := range addressesIn(fmt.Sprint(fields[field])) {
			if owner := p.formerOwner(a); owner != "" {
				found = append(found, fmt.Sprintf("%s has %s, an old address of %s", field, a, owner))
				break
			}
		}
	}
	if found == nil {
		return nil
	}
	subject := object
	if name != "" {
		subject += " '" + names + "'"
	}
	message := subject + ": " + strings.Join(found, "; ") + ". Change the setting, unless a machine still answers there"
	return []fault{{object, name, message, name + message, advice, nil}}
}

// addressesIn returns the IP addresses in a text, such as those in "nfs://10.30.0.1:2049" and "[fd00::1]:514".
func addressesIn(text string) []netip.Addr {
	return append(addressesWith(text, ".", "0123456789."), addressesWith(text, ":", "0123456789abcdefABCDEF:")...)
}

// addressesWith returns the addresses of one family. It reads only the words around the separators.
func addressesWith(text, separator, letters string) (all []netip.Addr) {
	for {
		before, after, found := strings.Cut(text, separator)
		if !found {
			return all
		}
		begin := len(strings.TrimRight(before, letters))
		rest := strings.TrimLeft(after, letters)
		word := text[begin : len(text)-len(rest)]
		text = rest
		if strings.Count(word, separator) < 2 {
			continue
		}
		if a, err := netip.ParseAddr(strings.Trim(word, ".")); err == nil {
			all = append(all, a)
		}
	}
}
