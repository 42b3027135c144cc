package api

import (
	"context"

	"github.com/clustervision/luna/inventory"
)

// BMCFactsBackend returns the facts of BMCs.
type BMCFactsBackend interface {
	// BMCFacts returns the newest facts by the name of the node, and does not wait for slow BMCs.
	BMCFacts(ctx context.Context, nodes []*inventory.Node) map[string]inventory.BMCFacts
}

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

func redfishRoutes(s *server) {
	on(s, RoleReader, "GET", "/v1/nodes/{name}/bmc/facts", "Show serial numbers, firmware versions and health, and ask the BMCs for newer values", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
	},
	) (*body[map[string]inventory.BMCFacts], error) {
		nodes, err := selectNodes(backend(ctx).View(), "", in.Name)
		out := &body[map[string]inventory.BMCFacts]{map[string]inventory.BMCFacts{}}
		if err == nil {
			out.Body = backend(ctx).BMCFacts(ctx, nodes)
		}
		return out, err
	})
	on(s, RoleAdmin, "POST", "/v1/bmc-certificates", "Accept new certificates of BMCs", func(ctx context.Context, in *struct {
		Body inventory.AcceptCertificates
	},
	) (*body[Written], error) {
		return s.write(ctx, in.Body)
	})
}

// BMCFacts returns the newest facts of the BMCs of the selected nodes, by the name of the node.
func (c *Client) BMCFacts(ctx context.Context, nodes string) (map[string]inventory.BMCFacts, error) {
	return fetch[map[string]inventory.BMCFacts](ctx, c, "GET", p("/v1/nodes/%s/bmc/facts", nodes), nil)
}

// AcceptCertificates pins certificates of BMCs. The map has SHA-256 fingerprints by the name of the node.
func (c *Client) AcceptCertificates(ctx context.Context, certificates map[string]string) (Written, error) {
	return c.AcceptBMCKeys(ctx, inventory.AcceptCertificates{Certificates: certificates})
}

// AcceptBMCKeys pins certificates and SSH host keys of BMCs.
func (c *Client) AcceptBMCKeys(ctx context.Context, keys inventory.AcceptCertificates) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/bmc-certificates", keys)
}
