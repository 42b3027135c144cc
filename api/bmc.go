package api

import (
	"context"
	"time"

	"github.com/clustervision/luna/inventory"
)

// NextBoot selects the device from which a machine boots.
type NextBoot struct {
	Device     string `json:"device" enum:"pxe,disk,cd,setup,none" doc:"none returns to the boot order of the firmware"`
	Persistent bool   `json:"persistent,omitempty" doc:"also for all further boots"`
	Firmware   string `json:"firmware,omitempty" enum:"uefi,bios" doc:"boot mode; by default the mode that the BMC reports"`
}

// BMCReport has the details of a contact with a Redfish service.
type BMCReport struct {
	Certificate string              `json:"certificate" doc:"SHA-256 fingerprint of the present certificate of the BMC"`
	Pinned      string              `json:"pinned" doc:"fingerprint of the only certificate that gets a password"`
	IPMI        bool                `json:"ipmi,omitempty" doc:"the BMC also works with IPMI"`
	Facts       *inventory.BMCFacts `json:"facts,omitempty" doc:"result of the operations inspect and ports"`
	Ports       []BMCPort           `json:"ports,omitempty" doc:"result of the operation ports"`

	HostKey       string `json:"host_key,omitempty" doc:"fingerprint of the SSH host key at the last connection to the console"`
	PinnedHostKey string `json:"pinned_host_key,omitempty" doc:"fingerprint of the only SSH host key that gets a password"`
}

// BMCPort is an Ethernet port of a machine, as its BMC reports the port.
type BMCPort struct {
	ID  string        `json:"id" doc:"ID in Redfish"`
	MAC inventory.MAC `json:"mac"`
	Up  bool          `json:"up,omitempty" doc:"the BMC reports a link"`
}

// BMCFacts returns the newest facts of the BMCs of the selected nodes, by the name of the node.
func (c *Client) BMCFacts(ctx context.Context, nodes string) (map[string]inventory.BMCFacts, error) {
	return fetch[map[string]inventory.BMCFacts](ctx, c, "GET", p("/v1/nodes/%s/bmc/facts", nodes), nil)
}

// AcceptBMCKeys pins certificates and SSH host keys of BMCs.
func (c *Client) AcceptBMCKeys(ctx context.Context, keys inventory.AcceptCertificates) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/bmc-certificates", keys)
}

// BMCReading has data that the heads read from a BMC on demand, and do not store.
type BMCReading struct {
	BIOS   map[string]string `json:"bios,omitempty" doc:"settings of the firmware, without passwords"`
	Health string            `json:"health,omitempty" enum:"OK,Warning,Critical" doc:"worst health of the system and its chassis"`
	Events []BMCEvent        `json:"events,omitempty" doc:"newest events, the oldest first; for a critical health, the newest critical event"`
}

// BMCEvent is an entry in the event log of a BMC.
type BMCEvent struct {
	ID       string    `json:"id" doc:"ID in the log"`
	Time     time.Time `json:"time,omitzero" doc:"time by the clock of the BMC"`
	Severity string    `json:"severity,omitempty" doc:"OK, Warning or Critical"`
	Message  string    `json:"message"`
}

// DoSetup is the operation of a [PowerRequest] that gives BMCs the login of their bmcsetup. The operation has its own
// route, for administrators.
const DoSetup = "setup"

// BMCSetupOptions are the arguments of [DoSetup].
type BMCSetupOptions struct {
	Rotate         bool `json:"rotate,omitempty" doc:"give each BMC a new password"`
	DisableFactory bool `json:"disable_factory,omitempty" doc:"disable the factory user after the proof of the new login"`
}

// BMCSetupReport is the result of a successful setup of a BMC.
type BMCSetupReport struct {
	User      string   `json:"user" doc:"user of the bmcsetup"`
	Protocols []string `json:"protocols" doc:"protocols over which the BMC has accepted the login: IPMI, Redfish"`
	Changed   bool     `json:"changed" doc:"the setup has written a password"`
	Forced    bool     `json:"forced,omitempty" doc:"the BMC has demanded a new password"`
	Disabled  string   `json:"disabled,omitempty" doc:"factory user that is disabled now"`
	Unchecked bool     `json:"unchecked,omitempty" doc:"the BMC shows the factory user as disabled, but this setup has not confirmed it with a login"`
	Kept      string   `json:"kept,omitempty" doc:"factory user that was not disabled, because it is the user of the bmcsetup"`
	Former    string   `json:"former,omitempty" doc:"earlier user of Luna, which stays enabled"`
}
