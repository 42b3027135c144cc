package inventory

import (
	"net/netip"
	"time"
)

// Digests identify the settings that the heads send to a node, apart from its image version. Package rollout/outdated computes
// them. An empty digest is unknown.
type Digests struct {
	Shared  string `json:"shared,omitempty"`  // everything, without the own values of the node: see System.Settings
	Own     string `json:"own,omitempty"`     // everything, without the lists of nodes in files
	Options string `json:"options,omitempty"` // kernel command line
	Plan    string `json:"plan,omitempty"`    // what the plan does to the system, besides files and accounts
	Files   string `json:"files,omitempty"`   // files and accounts
}

// Sent has the settings that a node has received for an installation.
type Sent struct {
	Boot  uint64    `json:"boot"`           // Status.FinishedBoots before the installation
	At    time.Time `json:"at"`             // of the last boot script or plan
	Since time.Time `json:"since,omitzero"` // first time at which the node received this version and these settings, also in earlier boots
	// Version is the image version in the boot script. The status has a version only after the start of the installer.
	Version string `json:"version,omitempty"`
	Digests
	Addresses []SentAddress `json:"addresses,omitempty"` // of the last plan
}

// SentAddress is an address in a plan.
type SentAddress struct {
	Interface string     `json:"interface"`
	Addr      netip.Addr `json:"addr"`
}

// The values of SentRecord.Part.
const (
	SentScript = "script" // a boot script, or the same values for a kexec
	SentPlan   = "plan"
	SentSync   = "sync" // the files and accounts of the running system
)

// SentRecord reports that a node has received a part of its settings.
type SentRecord struct {
	Node ID `json:"node"`
	// Machine is Status.Machine at the time of a boot script or a plan.
	Machine uint64    `json:"machine,omitempty"`
	Part    string    `json:"part"`
	Boot    uint64    `json:"boot"` // see Sent
	At      time.Time `json:"at"`

	Version string `json:"version,omitempty"` // only for a boot script
	Digests
	Addresses []SentAddress `json:"addresses,omitempty"` // only for a plan
}

// SentFor returns the settings of the installation after a number of finished installations.
func (s Status) SentFor(boot uint64) (Sent, bool) {
	for _, sent := range s.Sent {
		if sent.Boot == boot {
			return sent, true
		}
	}
	return Sent{}, false
}
