package inventory

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"github.com/clustervision/luna/plan/problem"
)

// ID identifies an object permanently. 0 means no object. IDs come from a counter in the replicated state and are
// never reused.
type ID uint64

// Cluster contains the settings of the whole site, and the shared secrets of the heads. The state has one Cluster.
type Cluster struct {
	UUID string `json:"uuid"` // random, created by init; part of certificates and join tokens
	ClusterSettings
	Secrets Secrets `json:"secrets"`
	// Generation counts how often a head continued the cluster alone, after recover or restore. Heads of an earlier
	// generation do not belong to the cluster.
	Generation uint64 `json:"generation,omitempty"`
	// BMCNumbers keeps the derived passwords of BMCs from repeating in a later generation.
	BMCNumbers PasswordNumbers `json:"bmc_numbers,omitzero" since:"10"`
	// Deleted is set by "luna cluster delete" until the next init. The heads and the secrets remain.
	Deleted bool `json:"deleted,omitempty"`
}

// ClusterSettings are the settings of the cluster. Many settings come from the daemons of Luna 1.2, and some have
// no effect now. The settings remain, because existing scripts and playbooks set them.
type ClusterSettings struct {
	NodePrefix           string     `json:"nodeprefix" doc:"beginning of automatic node names"`
	NodeDigits           int        `json:"nodedigits" minimum:"1" maximum:"9" doc:"number of digits in automatic node names"`
	User                 string     `json:"user" doc:"owner of the cluster's directory"`
	Path                 string     `json:"path" text:"path" doc:"directory of the cluster on every head"`
	FrontendAddress      netip.Addr `json:"frontend_address" doc:"address by which administrators reach the site"`
	FrontendPort         int        `json:"frontend_port" minimum:"1" maximum:"65535" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2: see http-port in agent.yaml"`
	FrontendHTTPS        bool       `json:"frontend_https" doc:"nodes use HTTPS to fetch scripts and images"`
	Replicas             int        `json:"replicas" minimum:"1" maximum:"99" doc:"number of heads that must have an image version before nodes boot it"`
	ServerPort           int        `json:"server_port" minimum:"1" maximum:"65535" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2: see api-port in agent.yaml"`
	TrackerInterval      int        `json:"tracker_interval" minimum:"1" maximum:"86400" doc:"seconds between two requests of a node to the tracker"`
	TrackerMinInterval   int        `json:"tracker_min_interval" minimum:"1" maximum:"86400" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2"`
	TrackerMaxPeers      int        `json:"tracker_maxpeers" minimum:"1" maximum:"10000" doc:"largest number of peers in an answer of the tracker"`
	TorrentListenPortMin int        `json:"torrent_listen_port_min" minimum:"1" maximum:"65535" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2: see swarm-port-min in agent.yaml"`
	TorrentListenPortMax int        `json:"torrent_listen_port_max" minimum:"1" maximum:"65535" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2: see swarm-port-max in agent.yaml"`
	TorrentPidfile       *string    `json:"torrent_pidfile" text:"path" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2"`
	LwebPidfile          *string    `json:"lweb_pidfile" text:"path" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2"`
	LwebNumProc          int        `json:"lweb_num_proc" minimum:"0" maximum:"1024" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2"`
	ClusterIPs           *string    `json:"cluster_ips" doc:"addresses of two heads, comma separated, for makedhcp --export --native-dhcp-ha"`
	NamedIncludeFile     *string    `json:"named_include_file" text:"path" doc:"file that makedns writes for the include statement of named.conf"`
	NamedZoneDir         *string    `json:"named_zone_dir" text:"path" doc:"directory in which makedns writes the zone files"`
	ReplaceMAC           bool       `json:"replace_mac" doc:"a new machine on the switch port of a node replaces the MAC address of the node; otherwise the heads only report the machine"`

	DNS            bool         `json:"dns" doc:"the heads answer DNS queries"`
	DNSForwarders  []netip.Addr `json:"dns_forwarders" doc:"addresses of the name servers for names outside of the cluster"`
	DNSSecondaries []netip.Addr `json:"dns_secondaries" doc:"addresses of secondary name servers, which may transfer the zones and get NOTIFY after a change"`

	Comment *string `json:"comment" text:"long" doc:"comment"`
	Vars    Vars    `json:"vars" since:"6" doc:"variables for the templates of files"`
}

