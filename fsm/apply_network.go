package fsm

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// networks adds and changes networks. claimNetwork and ranges set the addresses later.
func (d *document) networks() error {
	var moves []renumbering
	for _, name := range d.doc.Names("network") {
		p := d.doc.Networks[name]
		n := inventory.Network{Name: name}
		if old, ok := d.tx.Network(name); ok {
			n = *old
		} else {
			id, err := add(d, "network", name, p, "network")
			if err != nil {
				return err
			}
			n.ID, n.Prefix = id, p.Value.Prefix.Masked()
		}
		p.Drop("network", "ns_ip", "dhcp_range", "reservedips", "gateway", "dhcp").Into(&n.NetworkSettings)
		d.tx.Put(&n)
		if to := p.Value.Prefix.Masked(); p.Has("network") && to != n.Prefix {
			if to.Addr().Is4() != n.Prefix.Addr().Is4() {
				d.family[n.ID] = n.Prefix.String()
			}
			moves = append(moves, renumbering{new(n), to, d.doc.Networks[name]})
		}
	}
	if err := moveNetworks(d.tx, moves); err != nil {
		return err
	}
	for _, m := range moves {
		d.tx.Put(m.network)
	}
	for _, name := range d.doc.Names("network") {
		n, _ := d.tx.Network(name)
		if err := checkOverlap(&d.tx.Inventory, n); err != nil {
			return err
		}
	}
	return nil
}

// checkFamilies returns an error if a group uses a network that changed between IPv4 and IPv6.
func (d *document) checkFamilies() error {
	for _, id := range slices.Sorted(maps.Keys(d.family)) {
		n, _ := d.tx.NetworkByID(id)
		for g := range d.tx.Groups() {
			for _, i := range g.Interfaces {
				if i.Network4 == id || i.Network6 == id {
					return inventory.Errorf(inventory.KindRefused, "network", n.Name, "network '%s' cannot become %s: interface '%s' of group '%s' uses it as %s", n.Name, n.Prefix, i.Name, g.Name, d.family[id])
				}
			}
		}
	}
	return nil
}

func checkOverlap(inv *inventory.Inventory, n *inventory.Network) error {
	for other := range inv.Networks() {
		if other.ID == n.ID || !other.Prefix.Overlaps(n.Prefix) {
			continue
		}
		if other.Prefix == n.Prefix {
			return inventory.Errorf(inventory.KindExists, "network", n.Name, "Network %s is defined already as '%s'", n.Prefix, other.Name)
		}
		return inventory.Errorf(inventory.KindInvalid, "network", n.Name, "network %s overlaps network '%s' (%s)", n.Prefix, other.Name, other.Prefix)
	}
	return nil
}

// placeNameServer sets the address of the network's name server. The default is the last host address. If a head has
// the address, the head is the name server, and the table of owners gets no entry.
func placeNameServer(tx *inventory.Tx, n *inventory.Network, ask netip.Addr) error {
	want := ask
	if !want.IsValid() {
		_, want = inventory.Hosts(n.Prefix)
	}
	n.NSIP = want
	err := checkHostAddress(n, want)
	if err == nil && !isHeadAddress(&tx.Inventory, want) {
		err = claim(tx, n, inventory.Owner{Addr: want, Type: inventory.OwnerNetwork, ID: n.ID})
	}
	if err != nil {
		return inventory.Errorf(inventory.KindInvalid, "network", n.Name, "the name server cannot have %s: %v", want, err)
	}
	return nil
}

// freeNameServer releases the address of the network's name server.
func freeNameServer(tx *inventory.Tx, n *inventory.Network) {
	if o, ok := tx.Owner(n.NSIP); ok && o.Type == inventory.OwnerNetwork && o.ID == n.ID {
		tx.Delete(o)
	}
	n.NSIP = noAddress
}

func isHeadAddress(inv *inventory.Inventory, a netip.Addr) bool {
	_, has := inv.HeadAt(a)
	return has
}

