// Package plan defines what heads and the installer of a node send to each other: the install plan, the reports and their
// stages. So the installer needs neither the boot server nor the inventory.
package plan

import (
	"encoding/json"
	"net/netip"
	"strconv"
	"strings"
)

// Version is the format of Plan. luna-install refuses a plan with a higher version.
const Version = 1

// Plan contains everything that luna-install needs to install a node. The node fetches the plan from a head with its
// boot token. Heads answer no installer that is older than the format of the cluster, so a field of a new format is never ignored.
type Plan struct {
	Version      int         `json:"version"`
	Node         string      `json:"node"`
	Hostname     string      `json:"hostname"` // with the domain, if the group has one
	Group        string      `json:"group"`
	OSImage      string      `json:"osimage"`
	ImageVersion string      `json:"image_version"`
	KernVer      string      `json:"kernver,omitempty"` // kernel of the image version, as in uname -r
	Root         Artifact    `json:"root"`
	Heads        []string    `json:"heads"`           // "address:port" of every head, in the order for this node, live heads first
	HTTPS        bool        `json:"https,omitempty"` // the heads use TLS
	Interfaces   []Interface `json:"interfaces"`
	BMC          *BMC        `json:"bmc,omitempty"` // nil: do not change the node's BMC
	// TimeServers replace the NTP servers of the image. Nil: the node uses the servers of the image.
	TimeServers []netip.Addr `json:"time_servers,omitempty"`
	// Initrd is the complete initrd, for nodes that have booted the small initrd. Nil: the image has no small initrd.
	Initrd *Artifact `json:"initrd,omitempty"`
	// Identity contains private keys. Nil: the node uses the keys in the image.
	Identity   *Identity `json:"identity,omitempty"`
	PreScript  string    `json:"prescript"`
	PartScript string    `json:"partscript"`
	PostScript string    `json:"postscript"`
	// Setup can contain secret files and the hashes of passwords. Nil: the node has no files and no accounts.
	Setup *Setup `json:"setup,omitempty"`
	// RootType is RootTmpfs, RootDisk or RootScript. "" means RootScript. With RootTmpfs, PartScript does not run.
	RootType string `json:"root_type,omitempty"`
	// CompressedRoot has the files of Root as a squashfs. If it is not nil, the node mounts the squashfs under a tmpfs, and
	// does not need Root.
	CompressedRoot *Artifact `json:"compressed_root,omitempty"`
	// Disks are the disk layout. Nil: the installer touches no disk.
	Disks *Disks `json:"disks,omitempty"`
	// DefaultPostScript means that PostScript does not run, because the installer does the same work.
	DefaultPostScript bool `json:"default_postscript,omitempty"`
	// TorrentIF is the interface for the transfer of the image. "": the boot interface.
	TorrentIF string `json:"torrent_if,omitempty"`
	// TorrentHeads is like Heads, for the heads with an address in the network of TorrentIF.
	TorrentHeads []string `json:"torrent_heads,omitempty"`
	// Microcode has the CPUs for which the heads select the microcode of the next boot. "": all CPUs.
	Microcode string `json:"microcode,omitempty"`
	// MAC is the card that identifies the machine of the node. Only this machine may follow Disks, PreScript and PartScript.
	// "": the node has no MAC address.
	MAC string `json:"mac,omitempty"`
}

// The places of the root file system.
const (
	RootTmpfs  = "tmpfs"  // the installer mounts a tmpfs
	RootScript = "script" // the partscript mounts the root file system
	RootDisk   = "disk"   // the root file system is one of the disk layout
	// RootCompressed is only a value of groups. Their plans have RootTmpfs and a CompressedRoot.
	RootCompressed = "compressed"
)

// Scripts are the scripts that an installation runs. A script that does not run is "".
type Scripts struct{ Pre, Part, Post string }

// Scripts returns the scripts that the installation runs.
func (p Plan) Scripts() Scripts {
	runs := func(text string, skip bool) string {
		if skip || strings.TrimSpace(text) == "" {
			return ""
		}
		return text
	}
	return Scripts{runs(p.PreScript, false), runs(p.PartScript, p.RootType == RootTmpfs || p.RootType == RootDisk), runs(p.PostScript, p.DefaultPostScript)}
}

// Names returns the names of the scripts that run. Each script needs the shell and the tools of the complete initrd.
func (s Scripts) Names() (names []string) {
	for _, script := range [][2]string{{"prescript", s.Pre}, {"partscript", s.Part}, {"postscript", s.Post}} {
		if script[1] != "" {
			names = append(names, script[0])
		}
	}
	return names
}