// DefaultClusterSettings are the settings of a new cluster, as in Luna 1.2.
func DefaultClusterSettings() ClusterSettings {
	return ClusterSettings{
		NodePrefix: "node", NodeDigits: 3, User: "luna", Path: "/opt/luna", FrontendPort: 7050, Replicas: 2,
		ServerPort: 7051, TrackerInterval: 10, TrackerMinInterval: 5, TrackerMaxPeers: 200,
		TorrentListenPortMin: 7052, TorrentListenPortMax: 7200,
		TorrentPidfile: new("/run/luna/ltorrent.pid"), LwebPidfile: new("/run/luna/lweb.pid"),
		NamedIncludeFile: new("/etc/named.luna.zones"), NamedZoneDir: new("/var/named"), DNS: true,
	}
}

// Secrets are the shared secrets of the heads. Secrets are replicated to the disks of the heads (mode 0600). The
// API never returns secrets.
type Secrets struct {
	// Trust contains further keys that heads accept or refuse.
	Trust Trust `json:"trust,omitzero"`

	CACert    string `json:"ca_cert"`    // PEM; join tokens contain the fingerprint
	CAKey     string `json:"ca_key"`     // PEM; every head can sign certificates and admit new heads
	GossipKey []byte `json:"gossip_key"` // 32 bytes, AES-256 for memberlist
	BootKey   []byte `json:"boot_key"`   // 32 bytes, for the HMAC-SHA256 of boot tickets and boot tokens
	// PreviousBootKey is the boot key before the last rotation. Heads accept both keys, so nodes can finish booting
	// during a rotation. PreviousBootKey is empty without a rotation and after a complete rotation.
	PreviousBootKey []byte `json:"previous_boot_key,omitempty"`
	// IdentityKey is a key of 32 bytes for the machine-id and the SSH host keys of all nodes. The key never
	// changes.
	IdentityKey []byte `json:"identity_key,omitempty"`
	// BMCKey is a key of 32 bytes for the passwords of the BMCs, if the bmcsetup has no password.
	BMCKey []byte `json:"bmc_key,omitempty"`
}

// BootKeys returns the accepted keys for boot tickets and boot tokens. The first key signs new tickets and tokens.
func (s Secrets) BootKeys() [][]byte {
	if len(s.PreviousBootKey) == 0 {
		return [][]byte{s.BootKey}
	}
	return [][]byte{s.BootKey, s.PreviousBootKey}
}

// Duty records the head that performs a task for which exactly one head is responsible. The leader assigns the
// duty. Each assignment increments the epoch.
type Duty struct {
	Holder ID     `json:"holder"`
	Epoch  uint64 `json:"epoch"`
}

// DefaultKernModules are the kernel modules of a new osimage, as in Luna 1.2. Every initrd contains these modules
// if the kernel has them.
const DefaultKernModules = "ipmi_devintf,ipmi_si,ipmi_msghandler"

// OSImage is an osimage: the image directory of an operating system on a head, with settings.
type OSImage struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	OSImageSettings
	OldPromotions *[]OldPromotion `json:"promotions,omitempty" since:"11"` // see Before12
	// Promoted has the promotions for any group. A new group begins with them.
	Promoted Promotions `json:"promoted,omitempty" since:"12"`
}

// OSImageSettings are the settings of an osimage.
type OSImageSettings struct {
	Path            string  `json:"path" text:"path" doc:"image directory (chroot), on the heads that have one"`
	KernVer         string  `json:"kernver" doc:"version of the kernel that builds take; if it is empty, each build takes the newest kernel of the image directory"`
	KernOpts        string  `json:"kernopts" words:" " doc:"kernel options"`
	KernModules     string  `json:"kernmodules" words:"," doc:"kernel modules of the initrd, comma separated; -NAME excludes a module"`
	DracutModules   string  `json:"dracutmodules" words:"," doc:"dracut modules of the initrd, comma separated; -NAME excludes a module"`
	GrabExcludeList string  `json:"grab_exclude_list" text:"long" doc:"files that grab does not copy, as patterns of rsync"`
	GrabFilesystems string  `json:"grab_filesystems" words:"," doc:"file systems that grab copies, comma separated"`
	KeepIdentity    bool    `json:"keep_identity" doc:"nodes keep the machine-id, the SSH host keys and the storage names of the image"`
	Comment         *string `json:"comment" text:"long" doc:"comment"`
	Source          *string `json:"source" maxLength:"4096" since:"6" doc:"origin of the image, recorded by luna osimage import"`
	Digest          *string `json:"digest" maxLength:"200" since:"6" doc:"digest of the source, recorded by luna osimage import"`

	// Documents could set these fields before format 12. Now only rollbacks change the IDs in RolledBack, and Staged has no effect.
	RolledBack string `json:"withdrawn" words:"," since:"6" hidden:"true"`
	Staged     bool   `json:"staged" since:"11" hidden:"true"`

	KernVerConfirmed bool `json:"kernver_confirmed" since:"12" doc:"set by Luna together with kernver; without it, kernver is from an earlier release, and the next build empties kernver or asks for a choice"`
}

