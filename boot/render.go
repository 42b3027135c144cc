package boot

import (
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// Plan returns the install plan of the node. The error is an *inventory.Error with the reason why the node cannot be
// installed.
//
// running is the image version whose kernel the node runs. Kernel and image must match, so the node gets the same
// version even if the target version has changed, unless only the target version can install the node. "" selects the target version.
func (s Site) Plan(n *inventory.Node, running string) (plan.Plan, error) {
	in, err := s.installation(n, running)
	if err == nil {
		err = in.path().Refusal
	}
	if err != nil {
		return plan.Plan{}, err
	}
	p := in.plan()
	p.MAC = string(n.MAC) // not in an outline, whose digests are stored
	return p, nil
}

// installation is a node with the image version that the node installs.
type installation struct {
	site    Site
	node    *inventory.Node
	image   *inventory.OSImage
	version *inventory.ImageVersion
}

// installation selects the version for a node, as described at [Site.Plan].
func (s Site) installation(n *inventory.Node, running string) (installation, error) {
	image, version, err := s.version(n)
	if v, ok := s.Inventory.Version(running); err == nil && ok && v.Image == image.ID && v.Ready && method.Of(s.Inventory, n, v).Refusal == nil {
		version = v
	}
	return installation{s, n, image, version}, err
}

// path returns what the node loads.
func (in installation) path() method.Path {
	return method.Of(in.site.Inventory, in.node, in.version)
}

// plan returns the plan without the files and the accounts.
func (in installation) plan() plan.Plan {
	s, n, image, version := in.site, in.node, in.image, in.version
	g, _ := s.Inventory.GroupByID(n.Group) // exists, because version returned no error
	c, _ := s.Inventory.Cluster()          // exists, because the node does
	p := plan.Plan{
		Version:      plan.Version,
		Node:         n.Name,
		Hostname:     s.Inventory.Hostname(n),
		Group:        g.Name,
		OSImage:      image.Name,
		ImageVersion: version.ID,
		KernVer:      version.KernVer,
		Root: plan.Artifact{
			SHA256:       version.Root.SHA256,
			Size:         version.Root.Size,
			UnpackedSize: version.UnpackedSize,
			Descriptor:   version.Root.Descriptor,
		},
		Heads:      in.planHeads(g),
		HTTPS:      c.FrontendHTTPS,
		Interfaces: s.planInterfaces(n, g),
		BMC:        s.planBMC(n, g),
	}
	p.TimeServers = s.timeServers(g)
	p.TorrentIF, p.TorrentHeads = in.torrent(g)
	work := method.Work(g)
	p.RootType, p.DefaultPostScript = work.RootType, work.DefaultPostScript
	p.PreScript, p.PartScript, p.PostScript = work.PreScript, work.PartScript, work.PostScript
	p.Disks = method.Disks(s.Inventory, n, version)
	if a := version.CompressedRoot; method.IsCompressed(g, version) {
		p.CompressedRoot = &plan.Artifact{SHA256: a.SHA256, Size: a.Size, UnpackedSize: version.UnpackedSize, Descriptor: a.Descriptor}
	}
	if method.HasSmallInitrd(version) && !version.NoShell {
		p.Initrd = &plan.Artifact{SHA256: version.Initrd.SHA256, Size: version.Initrd.Size, Descriptor: version.Initrd.Descriptor}
	}
	p.Identity = s.identity(n)
	return p
}

// identity returns the identity of a node, or nil. An outline lacks the keys, which never change and take long to derive.
func (s Site) identity(n *inventory.Node) *plan.Identity {
	if !s.Inventory.HasIdentity(n) {
		return nil
	}
	if s.isOutline {
		return &plan.Identity{}
	}
	identity, _ := s.Inventory.Identity(n)
	return &identity
}

// planBMC returns the configuration of the node's BMC, or nil if the group or the node does not want one.
// No node configures a shared BMC, because the other nodes depend on the address and the login.
func (s Site) planBMC(n *inventory.Node, g *inventory.Group) *plan.BMC {
	if !setsUpBMC(s.Inventory, n, g) {
		return nil
	}
	b, _ := s.Inventory.BMCSetupByID(g.BMCSetup)
	login, _ := s.Inventory.SetupLogin(n) // exists, because the group has a bmcsetup
	p := &plan.BMC{NetChannel: b.NetChannel, MgmtChannel: b.MgmtChannel, UserID: b.UserID, User: login.User, Password: login.Password, KeepIPMI: b.KeepIPMI}
	address := BMCAddress(s.Inventory, n)
	if network, ok := s.Inventory.NetworkOf(address); ok {
		p.Address = netip.PrefixFrom(address, network.Prefix.Bits())
		p.Gateway = s.NetworkConfig(network, n.MAC).Gateway
	}
	keepsAddress := !address.IsValid() && s.Inventory.BMCAddresses(n).V4.IsValid() // which works only in the present VLAN
	if !keepsAddress {
		p.VLAN, p.FormerVLAN = s.planVLAN(n, g)
	}
	return p
}

// planVLAN returns the VLAN of a BMC, or else the VLAN that the BMC should leave. Without the interface BMC, Luna does not know the
// network of the BMC, and leaves the BMC where it is.
func (s Site) planVLAN(n *inventory.Node, g *inventory.Group) (vlan *int, former int) {
	if id, isSet := s.Inventory.BMCVLAN(n); isSet {
		return &id, 0
	}
	if _, hasInterface := g.Interface(inventory.BMC); !hasInterface || s.isOutline {
		return nil, 0
	}
	return nil, s.Inventory.RecordedVLAN(n)
}

func setsUpBMC(inv *inventory.Inventory, n *inventory.Node, g *inventory.Group) bool {
	_, hasSetup := inv.BMCSetupByID(g.BMCSetup)
	return hasSetup && n.SetupBMC && !inv.SharesBMC(n)
}

// BMCAddress returns the address that an installation writes into the BMC of a node, or zero. The BMC keeps its address while the BMC
// of another node may still have the new one.
func BMCAddress(inv *inventory.Inventory, n *inventory.Node) netip.Addr {
	a := inv.BMCAddresses(n).V4
	g, hasGroup := inv.GroupByID(n.Group)
	u, isUsed := inv.Used(a)
	isForeign := isUsed && u.Holder != n.ID
	if !hasGroup || !setsUpBMC(inv, n, g) || isForeign {
		return netip.Addr{}
	}
	return a
}

// Detail is the amount of information in the text of InstallScript.
type Detail int

// The details. Scripts includes Masked, and Full includes Scripts.
const (
	Masked  Detail = iota // for everybody: without scripts and hashes
	Scripts               // for administrators on a head: with the scripts of the group
	Full                  // for the installer of the node: with the hash of the root file system, which gives access to /artifacts
)

// masked replaces each value that the reader of an install script may not see.
const masked = "masked"

// InstallScript returns the plan as a bash script like the install script of Luna 1.2. The script is for people
// to read. luna-install works from the plan.
func InstallScript(p plan.Plan, detail Detail) string {
	p.Identity = nil // private keys are never shown
	if detail < Full {
		p.Root.SHA256, p.Root.Descriptor = masked, json.RawMessage(`null`)
		if a := p.CompressedRoot; a != nil {
			p.CompressedRoot = &plan.Artifact{SHA256: masked, Size: a.Size}
		}
		if p.BMC != nil {
			bmc := *p.BMC
			bmc.Password = masked
			p.BMC = &bmc
		}
	}
	if detail < Scripts {
		for _, script := range []*string{&p.PreScript, &p.PartScript, &p.PostScript} {
			if *script != "" {
				*script = "# " + masked
			}
		}
		p.Interfaces = slices.Clone(p.Interfaces)
		for i := range p.Interfaces {
			if p.Interfaces[i].Params != "" {
				p.Interfaces[i].Params = masked
			}
		}
	}
	return render("install.sh", struct {
		plan.Plan
		Masked bool
		Mask   string
	}{p, detail < Full, masked})
}
