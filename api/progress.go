package api

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// PathRollouts receives the progress of rollouts.
const PathRollouts = "/v1/rollouts"

const (
	// progressInterval is the time between two messages of a rollout, and the time limit of each.
	progressInterval = 5 * time.Second
	// farewellTimeout is the longest time by which the last message delays the end of a command.
	farewellTimeout = 2 * time.Second
)

// RolloutProgress is the message of a rollout for the status. No decision depends on it.
type RolloutProgress struct {
	Rollout  string    `json:"rollout" minLength:"1" maxLength:"64" doc:"random name of the rollout, as in POST /v1/turns"`
	Number   int       `json:"number" minimum:"1" doc:"number of the message; the highest one counts"`
	Nodes    []string  `json:"nodes,omitempty" doc:"selected nodes. A message without nodes says that the rollout has ended"`
	Versions []string  `json:"versions,omitempty" doc:"target versions of the nodes, sorted"`
	Since    time.Time `json:"since,omitzero" doc:"start of the rollout"`
	Done     int       `json:"done,omitempty" minimum:"0" doc:"number of nodes with a result"`
	Failed   int       `json:"failed,omitempty" minimum:"0" doc:"number of these nodes that have failed"`
}

// RolloutReport is the last message of a rollout to a head.
type RolloutReport struct {
	Owner    string          `json:"owner" doc:"sender, as in the field by of the log"`
	From     string          `json:"from" doc:"origin of the message, as in the log"`
	Progress RolloutProgress `json:"progress"`
}

// Key identifies the rollout. It includes the owner, so nobody can change what the status says about another person.
func (r RolloutReport) Key() [2]string { return [2]string{r.Owner, r.Progress.Rollout} }

// RolloutStatus sums up the running rollouts that have the same owner, origin and versions.
type RolloutStatus struct {
	Owner    string    `json:"owner" doc:"who runs the rollouts, as in the field by of the log"`
	From     string    `json:"from" doc:"address of the machine with the commands, or the name of the head"`
	Commands int       `json:"commands" doc:"number of rollouts"`
	Nodes    []string  `json:"nodes" doc:"selected nodes"`
	Versions []string  `json:"versions" doc:"target versions of the nodes"`
	Since    time.Time `json:"since" doc:"start of the oldest rollout"`
	Total    int       `json:"total" doc:"number of selected nodes; a node counts once for each rollout"`
	Done     int       `json:"done" doc:"number of nodes with a result"`
	Failed   int       `json:"failed" doc:"number of these nodes that have failed"`
}

// SendProgress sends one message of a rollout.
func (c *Client) SendProgress(ctx context.Context, p RolloutProgress) error {
	return c.do(ctx, "POST", PathRollouts, p, nil)
}

// Beacon keeps a rollout in the status from the first call of show until the call of end. It repeats the latest progress in the
// background, and sets its fields Rollout, Number and Since. Errors are ignored: a head of release 2.2.0 lacks the operation.
func (c *Client) Beacon(rollout string) (show func(RolloutProgress), end func()) {
	var (
		latest  atomic.Pointer[RolloutProgress]
		sending sync.WaitGroup
		number  int
	)
	send := func(ctx context.Context, limit time.Duration, p RolloutProgress) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		number++
		p.Rollout = rollout
		p.Number = number
		_ = c.SendProgress(ctx, p)
	}
	ctx, cancel := context.WithCancel(context.Background())
	repeat := func() {
		for ctx.Err() == nil {
			send(ctx, progressInterval, *latest.Load())
			_ = sleep.For(ctx, progressInterval)
		}
		send(context.Background(), farewellTimeout, RolloutProgress{})
	}
	since := time.Now().UTC()
	show = func(p RolloutProgress) {
		p.Since = since
		if latest.Swap(&p) == nil {
			sending.Go(repeat)
		}
	}
	return show, func() {
		cancel()
		sending.Wait()
	}
}
