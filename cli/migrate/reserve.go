package migrate

import (
	"cmp"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// maxReserved is the limit of a cluster for the reserved addresses of a network.
const maxReserved = 10_000

var addressPatterns = []*regexp.Regexp{regexp.MustCompile(`[0-9]+(\.[0-9]+){3}`), regexp.MustCompile(`(?i)[0-9a-f]+:[0-9a-f:]+`)}

// mention records the IP addresses in a value. The ends of a range are no machines, and a secret must not become visible.
func (b *ledger) mention(v value) {
	for _, pattern := range addressPatterns {
		for _, text := range pattern.FindAllString(v.text, -1) {
			if a, err := netip.ParseAddr(text); err == nil && !strings.HasSuffix(v.key, "range") && !secretName.MatchString(v.key) {
				b.mentioned[a] = cmp.Or(b.mentioned[a], v.line)
			}
		}
	}
}

// toReserve returns the unused addresses that a new node could get in a network.
func (c *converter) toReserve(n *network, unused []netip.Addr, owners map[netip.Addr]string) (added []netip.Addr) {
	first, last := inventory.Hosts(n.Prefix)
	hosts := inventory.AddrRange{Start: first, End: last}
	for _, a := range unused {
		if !hosts.Contains(a) || a == n.NSIP || n.Gateway != nil && a == *n.Gateway || slices.Contains(n.Reserved, a) {
			continue
		}
		v := value{key: "the reservation", line: c.mentioned[a]}
		switch node, isOwned := owners[a]; {
		case node != "":
			c.drop(node, v, "the file names the address "+a.String()+", which this node has: check that no other machine uses it")
		case isOwned:
		case n.Range.Contains(a):
			c.drop(n.name, v, a.String()+" is in the dhcp_range, so an unknown machine can get it: change the range")
		case len(n.Reserved)+len(added) >= maxReserved:
			c.drop(n.name, v, "the network has too many reserved addresses, so a new node can get further addresses of the file")
		default:
			added = append(added, a)
		}
	}
	return added
}

// unusedAddresses returns the addresses of the file that no object gets, such as those of the old server, routers and aliases.
func (c *converter) unusedAddresses() []netip.Addr {
	all := slices.SortedFunc(maps.Keys(c.mentioned), netip.Addr.Compare)
	return slices.DeleteFunc(all, func(a netip.Addr) bool { return c.taken[a].line > 0 })
}

// existingOwners returns the addresses that are in use in the cluster, with the name of their node or "".
func (c *converter) existingOwners() map[netip.Addr]string {
	owners := map[netip.Addr]string{}
	for _, a := range c.Heads {
		owners[a] = ""
	}
	for _, p := range c.Existing.Switches {
		owners[p.Value.Addr] = ""
	}
	for _, p := range c.Existing.OtherDevs {
		for _, a := range p.Value.Connected {
			owners[a] = ""
		}
	}
	for name, p := range c.Existing.Nodes {
		for _, has := range p.Value.Interfaces {
			owners[has.V4] = name
			owners[has.V6] = name
		}
	}
	return owners
}

// changeReservations adds reservations to an existing network, and ends those whose address an object of the file gets.
func (c *converter) changeReservations(n *network, added []netip.Addr) {
	var ended []netip.Addr
	for _, a := range n.Reserved {
		if owner, isTaken := c.taken[a]; isTaken {
			c.drop(owner.text, owner.named("the reservation"), "the file gives a reserved address to the object, so the reservation ends")
			ended = append(ended, a)
		}
	}
	if len(added)+len(ended) == 0 {
		return
	}
	var p inventory.Patch[inventory.NetworkSettings]
	extend(c, &p, "reservedips+", added, len(added))
	extend(c, &p, "reservedips-", ended, len(ended))
	c.doc.Networks[n.name] = p
}
