package fsm

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// documentAddresses releases, claims and assigns the addresses of the objects in a document.
type documentAddresses struct {
	*document
	moved map[string]hostPart // the former addresses of switches with a new network
}

// free releases the addresses and the MAC addresses that the document replaces.
func (d *documentAddresses) free() error {
	d.freeNetworks()
	d.freeSwitches()
	if err := d.freeOtherDevs(); err != nil {
		return err
	}
	for name, p := range d.sorted.all {
		old, ok := d.tx.Node(name)
		if !ok {
			continue
		}
		n := *old
		d.freeNode(&n, p)
		freeMACs(&n, p)
		d.putNode(&n)
	}
	d.pruned = nil // new objects can get the addresses now
	return nil
}

// freeNetworks releases the addresses of name servers, reservations and DHCP ranges that the document replaces.
func (d *documentAddresses) freeNetworks() {
	for _, name := range d.doc.Names("network") {
		old, ok := d.tx.Network(name)
		if !ok {
			continue
		}
		n, p := *old, d.doc.Networks[name]
		// A new prefix must not move a stated value, even if the value is the old one.
		moves := !predates(d.tx, formatMinimalMoves) && p.Has("network") && p.Value.Prefix.Masked() != n.Prefix
		wouldMove := func(a netip.Addr) bool { return moves && !isHostAddress(p.Value.Prefix.Masked(), a) }
		if p.Has("dhcp_range") && (moves || !slices.Equal(p.Value.Range, n.Range)) {
			n.Range = nil
		}
		if p.Has("gateway") && n.Gateway != nil {
			isSame := p.Value.Gateway != nil && *p.Value.Gateway == *n.Gateway
			if !isSame || wouldMove(*n.Gateway) {
				n.Gateway = nil
			}
		}
		if p.Has("ns_ip") && (p.Value.NSIP != n.NSIP || wouldMove(n.NSIP)) {
			freeNameServer(d.tx, &n)
		}
		if p.Has("reservedips") {
			n.Reserved = slices.DeleteFunc(slices.Clone(n.Reserved), func(a netip.Addr) bool {
				gone := !slices.Contains(p.Value.Reserved, a) || wouldMove(a)
				if gone {
					release(d.tx, a)
				}
				return gone
			})
		}
		d.tx.Put(&n)
	}
}

// freeSwitches releases the old address of each switch with a new address or a new network.
func (d *documentAddresses) freeSwitches() {
	for _, name := range d.doc.Names("switch") {
		old, ok := d.tx.Switch(name)
		if !ok {
			continue
		}
		p := d.doc.Switches[name]
		in, known := d.tx.NetworkByID(old.Network)
		stays := !p.Has("network") || known && in.Name == p.Value.Network
		if stays && (!p.Has("ip") || p.Value.Addr == old.Addr) {
			continue
		}
		if known {
			d.moved[name] = hostPart{old.Addr, in.Prefix}
		}
		s := *old
		release(d.tx, s.Addr)
		s.Addr = noAddress
		d.tx.Put(&s)
	}
}

// freeOtherDevs releases the addresses of devices in the networks of the document. If the mode replaces connections,
// freeOtherDevs releases every address of the device.
func (d *documentAddresses) freeOtherDevs() error {
	for _, name := range d.doc.Names("otherdev") {
		old, ok := d.tx.OtherDev(name)
		p := d.doc.OtherDevs[name]
		if !ok || !p.Has("connected") {
			continue
		}
		o := *old
		o.Connected = cloneMap(old.Connected)
		for id, a := range old.Connected { // in any order: each address is independent of the others
			n, known := d.tx.NetworkByID(id)
			if known && !d.replaces() {
				if _, named := p.Value.Connected[n.Name]; !named {
					continue
				}
			}
			release(d.tx, a)
			delete(o.Connected, id)
		}
		for _, network := range slices.Sorted(maps.Keys(p.Value.Connected)) {
			n, ok := d.tx.Network(network)
			if _, had := old.Connected[idOf(n)]; ok && !had && !p.Value.Connected[network].IsValid() {
				return inventory.Errorf(inventory.KindRefused, "otherdev", name, "otherdev '%s' has no address in network '%s'", name, network)
			}
		}
		d.tx.Put(&o)
	}
	return nil
}

