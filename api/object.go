package api

import (
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"

	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// Cluster has the settings of the cluster, without the secrets of the heads.
type Cluster struct {
	UUID string `json:"uuid"`
	inventory.ClusterSettings
	DHCP []DHCP `json:"dhcp" doc:"networks on which the heads answer DHCP"`
}

// DHCP is a network with DHCP service. The range is the pool for unknown machines.
type DHCP struct {
	Network string     `json:"dhcp_net"`
	Start   netip.Addr `json:"dhcp_range_start"`
	End     netip.Addr `json:"dhcp_range_end"`
}

// Network is a network. The JSON names in capital letters are the names of Luna 1.2.
type Network struct {
	Name    string `json:"name"`
	Length  int    `json:"PREFIX" doc:"prefix length"`
	Version int    `json:"version" doc:"4 or 6"`
	inventory.NetworkSettings
	Base       string `json:"NETWORK" doc:"base address"`
	DHCPHolder string `json:"dhcp_holder" doc:"name of the head answering DHCP on the network; empty if no head does"`
	Leases     int    `json:"leases" doc:"number of leased addresses"`
	RangeStart string `json:"dhcp_range_start" doc:"first address of the first DHCP range; empty without a range"`
	RangeEnd   string `json:"dhcp_range_end" doc:"last address of the first DHCP range; empty without a range"`
}

func (n *Network) setFirstRange() {
	if len(n.Range) > 0 {
		n.RangeStart, n.RangeEnd = n.Range[0].Start.String(), n.Range[0].End.String()
	}
}

// OSImage is an osimage with its packed versions, newest first.
type OSImage struct {
	Name string `json:"name"`
	inventory.OSImageSettings
	KernFile   string    `json:"kernfile" doc:"file name under /boot/; empty before the first build"`
	InitrdFile string    `json:"initrdfile" doc:"file name under /boot/; empty before the first build"`
	Tarball    *string   `json:"tarball" doc:"SHA-256 of the root file system for the next boot of nodes"`
	Torrent    *string   `json:"torrent" doc:"ID of the version for the next boot of nodes"`
	Versions   []Version `json:"versions"`

	Tests []inventory.TestResult `json:"tests,omitempty" doc:"last results of luna osimage test, the newest first"`
}

// Version is a packed version of an osimage.
type Version struct {
	ID           string    `json:"id"`
	Created      time.Time `json:"created"`
	Size         int64     `json:"size" doc:"download size in bytes: root file system, kernel and initrd"`
	UnpackedSize int64     `json:"unpacked_size" doc:"size on the node in bytes"`
	KernVer      string    `json:"kernver" doc:"version of the kernel"`
	Arch         string    `json:"arch,omitempty" doc:"architecture, such as amd64 or arm64; empty if it is unknown"`
	State        string    `json:"state" enum:"replicating,ready,boots,withdrawn" doc:"replicating: not enough heads have a copy; ready: enough heads have a copy; boots: ready, and used for the next boot of nodes without a pin; withdrawn: only nodes with a pin boot the version"`
	Heads        []string  `json:"heads" doc:"heads with a verified copy"`
	SHA256       string    `json:"sha256" doc:"SHA-256 of the archive with the root file system"`
	OldInitrd    bool      `json:"old_initrd,omitempty" doc:"the initrd was copied from the image directory, or built by the first release of Luna 2"`
	PinnedGroups string    `json:"pinned_groups,omitempty" doc:"hostlist of the groups whose field version has this ID"`
	PinnedNodes  string    `json:"pinned_nodes,omitempty" doc:"hostlist of the nodes whose field version has this ID"`
	Running      string    `json:"running,omitempty" doc:"hostlist of the nodes of the osimage that install or run the version"`
	Outdated     string    `json:"outdated,omitempty" doc:"hostlist of the running nodes whose target version is a different one"`
	Serial       uint64    `json:"serial,omitempty" doc:"sequence number of the build; missing for a version of an earlier release"`
	PackedBy     string    `json:"packed_by,omitempty" doc:"head that has built the version; missing for a version of an earlier release"`
	Result       string    `json:"result,omitempty" enum:"proven,failed" doc:"proven: a canary came back healthy with the version; failed: the version is the probable cause of a failure, in all groups or in some"`
	FailedOn     string    `json:"failed_on,omitempty" doc:"hostlist of the nodes whose failures count against the version"`
	LastGood     bool      `json:"last_good,omitempty" doc:"nodes boot this version in place of a newer one that has failed, so the heads keep it"`

	Draft          bool   `json:"draft,omitempty" doc:"the osimage is staged, and the version is ready and waits for its first promotion"`
	Promoted       bool   `json:"promoted,omitempty" doc:"the osimage is staged, and the version has been promoted"`
	PromotedGroups string `json:"promoted_groups,omitempty" doc:"hostlist of the groups whose promoted version this is now"`
	Comment        string `json:"comment,omitempty" doc:"note that was given to the build"`
}

// Results of a Version.
const (
	VersionProven = "proven"
	VersionFailed = "failed"
)

// States of a Version.
const (
	VersionReplicating = "replicating"
	VersionReady       = "ready"
	VersionBoots       = "boots"
	VersionWithdrawn   = "withdrawn"
)

// Credential is the access of a person or a program to the API.
type Credential struct {
	Name     string    `json:"name"`
	Role     string    `json:"role" enum:"reader,operator,admin"`
	Created  time.Time `json:"created"`
	Expires  time.Time `json:"expires"`
	By       string    `json:"by" doc:"name of the issuer"`
	Outdated bool      `json:"outdated" doc:"no head accepts the credential, because the keys of the cluster were replaced: issue a new credential"`
}

// BMCSetup is a bmcsetup.
type BMCSetup struct {
	Name string `json:"name"`
	inventory.BMCSettings
}

// Switch is a network switch.
type Switch struct {
	Name    string `json:"name"`
	Network string `json:"network"`
	inventory.SwitchSettings
	Holder string `json:"holder" doc:"name of the head that reads the tables of the switch; empty if no head does"`
}

// OtherDev is a device with network addresses, for example a storage server or a PDU.
type OtherDev struct {
	Name      string                `json:"name"`
	Connected map[string]netip.Addr `json:"connected" doc:"address of the device in each network, by the name of the network"`
	MAC       *inventory.MAC        `json:"mac" doc:"hardware address of the device"`
	Comment   *string               `json:"comment"`
}

// Group has the common settings of its nodes.
type Group struct {
	Name       string                    `json:"name"`
	OSImage    string                    `json:"osimage"`
	BMCSetup   string                    `json:"bmcsetup"`
	Domain     string                    `json:"domain"`
	Interfaces map[string]GroupInterface `json:"interfaces"`
	inventory.GroupSettings
	Vars  inventory.Vars `json:"vars"`
	Nodes int            `json:"nodes" doc:"number of nodes in the group"`

	Netboot string `json:"netboot" doc:"netboot entry that the nodes start at each boot"`
}

// GroupInterface is an interface of a group, with its networks by family.
type GroupInterface struct {
	Network4 string `json:"4,omitempty" doc:"name of the IPv4 network"`
	Prefix4  string `json:"prefix4,omitempty"`
	Network6 string `json:"6,omitempty" doc:"name of the IPv6 network"`
	Prefix6  string `json:"prefix6,omitempty"`
	inventory.InterfaceSettings
}

// Node is a node with its last reported status.
type Node struct {
	Name       string                         `json:"name"`
	Group      string                         `json:"group"`
	MAC        inventory.MAC                  `json:"mac"`
	OtherMACs  []inventory.MAC                `json:"other_macs" doc:"hardware addresses of further cards from which the machine can boot"`
	Interfaces map[string]inventory.Addresses `json:"interfaces"`
	Hostname   string                         `json:"hostname"`
	Switch     string                         `json:"switch"`
	BMCOf      string                         `json:"bmc_of" doc:"node whose BMC also controls this node; the interface BMC has the address of that BMC"`
	inventory.NodeSettings
	OSImage        string     `json:"osimage"`
	OSImageVersion string     `json:"osimage_version" doc:"version of the osimage at the last boot of the node; before the first boot, the version for the next boot; after a boot with localboot, the installed version; empty if it is unknown"`
	Restored       bool       `json:"restored,omitempty" doc:"the node has not been installed since the restore of a backup. osimage_version is from the backup, and the node may run another version"`
	WantedVersion  string     `json:"wanted_version" doc:"version for the next installation: the pin of the node, the pin of the group, or the boot version of the osimage, which is the promoted version of the group if the osimage is staged; empty if the node cannot boot a version"`
	Settings       string     `json:"settings,omitempty" enum:"current,sync,restart,reinstall,unknown,unchecked" doc:"what brings the settings of the running system up to date. current: nothing; sync: luna node sync; restart: luna node redeploy --settings; reinstall: luna node reinstall; unknown: the heads have no record of the boot; unchecked: no restart, and the templates were too slow for a comparison of the files. Missing if the node runs no system of Luna"`
	Status         *Status    `json:"status"`
	Disks          *NodeDisks `json:"disks,omitempty" doc:"only if the group has root=disk or a disk layout"`
	// Initrd is nil in lists of all nodes, to keep the lists small.
	Initrd   *Initrd             `json:"initrd,omitempty" doc:"what the node loads at its next boot; only for nodes that are requested by name, and have a built osimage"`
	Hardware *NodeHardware       `json:"hardware,omitempty" doc:"what the installer has found in the machine; only for nodes that are requested by name"`
	BMC      *inventory.BMCFacts `json:"bmc,omitempty" doc:"last description of the machine by its BMC; only with Redfish"`
	// Boots is empty in lists of nodes, because ten boots per node are too much data for a large cluster.
	Boots []inventory.Boot `json:"boots,omitempty" doc:"last ten boots, the newest last; only in the answer for a single node"`

	Netboot     string `json:"netboot" doc:"netboot entry that the node starts at each boot; empty if the field of the group applies"`
	NetbootOnce string `json:"netboot_once,omitempty" doc:"netboot entry that is selected only for the next boot"`
	NextNetboot string `json:"next_netboot,omitempty" doc:"netboot entry that the next boot starts, by any selection"`
}

// The values of the field Settings of a Node and a NodeState.
const (
	SettingsCurrent   = string(outdated.Current)
	SettingsSync      = string(outdated.Sync)
	SettingsRestart   = string(outdated.Restart)
	SettingsReinstall = string(outdated.Reinstall)
	SettingsUnknown   = string(outdated.Unknown)
	SettingsUnchecked = string(outdated.Unchecked)
)

// IsOutdated reports whether a node is known to lack its wanted version or a setting.
func IsOutdated(s state.NodeState) bool {
	return s.Outdated || slices.Contains([]string{SettingsSync, SettingsRestart, SettingsReinstall}, s.Settings)
}

// Initrd is the initrd for the next boot of a node.
type Initrd struct {
	Kind   string `json:"kind" enum:"none,refused,small,small+complete,complete,copied" doc:"copied: the initrd of the image directory; none: the node boots from its disk; refused: the node cannot boot; small+complete: the small initrd downloads and starts the complete initrd"`
	Reason string `json:"reason"`
}

// initrdOf returns the initrd for the next boot of a node, or nil if the node has no wanted version.
func initrdOf(inv *inventory.Inventory, n *inventory.Node) *Initrd {
	if entry, ok := inv.NextNetboot(n); ok {
		return &Initrd{Kind: method.None, Reason: "the node boots netboot entry " + entry.Name}
	}
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return nil
	}
	v, err := inv.WantedVersion(g, n)
	if err != nil {
		return nil
	}
	path := method.Of(inv, n, v)
	return &Initrd{Kind: path.Initrd, Reason: path.Reason}
}