// Artifact is a file to fetch. Each head offers the file at http://HEAD/artifacts/SHA256 and
// a tracker for its swarm at http://HEAD/announce (with https if Plan.HTTPS is set).
type Artifact struct {
	SHA256       string          `json:"sha256"`        // hex
	Size         int64           `json:"size"`          // bytes
	UnpackedSize int64           `json:"unpacked_size"` // bytes; 0: unknown
	Descriptor   json.RawMessage `json:"descriptor"`    // a swarm.Descriptor
}

// Interface is a network interface of the installed system.
type Interface struct {
	Name      string         `json:"name"`          // "BOOTIF" is the NIC with the address MAC
	MAC       string         `json:"mac,omitempty"` // only of BOOTIF
	Addresses []netip.Prefix `json:"addresses"`
	Gateway   netip.Addr     `json:"gateway,omitzero"`  // IPv4 router for the default route
	Gateway6  netip.Addr     `json:"gateway6,omitzero"` // IPv6 router for the default route
	DNS       []netip.Addr   `json:"dns,omitempty"`
	Search    []string       `json:"search,omitempty"` // search domains of the resolver
	MTU       int            `json:"mtu,omitempty"`    // in bytes; 0: the default of the driver
	Params    string         `json:"params,omitempty"` // lines of the administrator for the configuration file of the interface

	// The type of the interface and its place among other interfaces: see inventory.InterfaceSettings.
	Type    string   `json:"type,omitempty"`    // "": ethernet
	Members []string `json:"members,omitempty"` // of a bond or bridge
	Parent  string   `json:"parent,omitempty"`  // of a VLAN or a partition
	VLAN    int      `json:"vlan,omitempty"`    // ID of a VLAN, or p-key of a partition
	Options string   `json:"options,omitempty"` // of a bond or bridge, as KEY=VALUE
	Routes  []string `json:"routes,omitempty"`  // as NETWORK=ROUTER
}

// BMC is the configuration of the BMC. The installer writes the configuration on the node.
type BMC struct {
	NetChannel  int          `json:"netchannel"`          // channel that gets the address
	MgmtChannel int          `json:"mgmtchannel"`         // channel on which the user may log in
	UserID      int          `json:"userid"`              // number of the user in the BMC
	User        string       `json:"user"`                // at most 16 bytes
	Password    string       `json:"password"`            // at most 20 bytes
	Address     netip.Prefix `json:"address,omitzero"`    // IPv4; zero: do not change the address
	Gateway     netip.Addr   `json:"gateway,omitzero"`    // IPv4; zero: do not change the gateway
	KeepIPMI    bool         `json:"keep_ipmi,omitempty"` // do not enable IPMI over LAN and serial over LAN
	// VLAN is the ID of the 802.1Q tag, or 0 for untagged. Nil: do not change the VLAN, unless it is FormerVLAN.
	VLAN *int `json:"vlan,omitempty"`
	// FormerVLAN is an ID that an earlier boot has set. A BMC that still has this ID becomes untagged.
	FormerVLAN int `json:"former_vlan,omitempty"`
}

// Login returns the user and the password that the BMC gets.
func (p BMC) Login() BMCLogin {
	return BMCLogin{User: p.User, Password: p.Password}
}

// VLANArgument returns the argument of "ipmitool lan set CHANNEL vlan id", or "" if the VLAN stays.
func (p BMC) VLANArgument() string {
	switch {
	case p.VLAN != nil && *p.VLAN != 0:
		return strconv.Itoa(*p.VLAN)
	case p.VLAN != nil || p.FormerVLAN != 0:
		return "off"
	}
	return ""
}

// BMCLogin is a user of a BMC and the password of this user.
type BMCLogin struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

// Identity distinguishes the installed system of a node from the systems of different nodes.
type Identity struct {
	MachineID string    `json:"machine_id"` // 32 hex digits, for /etc/machine-id
	HostKeys  []HostKey `json:"host_keys"`
}

// HostKey is a host key of the SSH server on a node.
type HostKey struct {
	Type    string `json:"type"`    // "ed25519" or "ecdsa": the file is ssh_host_TYPE_key
	Private string `json:"private"` // PEM, in OpenSSH's format
	Public  string `json:"public"`  // "ssh-ed25519 AAAA...", as in known_hosts
}
