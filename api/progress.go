package api

import (
	"context"
	"time"
)

// PathRollouts receives the progress of rollouts.
const PathRollouts = "/v1/rollouts"

// RolloutProgress is what a rollout tells the status. No decision depends on it.
type RolloutProgress struct {
	Nodes    []string  `json:"nodes" doc:"selected nodes"`
	Versions []string  `json:"versions" doc:"target versions of the nodes, sorted"`
	Since    time.Time `json:"since" doc:"start of the rollout"`
	Done     int       `json:"done" minimum:"0" doc:"number of nodes with a result. A rollout that ends counts all of them"`
	Failed   int       `json:"failed" minimum:"0" doc:"number of these nodes that have failed"`
}

// RolloutStatus sums up running rollouts that have the same owner, origin and versions.
type RolloutStatus struct {
	Owner    string `json:"owner" doc:"who runs the rollouts, as in the field by of the log"`
	From     string `json:"from" doc:"address of the machine with the commands, or the name of the head"`
	Commands int    `json:"commands" doc:"number of rollouts"`
	RolloutProgress
}

// SendProgress shows a rollout in the status for 30 seconds.
func (c *Client) SendProgress(ctx context.Context, rollout string, progress RolloutProgress) error {
	return c.do(ctx, "POST", p(PathRollouts+"/%s", rollout), progress, nil)
}
