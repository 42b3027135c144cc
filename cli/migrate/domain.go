package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// noDomain in needs.Domain makes the names of the nodes their host names.
const noDomain = "-"

// domainOf returns the domain that a node in a boot network has in the file.
func (c *converter) domainOf(n *node, boot *network) value {
	if _, domain, ok := strings.Cut(n.name, "."); ok {
		return value{text: domain}
	}
	return cmp.Or(boot.domain, c.domain)
}

// networkNamed returns the network with the name, or nil.
func (c *converter) networkNamed(name string) *network {
	for _, n := range c.nets {
		if strings.EqualFold(n.name, name) {
			return n
		}
	}
	return nil
}

// bootNetworkOf returns the network of the first boot address of a node, or nil.
func (c *converter) bootNetworkOf(n *node) *network {
	for _, l := range n.links {
		if l.name == inventory.BootIF && len(l.addresses) > 0 {
			return c.networkOf(l.addresses[0].Addr)
		}
	}
	return nil
}

// nameBootNetworks names each new boot network after the domain of most of its nodes, because a domain in Luna is the name of a network.
func (c *converter) nameBootNetworks() {
	type choice struct {
		net    *network
		domain string
	}
	counts := map[choice]int{}
	for _, n := range c.nodes {
		if boot := c.bootNetworkOf(n); boot != nil && !boot.exists {
			counts[choice{boot, c.domainOf(n, boot).text}]++
		}
	}
	byCount := func(a, b choice) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), strings.Compare(a.domain, b.domain), a.net.Prefix.Compare(b.net.Prefix))
	}
	named := map[*network]bool{}
	for _, one := range slices.SortedFunc(maps.Keys(counts), byCount) {
		if !named[one.net] && inventory.CheckName("network", one.domain) == nil && c.networkNamed(one.domain) == nil {
			one.net.name = one.domain
			one.net.Zone = new(false) // a zone would hide the other hosts of the domain from the nodes
		}
		named[one.net] = true
	}
}

// keepHostname selects the domain with which a node keeps its host name, or lists the new host name.
func (c *converter) keepHostname(m *member) {
	spec := m.needs.Interfaces[inventory.BootIF]
	boot := c.networkNamed(cmp.Or(spec.Network4, spec.Network6))
	if boot == nil {
		return
	}
	domain := c.domainOf(m.node, boot)
	named := c.networkNamed(domain.use())
	hostname := value{key: "the host name", line: cmp.Or(domain.line, m.line)}
	switch {
	case named == boot:
	case strings.Contains(m.name, "."):
		m.needs.Domain = noDomain
	case named != nil:
		m.needs.Domain = named.name
	case domain.text != "":
		c.drop(m.name, hostname, fmt.Sprintf("the domain becomes %[1]s instead of %[2]s: luna network rename %[1]s %[2]s", boot.name, domain.text))
	case c.program == XCAT:
		c.drop(m.name, hostname, "the file has no domain, so the name of network '"+boot.name+"' becomes the domain")
	}
}