// Status is the last reported boot stage of a node.
type Status struct {
	Stage    string    `json:"stage"`
	Percent  float64   `json:"percent" doc:"progress of the download in percent, 0 to 100"`
	Age      float64   `json:"age" doc:"seconds since the last report of the percentage"`
	Time     time.Time `json:"time" doc:"time of the report"`
	Head     string    `json:"head" doc:"name of the head where the report arrived"`
	Failed   bool      `json:"failed"`
	Message  string    `json:"message,omitempty" doc:"last lines of the output of a failed stage"`
	Problems []string  `json:"problems,omitempty" doc:"errors of the present boot, one sentence each; the boot continued in spite of them"`
}

// Head is a member of the cluster, as seen from the head behind the request.
type Head struct {
	Name         string            `json:"name"`
	Address      netip.Addr        `json:"address"`
	Addresses    []netip.Prefix    `json:"addresses" doc:"all addresses of the head, with the prefix lengths of their networks"`
	State        string            `json:"state" doc:"alive, failed, or left (the agent was stopped)"`
	Since        time.Time         `json:"since" doc:"time of the last change of the state, as seen from the answering head"`
	Role         string            `json:"role" doc:"voter, nonvoter, or joining"`
	Leader       bool              `json:"leader"`
	AppliedIndex uint64            `json:"applied_index" doc:"index of the last Raft log entry in the inventory of the head; 0 if the head does not answer"`
	Networks     []string          `json:"networks" doc:"networks on which the head answers DHCP"`
	Version      string            `json:"version"`
	Joined       time.Time         `json:"joined"`
	Warnings     []string          `json:"warnings" doc:"problems of the head, one text for each"`
	Findings     []finding.Warning `json:"findings,omitempty" doc:"the warnings with their codes"`
	Drained      bool              `json:"drained" doc:"the head is drained: other heads take over its services"`
	Witness      bool              `json:"witness" doc:"the head only votes, holds no images and serves no nodes"`
	Weight       int               `json:"weight" doc:"share of the DHCP networks and polled switches, relative to the weights of the remaining heads"`
	CutOff       float64           `json:"cut_off" doc:"seconds since the last contact with a leader; 0 while the head has contact"`
	ClockAhead   float64           `json:"clock_ahead" doc:"seconds by which the clock of the head is ahead of the clock of the answering head; 0 if the head does not answer"`
	Disks        []Disk            `json:"disks" doc:"file systems with the data and the images of the head"`
}

