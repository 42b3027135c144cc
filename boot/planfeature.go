package boot

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/install/problem"
	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/inventory"
)

// planFeature is a part of the plan that an installer supports or ignores. Each image version contains its own installer, which
// can be older than the heads.
type planFeature struct {
	name   string          // stored in image versions: never change a name
	fields string          // JSON paths in the plan. Each field of the plan belongs to one feature
	used   func(Plan) bool // nil: no plan needs the feature
	// usedBy replaces used for a feature of the kernel command line.
	usedBy func(*inventory.Node) bool
	what   string // continues the sentence "the installer cannot"
	// optional marks a feature that a node does not need to be reachable. The node boots without the feature, and its status
	// has a problem.
	optional bool
	// lack is the topic of this problem if the boot is unhealthy without the feature.
	lack problem.Topic
}

const (
	// InstallerBase is the feature that every installer has.
	InstallerBase = "base"
	// InstallerSmallInitrd is the feature of an installer that can run in the small initrd, and reads its token from a file.
	InstallerSmallInitrd = "small-initrd"
	// installerRootType is the feature of an installer that mounts a tmpfs without a partscript.
	installerRootType = "root-type"

	// InstallerMark lists the features of the installer of this release. The program luna-install contains the text.
	InstallerMark = plan.InstallerMark
	// unmarkedFeatures are the features of release 033978d, whose installer has no mark. The list never changes.
	unmarkedFeatures = "base small-initrd identity search mtu gateway6 links routes router"
)

var planFeatures = []planFeature{
	{name: InstallerBase, fields: `version node hostname group osimage image_version kernver heads https prescript partscript postscript
		seed_seconds root.sha256 root.size root.unpacked_size root.descriptor
		interfaces.name interfaces.mac interfaces.addresses interfaces.gateway interfaces.dns interfaces.domain interfaces.params
		bmc.netchannel bmc.mgmtchannel bmc.userid bmc.user bmc.password bmc.address bmc.gateway`},
	{name: InstallerSmallInitrd, fields: "initrd.sha256 initrd.size initrd.unpacked_size initrd.descriptor"},
	{
		name: "identity", fields: "identity.machine_id identity.host_keys.type identity.host_keys.private identity.host_keys.public", optional: true,
		what: "write the SSH host keys and the machine-id of the node", used: func(p Plan) bool { return p.Identity != nil },
	},
	{
		name: "search", fields: "interfaces.search", optional: true,
		what: "set several search domains", used: anyInterface(func(i PlanInterface) bool { return len(i.Search) > 1 }),
	},
	{
		name: "mtu", fields: "interfaces.mtu",
		what: "set the MTU", used: anyInterface(func(i PlanInterface) bool { return i.MTU > 0 }),
	},
	{
		name: "gateway6", fields: "interfaces.gateway6",
		what: "set gateways for both IPv4 and IPv6", used: anyInterface(func(i PlanInterface) bool { return i.Gateway.IsValid() && i.Gateway6.IsValid() }),
	},
	{
		name: "links", fields: "interfaces.type interfaces.members interfaces.parent interfaces.vlan interfaces.options",
		what: "configure bonds, bridges, VLANs and interface types", used: anyInterface(isLinked),
	},
	{
		name: "routes", fields: "interfaces.routes",
		what: "set static routes", used: anyInterface(func(i PlanInterface) bool { return len(i.Routes) > 0 }),
	},
	{name: "router", what: "reach the heads through a router", used: behindRouter}, // the kernel argument luna.gateway
	{name: installerRootType, fields: "root_type default_postscript"},              // older installers run the scripts with the same effect
	{
		name: "ntp", fields: "time_servers", optional: true,
		what: "set the time servers", used: func(p Plan) bool { return len(p.TimeServers) > 0 },
	},
	{
		name: plan.FeatureTorrent, fields: "torrent_if torrent_heads", optional: true,
		what: "receive the image over the torrent_if", used: func(p Plan) bool { return p.TorrentIF != "" },
	},
	{
		name: installerSetup, optional: true, fields: `setup.unrendered setup.files.path setup.files.content setup.files.link setup.files.owner setup.files.group
			setup.files.mode setup.files.secret setup.files.reload setup.accounts.name setup.accounts.uid setup.accounts.gid setup.accounts.group
			setup.accounts.members setup.accounts.fullname setup.accounts.home setup.accounts.shell setup.accounts.password setup.accounts.ssh_keys`,
		what: "write files and accounts", used: func(p Plan) bool { return p.Setup != nil },
		lack: problem.Topic{Kind: problem.Setup, Subject: installerSetup},
	},
	{
		name: plan.FeatureCompressedRoot, optional: true,
		fields: "compressed_root.sha256 compressed_root.size compressed_root.unpacked_size compressed_root.descriptor",
		what:   "mount a compressed root", used: func(p Plan) bool { return p.CompressedRoot != nil },
		lack: problem.Topic{Kind: problem.CompressedRoot},
	},
	{
		name: "keep-ipmi", fields: "bmc.keep_ipmi", optional: true,
		what: "leave IPMI over LAN of the BMC unchanged", used: func(p Plan) bool { return p.BMC != nil && p.BMC.KeepIPMI },
	},
	{
		name: plan.FeatureDisks, fields: `disks.owner disks.tools disks.order disks.wipe disks.erase_kept disks.used disks.installed disks.run disks.sets.count
			disks.sets.match.min_size disks.sets.match.max_size disks.sets.match.rotational disks.sets.match.transport disks.sets.match.model
			disks.sets.match.serial disks.sets.match.wwn disks.sets.match.path disks.sets.volumes.mount disks.sets.volumes.filesystem
			disks.sets.volumes.size disks.sets.volumes.percent disks.sets.volumes.raid disks.sets.volumes.options disks.sets.volumes.mode disks.sets.volumes.keep`,
		what: "apply a disk layout", used: func(p Plan) bool { return p.Disks != nil },
	},
	{
		name: "disk-orders", fields: "disks.erase disks.adopt disks.keep_system", what: "adopt disks or erase a single preserved file system",
		used: func(p Plan) bool {
			return p.Disks != nil && (p.Disks.Erase != nil || p.Disks.Adopt || p.Disks.KeepSystem)
		},
	},
	{
		name: plan.FeatureDiskRecord, fields: "disks.moved disks.guarded disks.doubtful",
		what: "recognize a finished installation on the disks, and would erase it. Only luna node reinstall permits the wipe",
		used: func(p Plan) bool { return p.Disks != nil && (p.Disks.Guarded || p.Disks.Doubtful) },
	},
	{
		name: installerMicrocode, fields: "microcode", optional: true,
		what: "notice a changed CPU", used: func(p Plan) bool { return p.Microcode != "" },
	},
	{
		name: plan.FeatureDates, fields: "setup.accounts.dates", optional: true, what: "let accounts and passwords expire",
		lack: problem.Topic{Kind: problem.Setup, Subject: plan.FeatureDates},
		used: func(p Plan) bool {
			return p.Setup != nil && slices.ContainsFunc(p.Setup.Accounts, plan.Account.HasDates)
		},
	},
	{
		name: plan.FeatureEraseOthers, fields: "disks.erase_others", what: "erase the preserved file systems of another node or cluster alone",
		used: func(p Plan) bool { return p.Disks != nil && p.Disks.EraseOthers },
	},
	{
		name: "other-macs", optional: true, what: "use the cards in other_macs",
		usedBy: func(n *inventory.Node) bool { return n.OtherMACs != nil },
	},
	{
		name: "bmc-vlan", fields: "bmc.vlan bmc.former_vlan", optional: true, what: "set the VLAN of the BMC",
		used: func(p Plan) bool { return p.BMC != nil && (p.BMC.VLAN != nil || p.BMC.FormerVLAN != 0) },
	},
	{name: plan.FeatureMAC, fields: "mac"},
}