// releaseReserved ends the reservation of an address. With force, releaseReserved also takes an address from a node,
// and assigns the next free address to the node.
func releaseReserved(tx *inventory.Tx, n *inventory.Network, a netip.Addr, force bool) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, format, args...)
	}
	o, ok := tx.Owner(a)
	u, isUsed := tx.Used(a)
	switch {
	case !ok && isUsed:
		releaseUsed(tx, u)
		return nil
	case !ok || o.Network != n.ID:
		return refuse("%s is not reserved in network '%s'", a, n.Name)
	case o.Type == inventory.OwnerReserved:
		tx.Delete(o)
		n.Reserved = slices.DeleteFunc(slices.Clone(n.Reserved), func(r netip.Addr) bool { return r == a })
		return nil
	case o.Type != inventory.OwnerNode:
		return refuse("%s is not reserved: it belongs to %s, which keeps it until it is changed itself", a, ownerName(&tx.Inventory, o))
	case !force:
		return refuse("%s is not reserved: it is taken by %s; --force takes it away and gives the node the next free one", a, ownerName(&tx.Inventory, o))
	}
	old, _ := tx.NodeByID(o.ID)
	g, _ := tx.GroupByID(old.Group)
	node := *old
	node.Interfaces = cloneMap(old.Interfaces)
	at := slices.IndexFunc(g.Interfaces, func(i inventory.Interface) bool { return i.ID == o.Iface })
	if err := newAllocator(tx).assign(&node, g.Interfaces[at], n); err != nil {
		return err
	}
	tx.Put(&node)
	release(tx, a)
	return nil
}

func inUse(object, name string, users []string) error {
	e := inventory.Errorf(inventory.KindInUse, object, name, "%s is a dependency for the objects:", name)
	e.Users = users
	return e
}

// checkRange returns an error if the network cannot have the DHCP range.
func checkRange(tx *inventory.Tx, n *inventory.Network) error {
	for _, r := range n.Range {
		for _, a := range []netip.Addr{r.Start, r.End} {
			if err := checkHostAddress(n, a); err != nil {
				return err
			}
		}
	}
	return checkRangeFree(tx, n)
}

// checkDHCP returns an error if no head could answer DHCP requests from the network.
func checkDHCP(tx *inventory.Tx, n *inventory.Network) error {
	if err := refuseEarlyDHCPv6(tx, n); err != nil {
		return err
	}
	if c, _ := tx.Cluster(); !tx.HasHead(n) && !n.Prefix.Contains(c.FrontendAddress) && n.Gateway == nil {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "neither a head nor the frontend has an address in network '%s' (%s), so none could answer DHCP there. If a router with a DHCP relay connects the network, add gateway=ADDRESS to the command", n.Name, n.Prefix)
	}
	return nil
}

// checkRangeFree returns an error if an address in the DHCP range is in use.
func checkRangeFree(tx *inventory.Tx, n *inventory.Network) error {
	refuse := func(a netip.Addr, by string) error {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "%s lies in the range %s and %s", a, n.Range, by)
	}
	for _, r := range n.Range {
		for o := range tx.Owners(r.Start) {
			if !r.Contains(o.Addr) {
				break
			}
			return refuse(o.Addr, "is taken by "+ownerName(&tx.Inventory, o))
		}
	}
	for h := range tx.Heads() {
		for _, p := range append([]netip.Prefix{netip.PrefixFrom(h.Address, 0)}, h.Addresses...) {
			if n.Range.Contains(p.Addr()) {
				return refuse(p.Addr(), "belongs to head '"+h.Name+"'")
			}
		}
	}
	if c, ok := tx.Cluster(); ok && n.Range.Contains(c.FrontendAddress) {
		return refuse(c.FrontendAddress, "is the frontend address of the cluster")
	}
	if n.Gateway != nil && n.Range.Contains(*n.Gateway) {
		return refuse(*n.Gateway, "is the gateway")
	}
	return nil
}

func dropLeases(tx *inventory.Tx, n *inventory.Network, drop func(*inventory.Lease) bool) {
	var gone []*inventory.Lease
	for l := range tx.Leases() {
		if l.Network == n.ID && drop(l) {
			gone = append(gone, l)
		}
	}
	for _, l := range gone {
		tx.Delete(l)
	}
}

func assignDuties(tx *inventory.Tx, c inventory.AssignDuties) error {
	for _, name := range slices.Sorted(maps.Keys(c.DHCP)) {
		old, ok := tx.Network(name)
		if !ok {
			continue // deleted after the leader had read the state
		}
		n := *old
		if setHolder(tx, &n.Duty, c.DHCP[name]) {
			tx.Put(&n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Polls)) {
		old, ok := tx.Switch(name)
		if !ok {
			continue
		}
		s := *old
		if setHolder(tx, &s.Duty, c.Polls[name]) {
			tx.Put(&s)
		}
	}
	return nil
}

// setHolder assigns a duty to a head and reports whether the holder changed.
func setHolder(tx *inventory.Tx, d *inventory.Duty, head string) bool {
	var holder inventory.ID
	if h, ok := tx.Head(head); ok {
		holder = h.ID
	}
	if d.Holder == holder {
		return false
	}
	*d = inventory.Duty{Holder: holder, Epoch: d.Epoch + 1}
	return true
}
