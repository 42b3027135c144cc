package cli

import (
	"context"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/sleep"
)

// inTurn is [api.Client.Power] for one node after the other, with a pause after each. Each node has its own request, so no request
// lasts long, and the nodes that are left at an interruption are known.
func (p *power) inTurn(ctx context.Context, head *api.Client, selection string, progress func(api.JobEvent)) error {
	plan := p.PowerRequest
	plan.DryRun = true
	err := head.Power(ctx, selection, plan, func(e api.JobEvent) {
		if e.Power != nil && e.Power.Error == "" {
			p.left = append(p.left, e.Power.Node)
		} else {
			progress(e)
		}
	})
	var pause time.Duration
	for err == nil && len(p.left) > 0 {
		if err := sleep.For(ctx, pause); err != nil {
			return err
		}
		pause = p.delay
		node := p.left[0]
		p.left = p.left[1:]
		err = head.Power(ctx, node, p.PowerRequest, func(e api.JobEvent) { progress(api.JobEvent{Power: e.Power}) })
	}
	return err
}
