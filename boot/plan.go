package boot

import (
	"encoding/json"
	"net/netip"

	"github.com/clustervision/luna/inventory"
)

// PlanVersion is the format of Plan. luna-install refuses a plan with a higher version.
const PlanVersion = 1

// Plan contains everything that luna-install needs to install a node. The node fetches the plan from a head with its
// boot token. An installer ignores unknown fields, so each new field needs a new entry in planFeatures.
type Plan struct {
	Version      int             `json:"version"`
	Node         string          `json:"node"`
	Hostname     string          `json:"hostname"` // with the domain, if the group has one
	Group        string          `json:"group"`
	OSImage      string          `json:"osimage"`
	ImageVersion string          `json:"image_version"`
	KernVer      string          `json:"kernver,omitempty"` // kernel of the image version, as in uname -r
	Root         PlanArtifact    `json:"root"`
	Heads        []string        `json:"heads"`           // "address:port" of every head, in the order for this node, live heads first
	HTTPS        bool            `json:"https,omitempty"` // the heads use TLS
	Interfaces   []PlanInterface `json:"interfaces"`
	BMC          *PlanBMC        `json:"bmc,omitempty"` // nil: do not change the node's BMC
	// Initrd is the complete initrd, for nodes that have booted the small initrd. Nil: the image has no small initrd.
	Initrd *PlanArtifact `json:"initrd,omitempty"`
	// Identity contains private keys. Nil: the node uses the keys in the image.
	Identity   *inventory.Identity `json:"identity,omitempty"`
	PreScript  string              `json:"prescript"`
	PartScript string              `json:"partscript"`
	PostScript string              `json:"postscript"`
	// SeedSeconds limits the uploads after the download. Only the installer of release e94f7f4 gets the field.
	SeedSeconds int `json:"seed_seconds,omitempty"`
}

// PlanArtifact is a file to fetch. Each head offers the file at http://HEAD/artifacts/SHA256 and
// a tracker for its swarm at http://HEAD/announce (with https if Plan.HTTPS is set).
type PlanArtifact struct {
	SHA256       string          `json:"sha256"`        // hex
	Size         int64           `json:"size"`          // bytes
	UnpackedSize int64           `json:"unpacked_size"` // bytes; 0: unknown
	Descriptor   json.RawMessage `json:"descriptor"`    // a swarm.Descriptor
}

// PlanInterface is a network interface of the installed system.
type PlanInterface struct {
	Name      string         `json:"name"`          // "BOOTIF" is the NIC with the address MAC
	MAC       string         `json:"mac,omitempty"` // only of BOOTIF
	Addresses []netip.Prefix `json:"addresses"`
	Gateway   netip.Addr     `json:"gateway,omitzero"`  // IPv4 router for the default route
	Gateway6  netip.Addr     `json:"gateway6,omitzero"` // IPv6 router for the default route
	DNS       []netip.Addr   `json:"dns,omitempty"`
	Search    []string       `json:"search,omitempty"` // search domains of the resolver
	Domain    string         `json:"domain,omitempty"` // first search domain, only for the installer of release e94f7f4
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

// PlanBMC is the configuration of the BMC. The installer writes the configuration on the node.
type PlanBMC struct {
	NetChannel  int          `json:"netchannel"`       // channel that gets the address
	MgmtChannel int          `json:"mgmtchannel"`      // channel on which the user may log in
	UserID      int          `json:"userid"`           // number of the user in the BMC
	User        string       `json:"user"`             // at most 16 bytes
	Password    string       `json:"password"`         // at most 20 bytes
	Address     netip.Prefix `json:"address,omitzero"` // IPv4; zero: do not change the address
	Gateway     netip.Addr   `json:"gateway,omitzero"` // IPv4; zero: do not change the gateway
}

// Login returns the user and the password that the BMC gets.
func (p PlanBMC) Login() inventory.BMCLogin {
	return inventory.BMCLogin{User: p.User, Password: p.Password}
}

// Report is a progress report of the installer. A node sends it to any live head at the start of each stage,
// and every few seconds during the download.
type Report struct {
	Stage   string  `json:"stage"`             // "install.download", ..., as in Luna 1.2
	Percent float64 `json:"percent,omitempty"` // 0..100 of the download
	Version string  `json:"version,omitempty"` // image version that is being installed
	Failed  bool    `json:"failed,omitempty"`  // the stage has failed
	Message string  `json:"message,omitempty"` // last lines of output of the failed stage
	// Problems lists the faults that did not stop the installation, for example failed commands of scripts or a BMC
	// that could not be configured.
	Problems []string `json:"problems,omitempty"`
	// BMC is the login that the installation has written into the BMC. Later reports repeat the login, because a
	// report can be lost. Nil: the BMC was not configured.
	BMC *inventory.BMCLogin `json:"bmc,omitempty"`

	// Run is a random name of a run of the installer, and Number counts the reports of the run from 1. Heads may
	// store reports late and in a different order, so the two fields show which report is the newest. Reports that a
	// head makes itself have no Run.
	Run    string `json:"run,omitempty"`
	Number int    `json:"number,omitempty"`

	// FinishedBoots and CompleteInitrd are set by the head that receives the report: see inventory.Status.
	FinishedBoots  uint64 `json:"-"`
	CompleteInitrd string `json:"-"`
}

// Messages of StageBootRequest for nodes that send no further reports. They record the settings for the boot, because
// the settings may change later.
const (
	MessageLocalBoot = inventory.MessageLocalBoot
	MessageService   = "starts a shell instead of an installation"
)

// The stages of an installation in their order, with the names of Luna 1.2.
const (
	StageRequest    = "install.request"
	StagePreScript  = "install.prescript"
	StageSetupBMC   = "install.setupbmc" // only if the plan has a BMC
	StagePartScript = "install.partscript"
	StageDownload   = "install.download"
	StageUnpack     = "install.unpack"
	StageSetNet     = "install.setnet"
	StagePostScript = "install.postscript"
	StageSuccess    = inventory.StageSuccess
)