// ImageVersion is a built, immutable version of an osimage: the root file system, the kernel and the initrd. A
// hash identifies each artifact.
type ImageVersion struct {
	ID      string    `json:"id"` // 16 hex digits of the hash of the artifacts and the kernel version
	Image   ID        `json:"image"`
	Created time.Time `json:"created"`
	KernVer string    `json:"kernver"`
	Root    Artifact  `json:"root"`
	Kernel  Artifact  `json:"kernel"`
	Initrd  Artifact  `json:"initrd"`
	// SmallInitrd contains the drivers of network cards: see package smallinitrd. Nodes boot
	// SmallInitrd if it exists and has the driver of their card, and else Initrd.
	SmallInitrd Artifact `json:"small_initrd,omitzero"`
	// CompressedRoot has the files of Root as a squashfs, for groups with root=compressed. A version has CompressedRoot if
	// the osimage had such a group at the time of the build.
	CompressedRoot Artifact `json:"compressed_root,omitzero" since:"7"`
	// SecureBoot has the shim and the signed GRUB of the image directory.
	SecureBoot SignedBoot `json:"secure_boot,omitzero" since:"8"`
	// TokenInInitrd is false if Initrd is a copy from the image directory, or from release e94f7f4.
	TokenInInitrd bool `json:"token_in_initrd,omitempty"`
	// Features describes the installer that releases before 3.0.0 have put into their initrds. That installer no longer runs.
	Features []string `json:"features,omitempty" since:"3"`
	// Compression is the best method with which the kernel can decompress an initrd: zstd or gzip. It is empty if it is unknown.
	Compression string `json:"compression,omitempty" since:"12"`
	// Arch is the architecture of the image directory: amd64 or arm64. It is empty if it is unknown.
	Arch string `json:"arch,omitempty" since:"8"`
	// NoShell marks a version of an image directory without dracut. Its Initrd has all network drivers, but no shell, no tools and only
	// common drivers for disks.
	NoShell bool `json:"no_shell,omitempty" since:"4"`
	// NetworkManagers are the programs that configure the network of the image directory, and so define the format of params. The
	// list is empty if they are unknown.
	NetworkManagers []string `json:"network_managers,omitempty" since:"5"`
	// UIDs and GIDs have the IDs of the users and the groups in the image directory, by name. Both are empty if they are unknown.
	UIDs map[string]int `json:"uids,omitempty" since:"6"`
	GIDs map[string]int `json:"gids,omitempty" since:"6"`
	// MissingHashes has the prefixes of the password hashes that the image directory cannot verify, such as $y$.
	MissingHashes []string `json:"missing_hashes,omitempty" since:"9"`
	// DiskTools lists what the image directory has of the programs and boot loaders for a disk layout. The list is empty if they are unknown.
	DiskTools []string `json:"disk_tools,omitempty" since:"8"`
	// Comment is the note of the administrator who has built the version.
	Comment string `json:"comment,omitempty" since:"11"`
	// PackageList is the SHA-256 of a file in the stores of the heads: see package pkglist. It is empty if the packages are unknown.
	PackageList string `json:"package_list,omitempty" since:"11"`
	ImageLineage
	// UnpackedSize is the disk space for the unpacked image directory, in bytes.
	UnpackedSize int64 `json:"unpacked_size"`
	// Holders are the heads with verified copies of all artifacts, sorted by ID.
	Holders []ID `json:"holders"`
	// Ready is set when enough heads hold the version, and remains set.
	Ready  bool `json:"ready"`
	HasRun bool `json:"has_run,omitempty" since:"10"` // see Before12
	// InUse reports that a node has finished an installation with any version of this osimage.
	InUse bool `json:"in_use,omitempty" since:"12"`
	// Author is who has built the version last, as the log names people.
	Author string `json:"author,omitempty" since:"12"`
}