// freeNode releases the addresses of a node in deleted networks, and the addresses that the document replaces.
func (d *documentAddresses) freeNode(n *inventory.Node, p inventory.Patch[inventory.NodeSpec]) {
	g, _ := d.tx.GroupByID(n.Group)
	if n.Interfaces == nil {
		n.Interfaces = map[inventory.ID]inventory.Addresses{}
	}
	free := func(has *netip.Addr, want netip.Addr) {
		inPruned := slices.ContainsFunc(d.pruned, func(p netip.Prefix) bool { return p.Contains(*has) })
		if has.IsValid() && (inPruned || want.IsValid() && want != *has) {
			release(d.tx, *has)
			*has = noAddress
		}
	}
	for _, i := range g.Interfaces {
		a, want := n.Interfaces[i.ID], p.Value.Interfaces[i.Name]
		free(&a.V4, want.V4)
		free(&a.V6, want.V6)
		if had, ok := n.Interfaces[i.ID]; a != had || ok && a == (inventory.Addresses{}) {
			n.Interfaces = cloneMap(n.Interfaces) // the stored node has the original
			setAddresses(n.Interfaces, i.ID, a)
		}
	}
}

// freeMoved repeats freeNode after nodes have changed their groups, because a kept address can be on a new interface.
func (d *documentAddresses) freeMoved() error {
	for name, p := range d.sorted.all {
		old, _ := d.tx.Node(name)
		n := *old
		d.freeNode(&n, p)
		d.putNode(&n)
	}
	return nil
}

// claimAll claims the addresses in the document and the addresses of name servers.
func (d *documentAddresses) claimAll() error {
	for _, name := range d.doc.Names("network") {
		if err := d.claimNetwork(name); err != nil {
			return err
		}
	}
	if err := d.claimSwitches(); err != nil {
		return err
	}
	if err := d.claimOtherDevs(); err != nil {
		return err
	}
	for name, p := range d.sorted.all {
		if err := d.claimNode(name, p.Value.Interfaces); err != nil {
			return err
		}
	}
	return nil
}

// claimNetwork claims the addresses of the name server and the reservations.
func (d *documentAddresses) claimNetwork(name string) error {
	old, _ := d.tx.Network(name)
	n, p := *old, d.doc.Networks[name]
	if !n.NSIP.IsValid() {
		if err := placeNameServer(d.tx, &n, p.Value.NSIP); err != nil {
			return err
		}
	}
	added, removed := p.Elements("reservedips")
	for _, a := range slices.Concat(p.Value.Reserved, added) {
		if slices.Contains(n.Reserved, a) && !slices.Contains(added, a) {
			continue
		}
		if err := claim(d.tx, &n, inventory.Owner{Addr: a, Type: inventory.OwnerReserved, ID: n.ID}); err != nil {
			return err
		}
		n.Reserved = append(slices.Clone(n.Reserved), a)
	}
	for _, a := range removed {
		if err := releaseReserved(d.tx, &n, a, d.force); err != nil {
			return err
		}
	}
	slices.SortFunc(n.Reserved, netip.Addr.Compare)
	d.tx.Put(&n)
	return nil
}

func (d *documentAddresses) claimSwitches() error {
	for _, name := range d.doc.Names("switch") {
		old, _ := d.tx.Switch(name)
		p := d.doc.Switches[name]
		if !p.Has("ip") || !p.Value.Addr.IsValid() || old.Addr == p.Value.Addr {
			continue
		}
		s := *old
		s.Addr = p.Value.Addr
		n, ok := d.tx.NetworkByID(s.Network)
		if !ok {
			return inventory.Errorf(inventory.KindRefused, "switch", name, "the network of switch '%s' is not in the YAML file and would be deleted", name)
		}
		d.tx.Put(&s)
		if err := d.claim(n, inventory.Owner{Addr: s.Addr, Type: inventory.OwnerSwitch, ID: s.ID}); err != nil {
			return err
		}
	}
	return nil
}

