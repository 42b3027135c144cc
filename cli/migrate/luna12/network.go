package luna12

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/clustervision/luna/inventory"
)

// network is a converted network.
type network struct {
	old    *Network
	base   *big.Int // base address, to which the offsets are added
	prefix netip.Prefix
	// in is the network in the document: the network itself, or a wider network around it. Networks in a document
	// must not overlap, but 1.2 allowed overlaps (bug 17 in test/conformance/CHECKS.md).
	in   *network
	name string // of in
	// For a network in the document:
	pool  inventory.AddrRange // DHCP range
	needs int                 // number of objects that will get a free address
}

func (n *network) key() (name string, id bson.ObjectID) { return n.old.key() }

// address returns the address with the offset. ok is false if the network has no such host address.
func (n *network) address(offset Number) (a netip.Addr, ok bool) {
	if offset.Int == nil {
		return a, false
	}
	a, ok = addrOf(new(big.Int).Add(n.base, offset.Int), n.prefix.Addr().BitLen())
	first, last := inventory.Hosts(n.in.prefix)
	return a, ok && n.prefix.Contains(a) && first.Compare(a) <= 0 && a.Compare(last) <= 0
}

// shown returns the address with the offset for a report. The address can be outside of the network.
func (n *network) shown(offset Number) string {
	if a, ok := addrOf(new(big.Int).Add(n.base, offset.Int), n.prefix.Addr().BitLen()); ok {
		return a.String()
	}
	return "base+" + offset.String()
}

func (n *network) String() string { return fmt.Sprintf("network '%s' (%s)", n.name, n.in.prefix) }

// addrOf converts a number to an address.
func addrOf(i *big.Int, bits int) (netip.Addr, bool) {
	if i.Sign() < 0 || i.BitLen() > bits {
		return netip.Addr{}, false
	}
	return netip.AddrFromSlice(i.FillBytes(make([]byte, bits/8)))
}

// network returns the converted network of a reference, or nil.
func (c *converter) network(r Ref) *network {
	if r.Collection != "" && r.Collection != "network" {
		return nil
	}
	return c.nets[r.ID]
}

// networks converts the networks with their name servers.
func (c *converter) networks() {
	for i := range c.db.Networks {
		old := &c.db.Networks[i]
		n, err := newNetwork(old)
		if err != nil {
			c.about("network", old.Name.Value).report(Dropped, "%s. The objects in this network lose their addresses", oneLine(err.Error()))
			continue
		}
		c.all = append(c.all, n)
	}
	slices.SortStableFunc(c.all, func(a, b *network) int { return cmp.Compare(a.prefix.Bits(), b.prefix.Bits()) })
	var kept []*network
	for _, n := range c.all {
		n.in = n
		if i := slices.IndexFunc(kept, func(k *network) bool { return k.prefix.Overlaps(n.prefix) }); i >= 0 {
			n.in = kept[i]
			continue
		}
		kept = append(kept, n)
	}
	slices.SortStableFunc(kept, func(a, b *network) int { return cmp.Compare(a.old.Name.Value, b.old.Name.Value) })
	for i, name := range renamed(c, "network", kept) {
		kept[i].name = name
		c.keepNetwork(kept[i])
	}
	for _, n := range c.all {
		n.name = n.in.name
		remember(c.nets, n.old.ID, n)
		if n.in != n {
			c.mergeNetwork(n)
		}
	}
}

// gateway sets the gateway of the boot network. In Luna 1.2, the frontend address was the default gateway of the nodes,
// and moved to the active head.
func (c *converter) gateway() {
	for name, p := range c.doc.Networks {
		if p.Value.Prefix.Contains(c.frontend) {
			p.Value.Gateway = &c.frontend
			c.doc.Networks[name] = p
			c.about("network", name).report(Warning, "the gateway is %s, the frontend address of Luna 1.2, which no longer moves between heads. Set the address of a router: luna network set %s gateway=ADDRESS", c.frontend, name)
		}
	}
}

func newNetwork(old *Network) (*network, error) {
	bits := 32
	if old.Version.Or(4) == 6 {
		bits = 128
	}
	if old.Base.Int == nil || old.Prefix.Int == nil {
		return nil, errors.New("it has no address or no prefix")
	}
	a, ok := addrOf(old.Base.Int, bits)
	if !ok {
		return nil, fmt.Errorf("%s is not an IPv%d address", old.Base, old.Version.Or(4))
	}
	length := old.Prefix.Or(-1)
	if length < 0 || length > bits {
		return nil, fmt.Errorf("/%s is not a prefix", old.Prefix)
	}
	p := netip.PrefixFrom(a, length)
	if err := inventory.CheckPrefix(old.Name.Value, p); err != nil {
		return nil, err
	}
	return &network{old: old, base: old.Base.Int, prefix: p.Masked()}, nil
}