// clusterOf returns the cluster, or an error of the kind KindNotFound before luna cluster init.
func clusterOf(inv *inventory.Inventory) (Cluster, error) {
	c, ok := inv.Cluster()
	if !ok || c.Deleted {
		return Cluster{}, inventory.NotFound("cluster", "general")
	}
	r := Cluster{UUID: c.UUID, ClusterSettings: c.ClusterSettings, DHCP: []DHCP{}}
	r.DNSForwarders, r.DNSSecondaries = append([]netip.Addr{}, c.DNSForwarders...), append([]netip.Addr{}, c.DNSSecondaries...)
	for n := range inv.Networks() {
		for _, one := range n.Range {
			r.DHCP = append(r.DHCP, DHCP{n.Name, one.Start, one.End})
		}
	}
	return r, nil
}

func networkOf(inv *inventory.Inventory, n *inventory.Network) Network {
	r := Network{Name: n.Name, Base: n.Prefix.Addr().String(), Length: n.Prefix.Bits(), Version: 4, NetworkSettings: n.NetworkSettings}
	if n.Prefix.Addr().Is6() {
		r.Version = 6
	}
	if r.Reserved == nil {
		r.Reserved = []netip.Addr{}
	}
	if r.DNS == nil {
		r.DNS = []netip.Addr{}
	}
	r.setFirstRange()
	r.DHCPHolder = nameOf(inv.HeadByID(n.Duty.Holder))
	for l := range inv.Leases() {
		if l.Network == n.ID {
			r.Leases++
		}
	}
	return r
}