// The values of ImageVersion.Compression.
const (
	CompressionZstd = "zstd"
	CompressionGzip = "gzip"
)

// ImageLineage relates a version to the other versions of its osimage. It is empty for versions from before format 9.
type ImageLineage struct {
	// Serial is the place in the order of builds. The state machine sets Serial and BuiltBy.
	Serial uint64 `json:"serial,omitempty" since:"9"`
	// BuiltBy is the name of the head that has built the version last.
	BuiltBy string `json:"packed_by,omitempty" since:"9"`
	// Stems has the marks of the versions from which the root file system stems, if they existed at the build.
	Stems []string `json:"stems,omitempty" since:"9"`
	// Modules has a fingerprint of the modules in the root file system, by the version of their kernel.
	Modules map[string]string `json:"modules,omitempty" since:"9"`
}

// Artifact is a file that is identified by a hash.
type Artifact struct {
	SHA256 string `json:"sha256"` // hex
	Size   int64  `json:"size"`   // bytes
	// Descriptor contains the data for package swarm to download and seed the file.
	Descriptor json.RawMessage `json:"descriptor"`
}

// Group contains the shared settings of nodes.
type Group struct {
	ID         ID          `json:"id"`
	Name       string      `json:"name"`
	OSImage    ID          `json:"osimage"`
	BMCSetup   ID          `json:"bmcsetup,omitempty"`
	Domain     ID          `json:"domain,omitempty"` // the network whose name is the domain of the nodes
	Interfaces []Interface `json:"interfaces"`       // sorted by name
	GroupSettings
	Vars Vars `json:"vars" since:"6"` // GroupSettings must remain comparable

	Netboot ID `json:"netboot,omitempty" since:"10"`
	// Promoted ends with the version that the nodes boot, and is no part of documents.
	Promoted Promotions `json:"promoted,omitempty" since:"12"`
}

// GroupSettings are the settings of a group that do not refer to other objects.
type GroupSettings struct {
	TorrentIF  *string `json:"torrent_if" doc:"interface for the exchange of the image between nodes; the boot interface by default"`
	PreScript  *string `json:"prescript" text:"long" doc:"bash script that runs before the partitioning"`
	PartScript *string `json:"partscript" text:"long" doc:"bash script that partitions the disk and mounts the root at /sysroot"`
	PostScript *string `json:"postscript" text:"long" doc:"bash script that runs after the installation"`
	Comment    *string `json:"comment" text:"long" doc:"comment"`
	Console    bool    `json:"console" doc:"the heads keep a connection to the serial console of each node over the BMC, and the last 500 lines"`
	Root       *string `json:"root" choices:"tmpfs compressed@7 disk@8 script" since:"4" doc:"place of the root file system: tmpfs (in memory), compressed (in memory, and not unpacked), disk (installed once on the disks of the layout) or script (the partscript mounts it); by default script if the group has its own partscript, else tmpfs"`
	Version    *string `json:"version" maxLength:"16" since:"6" doc:"ID of the version of the osimage that the nodes boot; by default the version that is promoted for the group"`
	KernOpts   string  `json:"kernopts" words:" " since:"6" doc:"kernel options, after those of the osimage"`
	SecureBoot *string `json:"secureboot" choices:"grub ipxe" since:"8" doc:"signed boot loaders for nodes with Secure Boot: grub (the shim and the GRUB of the osimage) or ipxe (a signed iPXE in ipxe-dir); by default an unsigned iPXE"`
	Disks      *string `json:"disks" text:"long" since:"8" doc:"disk layout in YAML: the selection of disks, partitions, file systems, swap and RAID, such as [{match: {transport: nvme}, partitions: [{mount: /scratch, filesystem: xfs}]}]"`
	Check      *string `json:"check" maxLength:"4096" since:"12" doc:"shell command that must succeed on a node after each sync and each redeployment"`
}

