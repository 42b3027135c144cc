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

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

const (
	pollInterval = time.Second
	// logInterval is the time between two lines about the stages of a batch, and repeatInterval the time between equal lines.
	logInterval    = 10 * time.Second
	repeatInterval = time.Minute
	// holdInterval is the time between two renewals of the turns in a batch, which hold the version for their nodes.
	holdInterval = time.Minute
	// headTimeout is the longest time without an answer of a head.
	headTimeout = 2 * time.Minute
)

// observation is the state of a node at a time.
type observation struct {
	state.NodeState
	// at is the time since the start of the batch, without the outages of the heads. So an outage makes no node late.
	at time.Duration
}

// batch has the turns that run at the same time.
type batch struct {
	*rollout
	title   string
	open    map[*node]chan observation
	results []canary.TurnResult // that the heads do not have yet
	renewed time.Time           // the turns of the canaries
	held    time.Time           // all turns

	clock    time.Duration // see observation
	polled   time.Time
	logged   time.Duration
	lastLine string
}

// run redeploys the nodes of a batch at the same time. One request reads the states of all these nodes.
func (r *rollout) run(ctx context.Context, nodes []*node) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &batch{rollout: r, title: titleOf(nodes[0]), open: map[*node]chan observation{}, polled: time.Now(), renewed: time.Now(), held: time.Now()}
	r.progress(b.title + ": " + hostlistOf(nodes))
	events := make(chan func()) // what the turns do to the batch
	for _, n := range nodes {
		b.open[n] = make(chan observation, 1)
		t := b.newTurn(n, events)
		go func() {
			t.run(ctx)
			events <- func() { b.end(n, t) }
		}()
	}
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var failure error
	for len(b.open) > 0 {
		select {
		case event := <-events:
			event()
		case <-ticker.C:
			if failure == nil {
				failure = b.poll(ctx)
			}
			if failure != nil {
				cancel()
			}
		}
	}
	if failure == nil {
		failure = b.record(ctx)
	}
	if ctx.Err() != nil {
		b.recordAtExit(ctx)
	}
	return cmp.Or(failure, ctx.Err())
}

func titleOf(first *node) string {
	switch {
	case first.action == test:
		return "test of the current nodes"
	case first.Canary:
		return "canary"
	}
	return fmt.Sprint("batch ", first.Batch)
}

// end takes the result of a turn.
func (b *batch) end(n *node, t *turn) {
	delete(b.open, n)
	n.Result, n.mustRestart = t.Result, t.mustRestart
	if t.record.Outcome != "" {
		b.results = append(b.results, t.record)
	}
	switch {
	case n.State == Failed, n.State == Missed, n.State == Busy:
		b.progress(n.Node + ": " + n.State + ": " + n.Reason)
	case n.State == Redeployed && n.Canary:
		b.progress(fmt.Sprintf("%s: back and healthy after %.0f s", n.Node, n.Seconds))
	}
}

// poll gives the turns the states of their nodes, and gives the heads the new results.
func (b *batch) poll(ctx context.Context) error {
	open := slices.Collect(maps.Keys(b.open))
	states, err := patiently(ctx, b.noHead, func() ([]state.NodeState, error) {
		states, err := b.cluster.States(ctx, hostlistOf(open))
		if err == nil {
			b.clock += time.Since(b.polled)
		}
		b.polled = time.Now()
		return states, err
	})
	if err != nil {
		return err
	}
	for _, s := range states {
		replace(b.open[b.byName[s.Name]], observation{s, b.clock})
	}
	line := fmt.Sprintf("%s: waiting for nodes (%s); %d of %s done", b.title, stages(states), len(b.nodes)-len(b.in(Pending)), plural.Count(len(b.nodes), "node", "nodes"))
	silence := b.clock - b.logged
	isNews := silence >= logInterval && line != b.lastLine
	if isNews || silence >= repeatInterval {
		b.logged = b.clock
		b.lastLine = line
		b.progress(line)
	}
	b.showProgress(ctx)
	b.renew(open)
	return b.record(ctx)
}

// renew adds the results that tell the heads that the rollout still waits for its nodes.
func (b *batch) renew(open []*node) {
	if time.Since(b.renewed) < canary.RenewInterval {
		return
	}
	b.renewed = time.Now()
	renewsAll := time.Since(b.held) >= holdInterval
	if renewsAll {
		b.held = time.Now()
	}
	for _, n := range lists.Filter(open, func(n *node) bool { return n.Canary || renewsAll }) {
		b.results = append(b.results, canary.TurnResult{Node: n.Node, Outcome: canary.OutcomeRunning})
	}
}

func (b *batch) record(ctx context.Context) error {
	if b.results == nil {
		return nil
	}
	if _, err := b.ask(ctx, canary.TurnRequest{Results: b.results}); err != nil {
		return err
	}
	b.results = nil
	b.polled = time.Now() // the request may have waited for a head
	return nil
}

// recordAtExit makes a short last attempt after an interruption. Without the results, the heads keep the turns open.
func (b *batch) recordAtExit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	if err := b.record(ctx); err != nil {
		b.progress("the heads have not recorded the last results: repeat the command")
	}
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
func stages(states []state.NodeState) string {
	counts := map[string]int{}
	for _, s := range states {
		switch s.State {
		case state.Booting:
			counts[cmp.Or(s.Stage, "in the firmware")]++
		case state.Booted:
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

// patiently repeats a request while no head answers. The next request can reach a different head. A repetition must be harmless.
func patiently[T any](ctx context.Context, progress func(string), ask func() (T, error)) (T, error) {
	begin := time.Now()
	for first := true; ; first = false {
		answer, err := ask()
		if err != nil && ctx.Err() != nil {
			return answer, ctx.Err()
		}
		if !lacksHead(err) || time.Since(begin) > headTimeout {
			return answer, err
		}
		if first {
			progress("waiting for a head: " + err.Error())
		}
		_ = sleep.For(ctx, pollInterval)
	}
}

// lacksHead reports whether a request has failed because of the heads.
func lacksHead(err error) bool {
	return errors.Is(err, inventory.ErrUnavailable) || errors.Is(err, inventory.ErrUnknown)
}