// isUsedBy reports whether the installation of a node needs the feature.
func (f planFeature) isUsedBy(n *inventory.Node, planOfNode func() Plan) bool {
	if f.usedBy != nil {
		return f.usedBy(n)
	}
	return f.used != nil && f.used(planOfNode())
}

func anyInterface(is func(PlanInterface) bool) func(Plan) bool {
	return func(p Plan) bool { return slices.ContainsFunc(p.Interfaces, is) }
}

// isLinked reports whether an interface is more than a network card whose name shows its type.
func isLinked(i PlanInterface) bool {
	card := plan.TypeEthernet
	if strings.HasPrefix(i.Name, "ib") {
		card = plan.TypeInfiniBand
	}
	return i.Type != card || i.Parent != ""
}

// behindRouter reports whether the node boots with a static address in a network without heads.
func behindRouter(p Plan) bool {
	return slices.ContainsFunc(p.Interfaces, func(i PlanInterface) bool {
		return i.MAC != "" && len(i.Addresses) > 0 && !slices.ContainsFunc(p.Heads, func(head string) bool {
			a, err := netip.ParseAddrPort(head)
			return err == nil && i.Addresses[0].Contains(a.Addr())
		})
	})
}

var installerMarkRE = lazyregexp.New(`luna-install features: ([a-z0-9 -]+)\n`)

// InstallerFeatures returns the features of a program luna-install, from the content of its file. The program is not
// started, because it can come from the tree of an osimage. The result is nil for an unknown program.
func InstallerFeatures(program []byte) []string {
	if mark := installerMarkRE.FindSubmatch(program); mark != nil {
		return strings.Fields(string(mark[1]))
	}
	switch { // tags of Plan in the releases without a mark
	case bytes.Contains(program, []byte(`json:"gateway6,omitzero"`)):
		return strings.Fields(unmarkedFeatures)
	case bytes.Contains(program, []byte(`json:"seed_seconds"`)):
		return []string{InstallerBase}
	}
	return nil
}