// keepNetwork adds the network to the document.
func (c *converter) keepNetwork(n *network) {
	old, s := n.old, c.about("network", n.old.Name.Value)
	settings := inventory.NetworkSettings{
		Prefix:     n.prefix,
		Include:    s.optionalText("include", old.Include),
		RevInclude: s.optionalText("rev_include", old.RevInclude),
		Comment:    s.optionalText("comment", old.Comment),
	}
	if a, _ := addrOf(n.base, n.prefix.Addr().BitLen()); a != n.prefix.Addr() {
		s.report(Adjusted, "its address %s is not a base address of a /%d: the network is %s now, and the addresses of its objects are not changed", a, n.prefix.Bits(), n.prefix)
	}
	if host := old.NSHostname.Value; host != "" {
		if err := inventory.CheckName("name server", host); err != nil {
			s.report(Dropped, "ns_hostname is not imported: %s", oneLine(err.Error()))
		} else {
			settings.NSHostname = host
		}
	}
	ns, ok := n.address(old.NSIP)
	if !ok {
		_, ns = inventory.Hosts(n.prefix)
		s.report(Adjusted, "its name server has no valid address: ns_ip is %s now, the last address", ns)
	}
	settings.NSIP = ns
	c.owners[ns] = fmt.Sprintf("the name server of network '%s'", n.name)
	c.doc.Networks[n.name] = inventory.Whole(settings)
	if settings.NSHostname == "" {
		c.doc.Networks[n.name] = c.doc.Networks[n.name].Drop("ns_hostname") // the new network gets the default
	}
}

// mergeNetwork reports that a network has become part of a wider network.
func (c *converter) mergeNetwork(n *network) {
	s := c.about("network", n.old.Name.Value)
	s.report(Dropped, "%s overlaps %s, which is not allowed: its interfaces, devices and domains are in '%s' now, with the same addresses", n.prefix, n.in, n.name)
	if n.old.Include.Value+n.old.RevInclude.Value+n.old.Comment.Value != "" {
		s.report(Dropped, "its include, rev_include and comment are not in '%s': add them there if they are needed", n.name)
	}
}

// dhcp converts the DHCP range. Luna 1.2 had a single range for the whole site. A range with manually configured
// addresses is not imported.
func (c *converter) dhcp() {
	old := &c.db.Cluster
	if old.DHCPNet == (Ref{}) {
		return
	}
	drop := func(format string, args ...any) {
		c.about("cluster", "general").report(Dropped, "the DHCP range is not imported: %s. Set it with `luna network set NETWORK dhcp_range=START-END`", fmt.Sprintf(format, args...))
	}
	n := c.network(old.DHCPNet)
	if n == nil {
		drop("its network does not exist")
		return
	}
	start, ok1 := n.address(old.DHCPRangeStart)
	end, ok2 := n.address(old.DHCPRangeEnd)
	r := inventory.AddrRange{Start: start, End: end}
	var inside []netip.Addr
	for a := range c.owners {
		if r.Contains(a) {
			inside = append(inside, a)
		}
	}
	switch {
	case !ok1 || !ok2 || end.Less(start):
		drop("it is not a range inside %s", n)
	case n.prefix.Addr().Is6():
		drop("%s is IPv6, and DHCP supports only IPv4", n)
	case r.Contains(c.frontend):
		drop("%s-%s contains the frontend address %s", start, end, c.frontend)
	case slices.ContainsFunc(c.heads, r.Contains):
		drop("%s-%s contains the address of a head of this site", start, end)
	case len(c.heads) > 0 && !slices.ContainsFunc(c.heads, n.in.prefix.Contains):
		drop("no head of this site has an address in %s", n)
	case len(inside) > 0:
		a := slices.MinFunc(inside, netip.Addr.Compare)
		drop("%s-%s contains %s, the address of %s", start, end, a, c.owners[a])
	default:
		n.in.pool = r
		p := c.doc.Networks[n.name]
		p.Value.Range = inventory.AddrRanges{r}
		c.doc.Networks[n.name] = p
	}
}
