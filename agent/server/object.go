package server

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

func setFirstRange(n *api.Network) {
	if len(n.Range) > 0 {
		n.RangeStart, n.RangeEnd = n.Range[0].Start.String(), n.Range[0].End.String()
	}
}

// initrdOf returns the initrd for the next boot of a node, or nil if the node has no target version.
func initrdOf(inv *inventory.Inventory, n *inventory.Node) *api.Initrd {
	if entry, ok := inv.NextNetboot(n); ok {
		return &api.Initrd{Kind: method.None, Reason: "the node boots netboot entry " + entry.Name}
	}
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return nil
	}
	v, err := inv.TargetVersion(g, n)
	if err != nil {
		return nil
	}
	path := method.Of(inv, n, v)
	return &api.Initrd{Kind: path.Initrd, Reason: path.Reason}
}

// clusterOf returns the cluster, or an error of the kind KindNotFound before luna cluster init.
func clusterOf(inv *inventory.Inventory) (api.Cluster, error) {
	c, ok := inv.Cluster()
	if !ok || c.Deleted {
		return api.Cluster{}, inventory.NotFound("cluster", "general")
	}
	r := api.Cluster{UUID: c.UUID, ClusterSettings: c.ClusterSettings, DHCP: []api.DHCP{}}
	r.DNSForwarders, r.DNSSecondaries = append([]netip.Addr{}, c.DNSForwarders...), append([]netip.Addr{}, c.DNSSecondaries...)
	for n := range inv.Networks() {
		for _, one := range n.Range {
			r.DHCP = append(r.DHCP, api.DHCP{Network: n.Name, Start: one.Start, End: one.End})
		}
	}
	return r, nil
}

func networkOf(inv *inventory.Inventory, n *inventory.Network) api.Network {
	r := api.Network{Name: n.Name, Base: n.Prefix.Addr().String(), Length: n.Prefix.Bits(), Version: 4, NetworkSettings: n.NetworkSettings}
	if n.Prefix.Addr().Is6() {
		r.Version = 6
	}
	if r.Reserved == nil {
		r.Reserved = []netip.Addr{}
	}
	if r.DNS == nil {
		r.DNS = []netip.Addr{}
	}
	setFirstRange(&r)
	r.DHCPHolder = nameOf(inv.HeadByID(n.Duty.Holder))
	for l := range inv.Leases() {
		if l.Network == n.ID {
			r.Leases++
		}
	}
	return r
}

func osimageOf(inv *inventory.Inventory, o *inventory.OSImage) api.OSImage {
	r := api.OSImage{Name: o.Name, OSImageSettings: o.OSImageSettings, Versions: []api.Version{}, Tests: inventory.TestResults(inv, o.ID)}
	boots, _ := inv.BootVersion(o.ID)
	uses := usesOf(inv, o.ID)
	for _, v := range inv.SortedVersions(o.ID) {
		use := uses[v.ID]
		w := api.Version{
			ID: v.ID, Created: v.Created, KernVer: v.KernVer, Arch: v.Arch, UnpackedSize: v.UnpackedSize, SHA256: v.Root.SHA256,
			Ready: v.Ready, Author: v.Author, Comment: v.Comment, FailedOn: canary.FailedOn(inv, v.ID),
			Heads: []string{}, OldInitrd: !v.TokenInInitrd, Serial: v.Serial, BuiltBy: v.BuiltBy,
			PinnedGroups: hostlist.Compress(use.Groups), PinnedNodes: hostlist.Compress(use.Nodes),
			Running: hostlist.Compress(use.Running), Outdated: hostlist.Compress(use.Outdated),
		}
		for _, a := range v.Artifacts() {
			w.Size += a.Size
		}
		setState(&w, inv, o, v)
		for _, id := range v.Holders {
			if h, ok := inv.HeadByID(id); ok {
				w.Heads = append(w.Heads, h.Name)
			}
		}
		slices.Sort(w.Heads)
		r.Versions = append(r.Versions, w)
	}
	if boots != nil {
		r.KernFile, r.InitrdFile = boots.BootFiles(o.Name)
		r.Tarball, r.Torrent = &boots.Root.SHA256, &boots.ID
	}
	return r
}

// nameOf returns the name of an object from a lookup, or "" if ok is false.
func nameOf(o any, ok bool) string {
	if !ok {
		return ""
	}
	_, _, name := inventory.Identify(o)
	return name
}

func bmcsetupOf(_ *inventory.Inventory, b *inventory.BMCSetup) api.BMCSetup {
	return api.BMCSetup{Name: b.Name, BMCSettings: b.BMCSettings}
}

func switchOf(inv *inventory.Inventory, s *inventory.Switch) api.Switch {
	return api.Switch{Name: s.Name, Network: nameOf(inv.NetworkByID(s.Network)), SwitchSettings: s.SwitchSettings, Holder: nameOf(inv.HeadByID(s.Duty.Holder))}
}

