package api

import (
	"context"
	"fmt"
	"net/netip"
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

// PowerRequest is an operation on the BMCs of nodes.
type PowerRequest struct {
	Do        string        `json:"do" enum:"status,on,off,shutdown,reset,cycle,identify,noidentify,nextboot,inspect,ports,bios,log,health,setup" doc:"operation; identify and noidentify switch the identification light; inspect and ports read facts and network ports over Redfish; bios, log and health return a reading"`
	Interface string        `json:"interface,omitempty" doc:"interface of the nodes with the BMC's address; BMC by default"`
	Parallel  int           `json:"parallel,omitempty" doc:"maximum number of concurrent connections to BMCs; 128 if 0"`
	Timeout   time.Duration `json:"timeout,omitempty" doc:"timeout for each BMC in nanoseconds; 20 seconds if 0. For shutdown, the wait until the machines are off; 5 minutes if 0"`
	DryRun    bool          `json:"dry_run,omitempty" doc:"only list the selected nodes and the addresses of their BMCs"`

	Boot       NextBoot `json:"boot,omitzero" doc:"argument of nextboot"`
	ThenOn     bool     `json:"then_on,omitempty" doc:"with shutdown: after the wait, switch on the machines that have stopped, even if the client has gone. The events of on follow those of shutdown"`
	Retry      bool     `json:"retry,omitempty" doc:"send a login that Redfish has refused again at once"`
	Background bool     `json:"background,omitempty" doc:"never send a login that Redfish has refused again"`

	Setup BMCSetupOptions `json:"setup,omitzero" doc:"arguments of the operation setup, which has its own route"`
}

// PowerResult is the result of a power operation on a node.
type PowerResult struct {
	Node     string     `json:"node" doc:"name of the node"`
	Address  netip.Addr `json:"address,omitzero" doc:"address of the BMC"`
	Head     string     `json:"head,omitempty" doc:"head with the connection to the BMC"`
	Power    string     `json:"power,omitempty" enum:"on,off" doc:"last reported power state"`
	Verified bool       `json:"verified,omitempty" doc:"the BMC shows the effect of the operation; false if the BMC has only accepted the operation"`
	Error    string     `json:"error,omitempty" doc:"reason of the failure"`
	Silent   bool       `json:"silent,omitempty" doc:"the operation failed because the BMC did not answer"`
	Slow     bool       `json:"slow,omitempty" doc:"with silent: the BMC has answered at first, and the time has run out"`
	BMC      *BMCReport `json:"bmc,omitempty" doc:"only after a contact with a Redfish service"`

	Reading *BMCReading     `json:"reading,omitempty" doc:"result of the operations bios, log and health"`
	Setup   *BMCSetupReport `json:"setup,omitempty" doc:"result of a successful setup"`
}

// BMC is the management controller of a node, with address and login.
type BMC struct {
	Name     string `json:"name" doc:"name of the node"`
	Address  string `json:"address"`
	User     string `json:"user"`
	Password string `json:"password" doc:"password; masked without secrets=true"`
	Known    bool   `json:"known" doc:"the BMC has accepted the login, or the node has reported the login; false: the BMC gets the login at the next boot of the node"`
	Pending  bool   `json:"pending" doc:"the bmcsetup has a different login: the BMC gets the new login at the next boot of the node"`
}

// Power executes an operation on the BMCs of the selected nodes. The first event lists the nodes.
func (c *Client) Power(ctx context.Context, nodes string, r PowerRequest, progress func(JobEvent)) error {
	path := p("/v1/nodes/%s/power", nodes)
	if r.Do == DoSetup {
		path = p("/v1/nodes/%s/bmc/setup", nodes)
	}
	_, err := c.job(ctx, path, r, progress)
	return err
}

// PowerThere is Power for requests between heads: the receiving head does not forward the request.
func (c *Client) PowerThere(ctx context.Context, nodes string, r PowerRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p(PathCommands+"/power/%s", nodes), r, progress)
	return err
}

// BMCs returns the addresses and logins of the BMCs of the selected nodes. With secrets, the answer contains the
// passwords.
func (c *Client) BMCs(ctx context.Context, nodes string, secrets bool) ([]BMC, error) {
	return fetch[[]BMC](ctx, c, "GET", p("/v1/nodes/%s/bmc", nodes)+fmt.Sprintf("?secrets=%t", secrets), nil)
}
