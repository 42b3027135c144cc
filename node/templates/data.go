package templates

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This file has the data of templates. Users write the exported names, so a name never changes: see
// docs/reference/templates.md.

// Node is a node in a template.
type Node struct {
	Name, Hostname string // Hostname has the domain
	Group, OSImage string
	IP             string // of BOOTIF; IPv4 if possible
	MAC            string
	Switch, Port   string
	Tags           []string
	Interfaces     map[string]Interface
	Vars           map[string]string // of the cluster, the group and the node

	varsOf inventory.ID // the group or the node with the most specific variables
}

// String returns the name.
func (n *Node) String() string { return n.Name }

// Interface has the addresses of a machine in one or two networks.
type Interface struct {
	IP, IP6           string
	Network, Network6 string
}

// Group is a group in a template.
type Group struct {
	Name  string
	Nodes []*Node
	Vars  map[string]string // of the cluster and the group
}

// String returns the name.
func (g *Group) String() string { return g.Name }

// Machine is a head, a switch or an otherdev in a template.
type Machine struct {
	Name string
	IP   string            // the main address
	IPs  map[string]string // by the name of the network
}

// String returns the name.
func (m *Machine) String() string { return m.Name }

// Network is a network in a template.
type Network struct {
	Name, Prefix, Gateway string
}

// Cluster is the cluster in a template.
type Cluster struct {
	FrontendAddress string
	Vars            map[string]string
}

// site has the data that is the same for all nodes. Each list is computed at its first use.
type site struct {
	inv        *inventory.Inventory
	cluster    Cluster
	groupVars  map[inventory.ID]map[string]string
	nodes      func() []*Node
	byName     func() map[string]*Node
	groups     func() []*Group
	heads      func() []*Machine
	devices    func() []*Machine
	networks   func() map[string]Network
	hostKeys   func() map[string]string
	selections sync.Map // text to []*Node
	hidesNodes bool     // all lists of nodes are empty
}

func newSite(inv *inventory.Inventory) *site {
	s := &site{inv: inv, groupVars: map[inventory.ID]map[string]string{}}
	if c, ok := inv.Cluster(); ok {
		s.cluster = Cluster{address(c.FrontendAddress), c.Vars}
	}
	for g := range inv.Groups() {
		s.groupVars[g.ID] = merged(s.cluster.Vars, g.Vars)
	}
	s.nodes = sync.OnceValue(s.listNodes)
	s.byName = sync.OnceValue(s.indexNodes)
	s.groups = sync.OnceValue(s.listGroups)
	s.heads = sync.OnceValue(s.listHeads)
	s.devices = sync.OnceValue(s.listDevices)
	s.networks = sync.OnceValue(s.listNetworks)
	s.hostKeys = sync.OnceValue(s.listHostKeys)
	return s
}

// merged returns the variables of both maps. The second map has priority.
func merged(general, specific map[string]string) map[string]string {
	if len(specific) == 0 {
		return general
	}
	all := map[string]string{}
	maps.Copy(all, general)
	maps.Copy(all, specific)
	return all
}

