package addresses

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Select returns the records for addresses, and the reservations for the names of nodes and heads, which may be deleted. An address
// needs no reservation: an administrator can also know that a machine does not have its address from the inventory.
func Select(inv *inventory.Inventory, words []string) (all []*inventory.UsedAddress, _ error) {
	for _, word := range words {
		found, err := selectOne(inv, word)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, func(a, b *inventory.UsedAddress) int { return a.Addr.Compare(b.Addr) })
	return slices.Compact(all), nil
}

func selectOne(inv *inventory.Inventory, word string) (found []*inventory.UsedAddress, _ error) {
	if first, _, _ := strings.Cut(word, ","); isAddress(first) {
		return selectAddresses(inv, word)
	}
	holders, err := inv.SelectNodes(word)
	if err != nil {
		return nil, err
	}
	slices.Sort(holders)
	for u := range inv.ReservedAddresses() {
		if _, isNamed := slices.BinarySearch(holders, u.Name); isNamed {
			found = append(found, u)
		}
	}
	return found, nil
}

func isAddress(text string) bool {
	return strings.Contains(text, ":") || strings.Count(text, ".") >= 2 && strings.Trim(text, "0123456789./") == ""
}

func selectAddresses(inv *inventory.Inventory, list string) (found []*inventory.UsedAddress, _ error) {
	for text := range strings.SplitSeq(list, ",") {
		a, err := netip.ParseAddr(text)
		if err != nil {
			return nil, inventory.Errorf(inventory.KindInvalid, "address", text, "'%s' is not an IP address: `luna address list` shows the reserved addresses", text)
		}
		if u, ok := inv.Used(a.Unmap()); ok {
			found = append(found, u)
		}
	}
	return found, nil
}

// SelectRetired returns the addresses that wait for heads. Each word is an address, or stands for all addresses of some nodes.
func SelectRetired(inv *inventory.Inventory, words []string) (all []netip.Addr, _ error) {
	isNamed := map[netip.Addr]bool{}
	for _, word := range words {
		if a, err := netip.ParseAddr(word); err == nil {
			isNamed[a] = true
			continue
		}
		nodes, err := inv.SelectNodes(word)
		if err != nil {
			return nil, err
		}
		for _, name := range nodes {
			n, exists := inv.Node(name)
			if !exists {
				return nil, inventory.NotFound("node", name)
			}
			for _, a := range inv.AddressesOf(n) {
				isNamed[a] = true
			}
		}
	}
	for r := range inv.RetiredAddresses() {
		if r.Node != "" && isNamed[r.Addr] {
			all = append(all, r.Addr)
		}
	}
	return slices.Compact(all), nil
}