// Default scripts of groups, as in Luna 1.2: a node without a disk. The postscript appends DefaultFstab to /etc/fstab.
const (
	DefaultPartScript = "mount -t tmpfs tmpfs /sysroot"
	DefaultPostScript = "cat << EOF >> /sysroot/etc/fstab\n" + DefaultFstab + "EOF"
	DefaultFstab      = "tmpfs   /       tmpfs    defaults        0 0\n"
)

// BootIF is the name of the interface with the MAC address of the node.
const BootIF = "BOOTIF"

// BMC is the name of the interface of the management controller.
const BMC = "BMC"

// Interface is a network interface of every node in a group.
type Interface struct {
	ID       ID     `json:"id"`
	Name     string `json:"name"`
	Network4 ID     `json:"network4,omitempty"`
	Network6 ID     `json:"network6,omitempty"`
	InterfaceSettings
	// Implicit marks an interface that Luna created for a different option. The first explicit "add" clears
	// Implicit and does not fail.
	Implicit bool `json:"implicit,omitempty"`
}

// IsIn reports whether the network is the IPv4 or the IPv6 network of the interface.
func (i Interface) IsIn(network ID) bool {
	return network != 0 && (i.Network4 == network || i.Network6 == network)
}

// addressIn returns the address that a node has on the interface in a network, or zero.
func (i Interface) addressIn(network ID, n *Node) netip.Addr {
	switch {
	case !i.IsIn(network):
		return netip.Addr{}
	case i.Network4 == network:
		return n.Interfaces[i.ID].V4
	}
	return n.Interfaces[i.ID].V6
}

// Interface returns the interface of the group with the given name.
func (g *Group) Interface(name string) (Interface, bool) {
	for _, i := range g.Interfaces {
		if i.Name == name {
			return i, true
		}
	}
	return Interface{}, false
}

// Node is a machine that Luna provisions.
type Node struct {
	ID         ID               `json:"id"`
	Name       string           `json:"name"`
	Group      ID               `json:"group"`
	MAC        MAC              `json:"mac,omitempty"`                   // identifies the machine
	OtherMACs  []MAC            `json:"other_macs,omitempty" since:"10"` // further boot cards of the same machine, sorted
	Interfaces map[ID]Addresses `json:"interfaces"`                      // by the ID of the group's interface
	Switch     ID               `json:"switch,omitempty"`
	BMCOf      ID               `json:"bmc_of,omitempty" since:"9"` // see [Inventory.BMCOwner]
	Reinstall  Reinstallation   `json:"reinstall,omitzero" since:"8"`
	NodeSettings
	Netboot ID `json:"netboot,omitempty" since:"10"`
	// NetbootOnce is the netboot entry for the next boot. It is no part of documents.
	NetbootOnce ID `json:"netboot_once,omitempty" since:"10"`
}

// NodeSettings are the settings of a node that do not refer to other objects. A new setting needs only a new field.
type NodeSettings struct {
	Port      *string  `json:"port" maxLength:"255" doc:"name or number of the switch port"`
	LocalBoot bool     `json:"localboot" doc:"boot from the local disk"`
	SetupBMC  bool     `json:"setupbmc" doc:"configure the BMC during the installation"`
	Service   bool     `json:"service" doc:"open a shell instead of installing"`
	Tags      []string `json:"tags" doc:"tags, by which commands select nodes: @TAG"`
	BMCMAC    *MAC     `json:"bmc_mac" doc:"hardware address of the BMC; a BMC that uses DHCP gets the address of the interface BMC"`
	Comment   *string  `json:"comment" text:"long" doc:"comment"`
	Version   *string  `json:"version" maxLength:"16" since:"6" doc:"ID of the version of the osimage that the node boots; the version of the group by default"`
	KernOpts  string   `json:"kernopts" words:" " since:"6" doc:"kernel options, after those of the osimage and the group"`
	Vars      Vars     `json:"vars" since:"6" doc:"variables for the templates of files, with priority over those of the group"`
	BMCSystem string   `json:"bmc_system" maxLength:"128" since:"9" doc:"ID of the Redfish system of the node, if the BMC has several systems"`

	BMCUser     string `json:"bmc_user" maxLength:"16" since:"9" doc:"factory user of the BMC; the initial_user of the bmcsetup by default"`
	BMCPassword string `json:"bmc_password" maxLength:"20" secret:"true" since:"9" doc:"factory password of the BMC; the initial_password of the bmcsetup by default"`

	BMCVLAN *int `json:"bmc_vlan" minimum:"0" maximum:"4094" since:"10" doc:"ID of the tagged VLAN of the BMC, also written BMC.vlan; 0: untagged; the BMC.vlan of the group by default"`

	Maintenance string `json:"maintenance" maxLength:"200" since:"11" doc:"reason why the node is out of service, such as a ticket; such a node is never reported as a problem, and commands for several nodes neither start nor sync it"`
}

