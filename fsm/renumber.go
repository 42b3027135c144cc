package fsm

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// renumbering is a change of a network's prefix.
type renumbering struct {
	network *inventory.Network
	to      netip.Prefix
	stated  inventory.Patch[inventory.NetworkSettings]
}

// moveNetworks changes the prefixes of several networks. The networks change together, because one network can take the old
// prefix of the next.
func moveNetworks(tx *inventory.Tx, moves []renumbering) error {
	taken := make([][]*inventory.Owner, len(moves))
	for k, m := range moves {
		for o := range tx.Owners(m.network.Prefix.Addr()) {
			if !m.network.Prefix.Contains(o.Addr) {
				break
			}
			taken[k] = append(taken[k], o)
		}
		for _, o := range taken[k] {
			tx.Delete(o)
		}
	}
	from := make([]netip.Prefix, len(moves))
	for k, m := range moves {
		from[k], m.network.Prefix = m.network.Prefix, m.to
		stored := *m.network
		tx.Put(&stored)
	}
	for k, m := range moves {
		if err := m.moveAddresses(tx, from[k], taken[k]); err != nil {
			return err
		}
	}
	return nil
}

// moveAddresses moves every address of the network to the new prefix.
func (m renumbering) moveAddresses(tx *inventory.Tx, from netip.Prefix, taken []*inventory.Owner) error {
	n := m.network
	if err := checkOverlap(&tx.Inventory, n); err != nil {
		return err
	}
	p := placer{network: n, from: from, isMinimal: !predates(tx, formatMinimalMoves), origins: map[netip.Addr]origin{}}
	n.Range = slices.Clone(n.Range)
	for i, r := range n.Range {
		n.Range[i] = p.placeRange(r)
	}
	if p.isMinimal {
		slices.SortFunc(n.Range, func(a, b inventory.AddrRange) int { return a.Start.Compare(b.Start) })
		p.checkRanges()
	}
	if n.Gateway != nil && from.Contains(*n.Gateway) {
		n.Gateway = new(p.place(*n.Gateway, "gateway"))
	}
	n.DNS = m.placeServers(&p, "nameservers", n.DNS)
	n.NTP = m.placeServers(&p, "ntp_servers", n.NTP)
	n.Relays = m.placeServers(&p, "relays", n.Relays)
	n.Reserved = slices.Clone(n.Reserved)
	for i, a := range n.Reserved {
		n.Reserved[i] = p.place(a, "reservedips")
	}
	if p.isMinimal {
		slices.SortFunc(n.Reserved, netip.Addr.Compare)
	}
	n.NSIP = p.place(n.NSIP, "ns_ip")
	if p.err != nil {
		return p.err
	}
	for _, o := range taken {
		if o.Type == inventory.OwnerNetwork {
			continue
		}
		to := *o
		if to.Addr = p.place(o.Addr, ownerName(&tx.Inventory, o)); p.err != nil {
			return p.err
		}
		if err := claim(tx, n, to); err != nil {
			return err
		}
		moveOwner(tx, o, to.Addr)
	}
	dropLeases(tx, n, func(l *inventory.Lease) bool { return !p.isMinimal || !n.Range.Contains(l.Addr) })
	if n.NSIP.IsValid() {
		if err := placeNameServer(tx, n, n.NSIP); err != nil {
			return err
		}
	}
	return checkRangeFree(tx, n)
}

// placeServers moves the addresses of a list that lie in the old prefix, unless the document states them.
func (m renumbering) placeServers(p *placer, field string, servers []netip.Addr) []netip.Addr {
	added, _ := m.stated.Elements(field)
	servers = slices.Clone(servers)
	for i, a := range servers {
		isStated := p.isMinimal && (m.stated.Has(field) || slices.Contains(added, a))
		if p.from.Contains(a) && !isStated {
			servers[i] = p.place(a, field)
		}
	}
	return servers
}

// placer finds the new addresses in a network that already has its new prefix. An address inside this prefix stays, and any other
// address keeps its offset from the start of the prefix.
type placer struct {
	network   *inventory.Network
	from      netip.Prefix
	isMinimal bool                  // false only in a replay: all addresses keep their offset
	origins   map[netip.Addr]origin // the old address for each new one
	err       error                 // the first refusal
}

// origin is an old address with its setting or its machine.
type origin struct {
	addr netip.Addr
	of   string
}

func (p *placer) place(a netip.Addr, of string) netip.Addr {
	old := origin{a, of}
	if !p.isMinimal || !a.IsValid() {
		return p.shift(old)
	}
	to := a
	if !p.fits(a) {
		to = p.shift(old)
	}
	if other, taken := p.origins[to]; taken && other.addr != a {
		p.refuse("%s and %s would both become %s", p.name(other), p.name(old), to)
	}
	p.origins[to] = old
	return to
}

func (p *placer) name(o origin) string {
	if !p.isMinimal {
		return o.addr.String()
	}
	return fmt.Sprintf("%s (%s)", o.addr, o.of)
}

// placeRange moves a range as a whole.
func (p *placer) placeRange(r inventory.AddrRange) inventory.AddrRange {
	if p.isMinimal && p.fits(r.Start) && p.fits(r.End) {
		return r
	}
	return inventory.AddrRange{Start: p.shift(origin{r.Start, "dhcp_range"}), End: p.shift(origin{r.End, "dhcp_range"})}
}

// checkRanges refuses a range that has moved onto another one.
func (p *placer) checkRanges() {
	all := p.network.Range
	for i := 1; i < len(all); i++ {
		if all[i-1].Contains(all[i].Start) {
			p.refuse("the DHCP ranges %s and %s would overlap", all[i-1], all[i])
		}
	}
}

func (p *placer) fits(a netip.Addr) bool { return isHostAddress(p.network.Prefix, a) }

func (p *placer) shift(old origin) netip.Addr {
	to, ok := inventory.Move(old.addr, p.from, p.network.Prefix)
	if !ok && old.addr.IsValid() {
		p.refuse("%s has no place in %s", p.name(old), p.network.Prefix)
	}
	return to
}

func (p *placer) refuse(format string, args ...any) {
	if p.err != nil {
		return
	}
	text := fmt.Sprintf("%s: network '%s' stays %s", fmt.Sprintf(format, args...), p.network.Name, p.from)
	if p.isMinimal {
		text += ". Give a node or a device another address first. You can state the new value of a setting in the same command"
	}
	p.err = inventory.Errorf(inventory.KindInvalid, "network", p.network.Name, "%s", text)
}

// moveOwner replaces the address in the object that owns the address.
func moveOwner(tx *inventory.Tx, o *inventory.Owner, to netip.Addr) {
	switch o.Type {
	case inventory.OwnerSwitch:
		old, _ := tx.SwitchByID(o.ID)
		s := *old
		s.Addr = to
		tx.Put(&s)
	case inventory.OwnerOtherDev:
		old, _ := tx.OtherDevByID(o.ID)
		d := *old
		d.Connected = cloneMap(old.Connected)
		d.Connected[o.Network] = to
		tx.Put(&d)
	case inventory.OwnerNode:
		old, _ := tx.NodeByID(o.ID)
		node := *old
		node.Interfaces = cloneMap(old.Interfaces)
		a := node.Interfaces[o.Iface]
		if to.Is4() {
			a.V4 = to
		} else {
			a.V6 = to
		}
		node.Interfaces[o.Iface] = a
		tx.Put(&node)
	}
}