func otherdevOf(inv *inventory.Inventory, o *inventory.OtherDev) api.OtherDev {
	r := api.OtherDev{Name: o.Name, Connected: map[string]netip.Addr{}, MAC: o.MAC, Comment: o.Comment}
	for id, a := range o.Connected {
		r.Connected[nameOf(inv.NetworkByID(id))] = a
	}
	return r
}

func credentialOf(c *inventory.Credential) api.Credential {
	return api.Credential{Name: c.Name, Role: c.Role, Created: c.Created, Expires: c.Expires, By: c.By, Outdated: c.Outdated}
}

func groupOf(inv *inventory.Inventory, g *inventory.Group) api.Group {
	r := api.Group{
		Name: g.Name, OSImage: nameOf(inv.OSImageByID(g.OSImage)), BMCSetup: nameOf(inv.BMCSetupByID(g.BMCSetup)),
		Domain: nameOf(inv.NetworkByID(g.Domain)), Interfaces: map[string]api.GroupInterface{}, GroupSettings: g.GroupSettings, Vars: g.Vars,
	}
	for _, i := range g.Interfaces {
		w := api.GroupInterface{InterfaceSettings: i.InterfaceSettings}
		if n, ok := inv.NetworkByID(i.Network4); ok {
			w.Network4, w.Prefix4 = n.Name, n.Prefix.String()
		}
		if n, ok := inv.NetworkByID(i.Network6); ok {
			w.Network6, w.Prefix6 = n.Name, n.Prefix.String()
		}
		r.Interfaces[i.Name] = w
	}
	r.Nodes = inv.CountNodes(g.ID)
	r.Netboot = nameOf(inv.NetbootByID(g.Netboot))
	return r
}

// nodeRenderer renders the nodes of one state. The common data of a group's nodes are looked up only once.
type nodeRenderer struct {
	inv    *inventory.Inventory
	groups map[inventory.ID]*groupOfNodes
	target history.Target

	settings *outdated.Comparison
}

// groupOfNodes has the common data of a group's nodes.
type groupOfNodes struct {
	disks                 string // see diskUse
	name, domain, osimage string
	interfaces            []inventory.Interface
}

func newNodeRenderer(inv *inventory.Inventory) *nodeRenderer {
	return &nodeRenderer{inv, map[inventory.ID]*groupOfNodes{}, history.NewTarget(inv), outdated.Compare(inv)}
}

func (r *nodeRenderer) group(id inventory.ID) *groupOfNodes {
	if g, ok := r.groups[id]; ok {
		return g
	}
	c := &groupOfNodes{}
	if g, ok := r.inv.GroupByID(id); ok {
		c.name, c.interfaces, c.disks = g.Name, g.Interfaces, diskUse(g)
		c.osimage, c.domain = nameOf(r.inv.OSImageByID(g.OSImage)), nameOf(r.inv.NetworkByID(g.Domain))
	}
	r.groups[id] = c
	return c
}

// node renders a node with its replicated status. Only the head with the report of a running download knows the
// percentage: see fillProgress.
func (r *nodeRenderer) node(n *inventory.Node) api.Node {
	g, target := r.group(n.Group), r.target.Of(n)
	out := api.Node{
		Name: n.Name, Group: g.name, MAC: n.MAC, Hostname: inventory.FullName(n.Name, g.domain), OSImage: g.osimage, OSImageVersion: target, TargetVersion: target,
		Interfaces: make(map[string]inventory.Addresses, len(g.interfaces)), Switch: nameOf(r.inv.SwitchByID(n.Switch)), NodeSettings: n.NodeSettings,
	}
	out.OtherMACs = append([]inventory.MAC{}, n.OtherMACs...)
	out.BMCPassword = masked(n.BMCPassword, false) // only an export has the password
	out.BMC = state.BMCFacts(r.inv, n, r.inv.Redfish(n.ID).Facts)
	out.Disks = disksOf(r.inv, n, g.disks)
	out.Netboot = nameOf(r.inv.NetbootByID(n.Netboot))
	out.NetbootOnce = nameOf(r.inv.NetbootByID(n.NetbootOnce))
	out.NextNetboot = nameOf(r.inv.NextNetboot(n))
	if out.Tags == nil {
		out.Tags = []string{}
	}
	for _, i := range g.interfaces {
		out.Interfaces[i.Name] = n.Interfaces[i.ID]
	}
	if n.BMCOf != 0 {
		out.BMCOf = r.inv.BMCOwner(n).Name
		out.Interfaces[inventory.BMC] = r.inv.BMCAddresses(n)
	}
	if s, ok := r.inv.Status(n.ID); ok && s.Stage != "" {
		out.Status = &api.Status{Stage: s.Stage, Time: s.Time, Head: s.Head, Failed: s.Failed, Message: s.Message, Problems: s.Problems}
		out.Settings = string(r.settings.Need(n))
		out.Restored = s.Restored
		mayBeUnknown := r.inv.BootsLocally(n) || history.InLocalBoot(n, s) || history.Netboot(s) != ""
		if version := history.Version(n, s); version != "" || mayBeUnknown {
			out.OSImageVersion = version
		}
	}
	return out
}
