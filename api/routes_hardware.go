package api

import (
	"context"
	"net/url"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// NodeHardware is the hardware that the installer of a node has reported last.
type NodeHardware struct {
	Since time.Time `json:"since" doc:"time of the first report with this hardware"`
	plan.Hardware
}

func hardwareOf(inv *inventory.Inventory, n *inventory.Node) *NodeHardware {
	if r, ok := state.Hardware(inv, n); ok {
		return &NodeHardware{r.Since, r.Hardware}
	}
	return nil
}

// hardwareRoutes registers the comparison of hardware.
func hardwareRoutes(s *server) {
	on(s, RoleReader, "GET", "/v1/hardware", "Compare the hardware of nodes with their groups", func(ctx context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	},
	) (*body[[]hardware.GroupHardware], error) {
		inv := backend(ctx).View()
		nodes, err := selectNodes(inv, "", in.Names)
		if err != nil {
			return nil, err
		}
		return &body[[]hardware.GroupHardware]{hardware.Compare(inv, nodes)}, nil
	})
}

// Hardware compares the hardware of the selected nodes with their groups. An empty selection means all nodes.
func (c *Client) Hardware(ctx context.Context, names string) ([]hardware.GroupHardware, error) {
	return fetch[[]hardware.GroupHardware](ctx, c, "GET", "/v1/hardware?"+url.Values{"names": {names}}.Encode(), nil)
}