func osimageOf(inv *inventory.Inventory, o *inventory.OSImage) OSImage {
	r := OSImage{Name: o.Name, OSImageSettings: o.OSImageSettings, Versions: []Version{}, Tests: inventory.TestResults(inv, o.ID)}
	boots, _ := inv.BootVersion(o.ID)
	good, _ := inv.LastGoodVersion(o.ID)
	uses := usesOf(inv, o.ID)
	for _, v := range inv.SortedVersions(o.ID) {
		use := uses[v.ID]
		w := Version{
			ID: v.ID, Created: v.Created, KernVer: v.KernVer, Arch: v.Arch, UnpackedSize: v.UnpackedSize, SHA256: v.Root.SHA256,
			State: VersionReplicating, Heads: []string{}, OldInitrd: !v.TokenInInitrd, Serial: v.Serial, PackedBy: v.PackedBy,
			PinnedGroups: hostlist.Compress(use.Groups), PinnedNodes: hostlist.Compress(use.Nodes),
			Running: hostlist.Compress(use.Running), Outdated: hostlist.Compress(use.Outdated),
		}
		for _, a := range v.Artifacts() {
			w.Size += a.Size
		}
		w.describePromotion(inv, o, v)
		w.Comment = v.Comment
		w.LastGood = good != nil && good.ID == v.ID
		w.FailedOn = canary.FailedOn(inv, v.ID)
		if w.FailedOn != "" {
			w.Result = VersionFailed
		} else if canary.IsProven(inv.Proof(v.ID)) {
			w.Result = VersionProven
		}
		switch {
		case boots != nil && boots.ID == v.ID:
			w.State = VersionBoots
		case o.IsWithdrawn(v.ID):
			w.State = VersionWithdrawn
		case v.Ready:
			w.State = VersionReady
		}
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

func bmcsetupOf(_ *inventory.Inventory, b *inventory.BMCSetup) BMCSetup {
	return BMCSetup{b.Name, b.BMCSettings}
}

func switchOf(inv *inventory.Inventory, s *inventory.Switch) Switch {
	return Switch{s.Name, nameOf(inv.NetworkByID(s.Network)), s.SwitchSettings, nameOf(inv.HeadByID(s.Duty.Holder))}
}

func otherdevOf(inv *inventory.Inventory, o *inventory.OtherDev) OtherDev {
	r := OtherDev{Name: o.Name, Connected: map[string]netip.Addr{}, MAC: o.MAC, Comment: o.Comment}
	for id, a := range o.Connected {
		r.Connected[nameOf(inv.NetworkByID(id))] = a
	}
	return r
}

func credentialOf(c *inventory.Credential) Credential {
	return Credential{Name: c.Name, Role: c.Role, Created: c.Created, Expires: c.Expires, By: c.By, Outdated: c.Outdated}
}

func groupOf(inv *inventory.Inventory, g *inventory.Group) Group {
	r := Group{
		Name: g.Name, OSImage: nameOf(inv.OSImageByID(g.OSImage)), BMCSetup: nameOf(inv.BMCSetupByID(g.BMCSetup)),
		Domain: nameOf(inv.NetworkByID(g.Domain)), Interfaces: map[string]GroupInterface{}, GroupSettings: g.GroupSettings, Vars: g.Vars,
	}
	for _, i := range g.Interfaces {
		w := GroupInterface{InterfaceSettings: i.InterfaceSettings}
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
	wanted history.Wanted

	settings *outdated.Comparison
}

// groupOfNodes has the common data of a group's nodes.
type groupOfNodes struct {
	disks                 string // see diskUse
	name, domain, osimage string
	interfaces            []inventory.Interface
}

func newNodeRenderer(inv *inventory.Inventory) *nodeRenderer {
	return &nodeRenderer{inv, map[inventory.ID]*groupOfNodes{}, history.NewWanted(inv), outdated.Compare(inv)}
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
func (r *nodeRenderer) node(n *inventory.Node) Node {
	g, wanted := r.group(n.Group), r.wanted.Of(n)
	out := Node{
		Name: n.Name, Group: g.name, MAC: n.MAC, Hostname: inventory.FullName(n.Name, g.domain), OSImage: g.osimage, OSImageVersion: wanted, WantedVersion: wanted,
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
		out.Status = &Status{Stage: s.Stage, Time: s.Time, Head: s.Head, Failed: s.Failed, Message: s.Message, Problems: s.Problems}
		out.Settings = string(r.settings.Need(n))
		out.Restored = s.Restored
		mayBeUnknown := r.inv.BootsLocally(n) || history.InLocalBoot(n, s) || history.Netboot(s) != ""
		if version := history.Version(n, s); version != "" || mayBeUnknown {
			out.OSImageVersion = version
		}
	}
	return out
}