func (d *documentAddresses) claimOtherDevs() error {
	for _, name := range d.doc.Names("otherdev") {
		p := d.doc.OtherDevs[name]
		if !p.Has("connected") {
			continue
		}
		old, _ := d.tx.OtherDev(name)
		o := *old
		o.Connected = cloneMap(old.Connected)
		for _, network := range slices.Sorted(maps.Keys(p.Value.Connected)) {
			n, ok := d.tx.Network(network)
			if !ok {
				return inventory.NotFound("network", network)
			}
			a := p.Value.Connected[network]
			if !a.IsValid() {
				continue
			}
			o.Connected[n.ID] = a
			if err := d.claim(n, inventory.Owner{Addr: a, Type: inventory.OwnerOtherDev, ID: o.ID}); err != nil {
				return err
			}
		}
		d.tx.Put(&o)
	}
	return nil
}

func (d *documentAddresses) claimNode(name string, addresses map[string]inventory.Addresses) error {
	if len(addresses) == 0 {
		return nil
	}
	old, _ := d.tx.Node(name)
	n := *old
	g, _ := d.tx.GroupByID(n.Group)
	for _, iface := range slices.Sorted(maps.Keys(addresses)) {
		if iface == inventory.BMC && n.BMCOf != 0 {
			continue // checkGuest compares the address
		}
		i, ok := g.Interface(iface)
		if !ok {
			return inventory.Errorf(inventory.KindRefused, "node", name, "No such interface '%s'", iface)
		}
		want, has := addresses[iface], n.Interfaces[i.ID]
		for _, f := range []struct {
			want, has netip.Addr
			network   inventory.ID
		}{{want.V4, has.V4, i.Network4}, {want.V6, has.V6, i.Network6}} {
			if !f.want.IsValid() || f.want == f.has {
				continue
			}
			network, ok := d.tx.NetworkByID(f.network)
			if !ok {
				return inventory.Errorf(inventory.KindRefused, "node", name, "interface '%s' of group '%s' has no network for %s", iface, g.Name, f.want)
			}
			if err := claim(d.tx, network, inventory.Owner{Addr: f.want, Type: inventory.OwnerNode, ID: n.ID, Iface: i.ID}); err != nil {
				return d.adviseSharing(err, iface, f.want)
			}
			if maps.Equal(n.Interfaces, old.Interfaces) { // the first change
				n.Interfaces = cloneMap(old.Interfaces)
			}
			n.Interfaces[i.ID] = with(n.Interfaces[i.ID], network, f.want)
		}
	}
	d.putNode(&n)
	return nil
}

// claim calls the function claim for an address in the document. For a new object, the kind of the error is "invalid",
// because Luna 1.2 returned a separate exit status.
func (d *documentAddresses) claim(n *inventory.Network, o inventory.Owner) error {
	err := claim(d.tx, n, o)
	if err != nil && d.added[o.ID] {
		e := *inventory.AsError(err)
		e.Kind = inventory.KindInvalid
		return &e
	}
	return err
}

// setRanges sets the DHCP ranges and the gateways, after the addresses in the document are claimed and before free addresses
// are assigned. Unchanged values are not checked, because the heads may have changed since.
func (d *documentAddresses) setRanges() error {
	for _, name := range d.doc.Names("network") {
		old, _ := d.tx.Network(name)
		n, p, served := *old, d.doc.Networks[name], old.ServesDHCP()
		if p.Has("dhcp") {
			n.DHCP = p.Value.DHCP
		}
		if p.Has("nameservers") {
			n.DNS = append([]netip.Addr(nil), p.Value.DNS...) // moveAddresses may have moved the addresses
		}
		if p.Has("ntp_servers") {
			n.NTP = append([]netip.Addr(nil), p.Value.NTP...)
		}
		if p.Has("relays") {
			n.Relays = append([]netip.Addr(nil), p.Value.Relays...)
		}
		newGateway := n.Gateway == nil && p.Value.Gateway != nil && p.Value.Gateway.IsValid()
		if newGateway {
			n.Gateway = p.Value.Gateway
		}
		if p.Has("dhcp_range") {
			if !slices.Equal(n.Range, p.Value.Range) {
				n.Range = p.Value.Range
				if err := checkRange(d.tx, &n); err != nil {
					return err
				}
			}
			dropLeases(d.tx, &n, func(l *inventory.Lease) bool { return !n.Range.Contains(l.Addr) })
		}
		if newGateway {
			if err := d.checkGateway(&n); err != nil {
				return err
			}
		}
		if n.ServesDHCP() && !served {
			if err := checkDHCP(d.tx, &n); err != nil {
				return err
			}
		}
		if !n.ServesDHCP() && n.Duty.Holder != 0 {
			n.Duty = inventory.Duty{Epoch: n.Duty.Epoch + 1}
		}
		d.tx.Put(&n)
	}
	return nil
}