// InMaintenance reports whether a person has taken the node out of service.
func (s NodeSettings) InMaintenance() bool { return s.Maintenance != "" }

// DefaultNodeSettings are the settings of a new node.
var DefaultNodeSettings = NodeSettings{SetupBMC: true}

// DefaultsOf returns the default settings for a type of objects, or nil if all defaults are empty.
func DefaultsOf(object string) any {
	return map[string]any{tNode: DefaultNodeSettings, tBMCSetup: DefaultBMCSettings, tCluster: DefaultClusterSettings()}[object]
}

// Addresses are the addresses of a node on an interface, with at most one address of each family.
type Addresses struct {
	V4 netip.Addr `json:"4,omitzero"`
	V6 netip.Addr `json:"6,omitzero"`
}

// Status is the last reported stage of a node. A Status is stored separately from the Node, so reports do not
// conflict with changes by administrators.
type Status struct {
	Node    ID        `json:"node"`
	Stage   string    `json:"stage"`             // "install.download", "install.success", ...
	Time    time.Time `json:"time"`              // time of arrival at the head
	Head    string    `json:"head"`              // head that received the report
	Version string    `json:"version,omitempty"` // image version that the node boots
	Failed  bool      `json:"failed,omitempty"`  // the stage failed
	Message string    `json:"message,omitempty"` // last lines of a failed stage
	// FinishedBoots counts the successful installations of the node. A boot token contains the count, and becomes
	// invalid when the count rises.
	FinishedBoots uint64 `json:"finished_boots,omitempty"`
	// Machine identifies the present machine of the node. It is 0 until the MAC address changes, and each change gives it a new value.
	// Boot tokens and reports contain the value, so they apply only to their machine.
	Machine uint64 `json:"machine,omitempty" since:"10"`
	// CompleteInitrd is the ID of an image version whose small initrd did not start the installer on this node. The node
	// gets the complete initrd of this version.
	CompleteInitrd string `json:"complete_initrd,omitempty"`
	// Problems are faults of the present boot that did not stop the boot, with one sentence each.
	Problems []string `json:"problems,omitempty"`
	// Topics has the kind and the subject for each entry of Problems. It is empty in a status of an earlier format.
	Topics []problem.Topic `json:"topics,omitempty" since:"10"`

	// Run identifies the installer run that sent the report. Number is the sequence number of the report in the
	// run.
	Run    string `json:"run,omitempty"`
	Number int    `json:"number,omitempty"`

	// Up reports whether the operating system of the node answers pings, and UpSince has the time of the last change. Off
	// reports that an administrator has switched the node off. SwitchedOn is the time at which an administrator has switched the
	// node on, or has restarted the node. A status without Stage only changes these fields.
	Up         bool      `json:"up,omitempty"`
	Off        bool      `json:"off,omitempty"`
	UpSince    time.Time `json:"up_since,omitzero"`
	SwitchedOn time.Time `json:"switched_on,omitzero"`
	// Shutdown is the time at which an administrator has asked the present system to shut down. A report with this field changes
	// nothing else.
	Shutdown time.Time `json:"shutdown,omitzero" since:"9"`
	// Boots has the last boots, the newest last. Only the state machine sets this field.
	Boots []Boot `json:"boots,omitempty"`
	// Installed is the image version of the last installation, which may be older than all Boots. It is empty if this
	// installation has failed. Only the state machine sets this field.
	Installed string `json:"installed,omitempty" since:"5"`
	// Disks describes the disk layout. Of the reports, only a success has this field.
	Disks DiskStatus `json:"disks,omitzero" since:"8"`
	// Sent has the settings of the last finished installation and of the next one, as far as they are known.
	Sent []Sent `json:"sent,omitempty" since:"10"`
	// Restored marks a status from a backup, until the next installation. The node may run another version by now.
	Restored bool `json:"restored,omitempty" since:"10"`
	// Netboot is the last boot that has used up the selection of a netboot entry. Only the state machine sets this field.
	Netboot NetbootStart `json:"netboot,omitzero" since:"10"`
	// SSH is zero until a head has seen an SSH server on the node. Reports do not change it.
	SSH SSHStatus `json:"ssh,omitzero" since:"12"`
}