func address(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

// nameOf returns the name of an object, or "".
func (s *site) nameOf(object string, id inventory.ID) (name string) {
	if o := s.inv.WithID(object, id); o != nil {
		_, _, name = inventory.Identify(o)
	}
	return name
}

func (s *site) node(n *inventory.Node) *Node {
	out := &Node{
		Name: n.Name, Hostname: s.inv.Hostname(n), MAC: string(n.MAC), Switch: s.nameOf("switch", n.Switch), Port: text(n.Port), Tags: n.Tags,
		Interfaces: map[string]Interface{}, Vars: merged(s.groupVars[n.Group], n.Vars), varsOf: n.Group,
	}
	if len(n.Vars) > 0 {
		out.varsOf = n.ID
	}
	if g, ok := s.inv.GroupByID(n.Group); ok {
		out.Group = g.Name
		out.OSImage = s.nameOf("osimage", g.OSImage)
		for _, i := range g.Interfaces {
			a := n.Interfaces[i.ID]
			out.Interfaces[i.Name] = Interface{address(a.V4), address(a.V6), s.nameOf("network", i.Network4), s.nameOf("network", i.Network6)}
		}
	}
	boot := out.Interfaces[inventory.BootIF]
	out.IP = cmp.Or(boot.IP, boot.IP6)
	return out
}

func (s *site) listNodes() []*Node {
	if s.hidesNodes {
		return nil
	}
	var all []*Node
	for n := range s.inv.Nodes() {
		all = append(all, s.node(n))
	}
	return inNaturalOrder(all)
}

func inNaturalOrder(nodes []*Node) []*Node {
	slices.SortFunc(nodes, func(a, b *Node) int { return hostlist.Natural(a.Name, b.Name) })
	return nodes
}

func (s *site) indexNodes() map[string]*Node {
	byName := map[string]*Node{}
	for _, n := range s.nodes() {
		byName[n.Name] = n
	}
	return byName
}

func (s *site) listGroups() (all []*Group) {
	members := map[string][]*Node{}
	for _, n := range s.nodes() {
		members[n.Group] = append(members[n.Group], n)
	}
	for g := range s.inv.Groups() {
		all = append(all, &Group{g.Name, members[g.Name], s.groupVars[g.ID]})
	}
	return all
}

func (s *site) listHeads() (all []*Machine) {
	for h := range s.inv.Heads() {
		m := &Machine{h.Name, address(h.Address), map[string]string{}}
		for n := range s.inv.Networks() {
			if a, ok := h.AddressIn(n.Prefix); ok {
				m.IPs[n.Name] = a.String()
			}
		}
		all = append(all, m)
	}
	return all
}

func (s *site) listDevices() (all []*Machine) {
	for d := range s.inv.Switches() {
		all = append(all, &Machine{d.Name, address(d.Addr), map[string]string{s.nameOf("network", d.Network): address(d.Addr)}})
	}
	for d := range s.inv.OtherDevs() {
		m := &Machine{Name: d.Name, IPs: map[string]string{}}
		for _, network := range slices.Sorted(maps.Keys(d.Connected)) {
			m.IPs[s.nameOf("network", network)] = address(d.Connected[network])
			m.IP = cmp.Or(m.IP, address(d.Connected[network]))
		}
		all = append(all, m)
	}
	return all
}

func (s *site) listNetworks() map[string]Network {
	all := map[string]Network{}
	for n := range s.inv.Networks() {
		out := Network{Name: n.Name, Prefix: n.Prefix.String()}
		if n.Gateway != nil {
			out.Gateway = n.Gateway.String()
		}
		all[n.Name] = out
	}
	return all
}

// Data is the dot of a template. Data records whether a result depends on the node.
type Data struct {
	site               *site
	node               *Node
	usedNode, usedVars bool
}

// String replaces the fields, which have no meaning for users.
func (*Data) String() string { return ".Node .Vars .Nodes .Groups .Heads .Devices .Networks .Cluster" }

// Node returns the node that gets the file.
func (d *Data) Node() *Node {
	d.usedNode = true
	return d.node
}

// Vars returns the variables of the node that gets the file.
func (d *Data) Vars() map[string]string {
	d.usedVars = true
	return d.node.Vars
}

// Nodes returns all nodes in natural order.
func (d *Data) Nodes() []*Node { return d.site.nodes() }

// Groups returns all groups, sorted by name.
func (d *Data) Groups() []*Group { return d.site.groups() }

// Heads returns all heads, sorted by name.
func (d *Data) Heads() []*Machine { return d.site.heads() }

// Devices returns the switches and the otherdevs.
func (d *Data) Devices() []*Machine { return d.site.devices() }

// Networks returns all networks by name.
func (d *Data) Networks() map[string]Network { return d.site.networks() }

// Cluster returns the cluster.
func (d *Data) Cluster() Cluster { return d.site.cluster }