// checkGateway returns an error if the gateway cannot be the router of the network. A login node can be the router: then the
// document contains the address of the node, or the node gets the address after the network has the gateway.
func (d *documentAddresses) checkGateway(n *inventory.Network) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "the gateway cannot be "+format, args...)
	}
	a := *n.Gateway
	if !n.Prefix.Contains(a) && inventory.OnLink(n.Prefix, a) && !isFormat1(d.tx) {
		return nil // a link-local address of IPv6
	}
	if err := checkHostAddress(n, a); err != nil {
		return refuse("%s: %v", a, err)
	}
	if n.Range.Contains(a) {
		return refuse("%s: the address is in the DHCP range %s", a, n.Range)
	}
	o, ok := d.tx.Owner(a)
	if !ok || o.Type != inventory.OwnerNode {
		return nil
	}
	node, _ := d.tx.NodeByID(o.ID)
	for _, own := range d.doc.Nodes[node.Name].Value.Interfaces { // in any order: one match is enough
		if own.V4 == a || own.V6 == a {
			return nil
		}
	}
	return refuse("%s: the address belongs to %s, which needs a different address first", a, ownerName(&d.tx.Inventory, o))
}

// assign assigns missing addresses in the order of the node names. A node keeps the host part of the old
// address on an interface if the new address is free. Otherwise the node gets the lowest free address.
func (d *documentAddresses) assign() error {
	d.former.restore(d.tx)
	names := slices.Clone(d.names("node"))
	for _, id := range slices.Sorted(maps.Keys(d.groups)) {
		for n := range d.tx.NodesOf(id) {
			if _, named := d.doc.Nodes[n.Name]; !named {
				names = append(names, n.Name)
			}
		}
	}
	hostlist.Sort(names)
	if err := assignMissing(d.tx, names); err != nil {
		return err
	}
	return d.assignSwitches()
}

// assignSwitches assigns addresses to switches without an address. After a change of the network, a switch keeps the
// host part of the old address if the new address is free.
func (d *documentAddresses) assignSwitches() error {
	alloc := newAllocator(d.tx)
	for _, name := range d.doc.Names("switch") {
		old, _ := d.tx.Switch(name)
		n, ok := d.tx.NetworkByID(old.Network)
		if old.Addr.IsValid() || !ok { // Check finds deleted networks later
			continue
		}
		s, own := *old, inventory.Owner{Type: inventory.OwnerSwitch, ID: old.ID}
		if place, moved := d.moved[name]; moved {
			own.Addr, ok = inventory.Move(place.addr, place.in, n.Prefix)
			if _, isUsed := d.tx.Used(own.Addr); ok && !isUsed && claim(d.tx, n, own) == nil {
				s.Addr = own.Addr
				d.tx.Put(&s)
				continue
			}
		}
		if s.Addr, ok = alloc.allocate(n, own); !ok {
			return inventory.Errorf(inventory.KindInvalid, "switch", name, "network '%s' (%s) has no free address left for switch '%s'", n.Name, n.Prefix, name)
		}
		d.tx.Put(&s)
	}
	return nil
}

func idOf(n *inventory.Network) inventory.ID {
	if n == nil {
		return 0
	}
	return n.ID
}
