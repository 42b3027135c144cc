package api

import (
	"context"
	"fmt"
	"net/netip"
	"time"
)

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