// SSHStatus says whether a node still has its SSH server.
type SSHStatus struct {
	Reported time.Time `json:"reported"`      // Status.Time of the boot that a head has examined last
	Lost     time.Time `json:"lost,omitzero"` // first refusal since the last answer
}

// Before reports whether s is an earlier report than t of the same boot. Reports through different heads can arrive in the wrong
// order. Reports of an installer run have numbers. The stages before the installer have only a time.
func (s Status) Before(t Status) bool {
	if s.Run != "" {
		return s.Run == t.Run && s.Number < t.Number
	}
	return s.Stage != "" && bootOrder(s.Stage) < bootOrder(t.Stage) && s.Time.Before(t.Time)
}

// bootOrder returns the position of a stage before the installer, or 2 for later stages.
func bootOrder(stage string) int {
	switch {
	case stage == StageAddress:
		return 0
	case strings.HasPrefix(stage, "boot."):
		return 1
	}
	return 2
}

// Replacing returns the status to store in place of an earlier status. Reports of an installer contain all problems
// of the boot. Reports from different sources contain no problems: the earlier problems remain until a new boot
// begins. The count of finished boots never decreases. A machine that boots again is not up.
func (s Status) Replacing(earlier Status) Status {
	if !s.Shutdown.IsZero() {
		earlier.Shutdown = s.Shutdown
		return earlier
	}
	if s.Stage == "" {
		if !earlier.MayRun() && !s.Off && !earlier.Off && s.SwitchedOn.IsZero() {
			return earlier // the answer came from iPXE or the installer, or the node is booting again
		}
		earlier.Up, earlier.Off, earlier.UpSince = s.Up, s.Off, s.UpSince
		if s.Up || s.Off || !s.SwitchedOn.IsZero() { // a node without answers to pings may still be starting
			earlier.SwitchedOn = s.SwitchedOn
		}
		if !s.SwitchedOn.IsZero() {
			earlier.Shutdown = time.Time{}
		}
		earlier.Off = earlier.Off || earlier.hasShutDown()
		return earlier
	}
	if s.MayRun() && !strings.HasPrefix(s.Stage, "boot.") && s.UpSince.IsZero() {
		s.Up, s.UpSince = earlier.Up, earlier.UpSince
	}
	s.FinishedBoots = max(s.FinishedBoots, earlier.FinishedBoots)
	s.CompleteInitrd = cmp.Or(s.CompleteInitrd, earlier.CompleteInitrd)
	if s.Run == "" && !strings.HasPrefix(s.Stage, "boot.") {
		s.Problems = earlier.Problems
		s.Topics = earlier.Topics
	}
	return s
}

// shutdownTime is the time after the request for a shutdown in which the end of the answers to pings is intended.
const shutdownTime = 15 * time.Minute

// hasShutDown reports whether the answers to pings have ended because of a requested shutdown. The rule needs no running command.
func (s Status) hasShutDown() bool {
	return !s.Up && s.UpSince.After(s.Shutdown) && s.UpSince.Before(s.Shutdown.Add(shutdownTime))
}

// Lease is the DHCP lease of a machine that is not a node.
type Lease struct {
	Network ID         `json:"network"`
	MAC     MAC        `json:"mac"`
	Addr    netip.Addr `json:"addr"`
	Expires time.Time  `json:"expires"`
}

// OwnerType is the type of an Owner.
type OwnerType string

// The types of owners.
const (
	OwnerNode     OwnerType = "node"
	OwnerNetwork  OwnerType = "network"  // name server of the network
	OwnerReserved OwnerType = "reserved" // reserved by an administrator
	OwnerSwitch   OwnerType = "switch"
	OwnerOtherDev OwnerType = "otherdev"
)

// Owner records the owner of an address.
type Owner struct {
	Addr    netip.Addr `json:"addr"`
	Network ID         `json:"network"`
	Type    OwnerType  `json:"type"`
	ID      ID         `json:"id"` // ID of the owner
	Iface   ID         `json:"iface,omitempty"`
}
