package api

import (
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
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

// OSImage is an osimage with its built versions, newest first.
type OSImage struct {
	Name string `json:"name"`
	inventory.OSImageSettings
	KernFile   string    `json:"kernfile" doc:"file name under /boot/; empty before the first build"`
	InitrdFile string    `json:"initrdfile" doc:"file name under /boot/; empty before the first build"`
	Tarball    *string   `json:"tarball" doc:"SHA-256 of the root file system for the next boot of nodes"`
	Torrent    *string   `json:"torrent" doc:"ID of the version for the next boot of nodes"`
	Versions   []Version `json:"versions"`

	Tests []inventory.TestResult `json:"tests,omitempty" doc:"last results of luna osimage test, the newest first"`

	// These empty fields keep the hidden settings out of the JSON.
	NoRolledBack string `json:"withdrawn,omitempty" hidden:"true"`
	NoStaged     bool   `json:"staged,omitempty" hidden:"true"`
}

// Version is a built version of an osimage.
type Version struct {
	ID           string    `json:"id"`
	Created      time.Time `json:"created"`
	Size         int64     `json:"size" doc:"download size in bytes: root file system, kernel and initrd"`
	UnpackedSize int64     `json:"unpacked_size" doc:"size on the node in bytes"`
	KernVer      string    `json:"kernver" doc:"version of the kernel"`
	Arch         string    `json:"arch,omitempty" doc:"architecture, such as amd64 or arm64; empty if it is unknown"`
	State        string    `json:"state" enum:"draft,promoted,pinned,failed,rolled-back" doc:"draft: never promoted; promoted: the version of a group, now or earlier; pinned: no group has it now, but a pin names it; failed: a canary has failed with it"`
	Ready        bool      `json:"ready" doc:"enough heads have a copy, so that nodes can boot the version"`
	Heads        []string  `json:"heads" doc:"heads with a verified copy"`
	SHA256       string    `json:"sha256" doc:"SHA-256 of the archive with the root file system"`
	OldInitrd    bool      `json:"old_initrd,omitempty" doc:"the initrd was copied from the image directory, or built by the first release of Luna 2"`
	PinnedGroups string    `json:"pinned_groups,omitempty" doc:"hostlist of the groups whose field version has this ID"`
	PinnedNodes  string    `json:"pinned_nodes,omitempty" doc:"hostlist of the nodes whose field version has this ID"`
	Running      string    `json:"running,omitempty" doc:"hostlist of the nodes of the osimage that install or run the version"`
	Outdated     string    `json:"outdated,omitempty" doc:"hostlist of the running nodes whose target version is a different one"`
	Serial       uint64    `json:"serial,omitempty" doc:"sequence number of the build; missing for a version of an earlier release"`
	BuiltBy      string    `json:"packed_by,omitempty" doc:"head that has built the version; missing for a version of an earlier release"`
	Author       string    `json:"author,omitempty" doc:"who has built the version; missing for a version of an earlier release"`
	FailedOn     string    `json:"failed_on,omitempty" doc:"hostlist of the canaries that have failed with the version"`

	PromotedGroups string `json:"promoted_groups,omitempty" doc:"hostlist of the groups whose promoted version this is now"`
	Comment        string `json:"comment,omitempty" doc:"note that was given to the build"`
}

// States of a Version.
const (
	VersionDraft      = "draft"
	VersionPromoted   = "promoted"
	VersionPinned     = "pinned"
	VersionFailed     = "failed"
	VersionRolledBack = "rolled-back"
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
	TargetVersion  string     `json:"wanted_version" doc:"version for the next installation: the pin of the node or its group, or else the version of its turn in a rollout, or else the promoted version of its group"`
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

// IsOutdated reports whether a node is known to lack its target version or a setting.
func IsOutdated(s state.NodeState) bool {
	return s.Outdated || slices.Contains([]string{SettingsSync, SettingsRestart, SettingsReinstall}, s.Settings)
}

// Initrd is the initrd for the next boot of a node.
type Initrd struct {
	Kind   string `json:"kind" enum:"none,refused,small,small+complete,complete,copied" doc:"copied: the initrd of the image directory; none: the node boots from its disk; refused: the node cannot boot; small+complete: the small initrd downloads and starts the complete initrd"`
	Reason string `json:"reason"`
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
