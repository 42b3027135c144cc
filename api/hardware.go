package api

import (
	"context"
	"net/url"
	"time"

	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/plan"
)

// NodeHardware is the hardware that the installer of a node has reported last.
type NodeHardware struct {
	Since time.Time `json:"since" doc:"time of the first report with this hardware"`
	plan.Hardware
}

// Hardware compares the hardware of the selected nodes with their groups. An empty selection means all nodes.
func (c *Client) Hardware(ctx context.Context, names string) ([]hardware.GroupHardware, error) {
	return fetch[[]hardware.GroupHardware](ctx, c, "GET", "/v1/hardware?"+url.Values{"names": {names}}.Encode(), nil)
}
