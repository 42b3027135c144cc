package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

const (
	pollInterval = time.Second
	// logInterval is the time between two lines about the stages of a batch, and repeatInterval the time between equal lines.
	logInterval, repeatInterval = 10 * time.Second, time.Minute
	// headTimeout is the longest time without an answer of a head.
	headTimeout = 2 * time.Minute
)

// observation is the state of a node at a time.
type observation struct {
	api.NodeState
	// at is the time since the start of the batch, without the outages of the heads. So an outage makes no node late.
	at time.Duration
}

// event is a note about a node, or its result.
type event struct {
	*node
	note   string
	result *Result
}

// run redeploys the nodes of a batch at the same time. One request reads the states of all these nodes.
func (r *rollout) run(ctx context.Context, batch []*node) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	title := fmt.Sprint("batch ", batch[0].Batch)
	if batch[0].Canary {
		title = "canary"
	} else if batch[0].isTested {
		title = "test of the current nodes"
	}
	r.progress(title + ": " + hostlist(batch))
	events, open := make(chan event), map[*node]chan observation{}
	for _, n := range batch {
		seen := make(chan observation, 1)
		open[n] = seen
		t := &turn{Options: r.Options, Result: n.Result, cluster: r.cluster, node: n.api, seen: seen, tell: func(note string) { events <- event{node: n, note: note} }}
		go func() {
			// An installed system that answers SSH is current, also if no ping has reached it.
			run := t.run
			if n.isTested = n.isTested || r.Check != "" && r.mayBeCurrent(n.api) && r.cluster.Answers(ctx, n.api); n.isTested {
				run = t.test
			}
			events <- event{node: n, result: run(ctx)}
		}()
	}
	var failure error
	var lastLine string
	var clock, logged time.Duration
	ticker, last := time.NewTicker(pollInterval), time.Now()
	defer ticker.Stop()
	for len(open) > 0 {
		select {
		case e := <-events:
			if e.result != nil {
				e.Result = *e.result
				delete(open, e.node)
			}
			if text := e.text(); text != "" {
				r.progress(e.Node + ": " + text)
			}
		case <-ticker.C:
			states, err := patiently(ctx, r.progress, func() ([]api.NodeState, error) {
				defer func() { last = time.Now() }()
				states, err := r.cluster.States(ctx, hostlist(slices.Collect(maps.Keys(open))))
				if err == nil {
					clock += time.Since(last)
				}
				return states, err
			})
			if err != nil {
				failure = cmp.Or(failure, err)
				cancel()
				continue
			}
			for _, s := range states {
				replace(open[r.byName[s.Name]], observation{s, clock})
			}
			line := fmt.Sprintf("%s: %s; %d of %d nodes done", title, stages(states), len(r.nodes)-len(r.in(Pending)), len(r.nodes))
			if clock-logged >= logInterval && line != lastLine || clock-logged >= repeatInterval {
				logged, lastLine = clock, line
				r.progress(line)
			}
		}
	}
	return cmp.Or(failure, ctx.Err())
}

func (e event) text() string {
	switch {
	case e.result == nil:
		return e.note
	case e.State == Failed || e.State == Missed:
		return e.State + ": " + e.Reason
	case e.State == Redeployed && e.Canary:
		return fmt.Sprintf("returned after %.0f s", e.Seconds)
	}
	return ""
}

// replace puts a value into a channel, in place of a value that nobody has read.
func replace(c chan observation, o observation) {
	select {
	case <-c:
	default:
	}
	c <- o
}

// stages counts the nodes in each stage.
func stages(states []api.NodeState) string {
	counts := map[string]int{}
	for _, s := range states {
		switch s.State {
		case api.NodeBooting:
			counts[cmp.Or(s.Stage, "in the firmware")]++
		case api.NodeBooted:
			counts["installed"]++
		default:
			counts[s.State]++
		}
	}
	var parts []string
	for _, stage := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[stage], " ", stage))
	}
	return strings.Join(parts, ", ")
}

// patiently repeats a request while no head answers. The next request can reach a different head.
func patiently[T any](ctx context.Context, progress func(string), ask func() (T, error)) (T, error) {
	for begin, first := time.Now(), true; ; first = false {
		answer, err := ask()
		if ctx.Err() != nil {
			return answer, ctx.Err()
		}
		if !errors.Is(err, inventory.ErrUnavailable) || time.Since(begin) > headTimeout {
			return answer, err
		}
		if first {
			progress("waiting for a head: " + err.Error())
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollInterval):
		}
	}
}
