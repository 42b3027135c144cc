package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/test/site"
)

// fault is a kind of failure for a number of heads, with functions to start and to repair the
// failure.
type fault struct {
	kind       string
	heads      int
	begin, end func(context.Context, []*site.Head) error
}

// each returns a function to call do for every head.
func each(do func(context.Context, *site.Head) error) func(context.Context, []*site.Head) error {
	return func(ctx context.Context, heads []*site.Head) error {
		var errs []error
		for _, h := range heads {
			errs = append(errs, do(ctx, h))
		}
		return errors.Join(errs...)
	}
}

// faults returns every kind of fault.
func faults() []fault {
	kill := each(func(_ context.Context, h *site.Head) error { h.Agent.Kill9(); return nil })
	pause := each(func(_ context.Context, h *site.Head) error { h.Agent.Pause(); return nil })
	goOn := each(func(_ context.Context, h *site.Head) error { h.Agent.Continue(); return nil })
	stop := each(func(_ context.Context, h *site.Head) error { return h.Agent.Stop(syscall.SIGTERM, time.Minute) })
	cut := each(func(ctx context.Context, h *site.Head) error { return h.Cut(ctx) })
	mute := each(func(ctx context.Context, h *site.Head) error { return h.Mute(ctx) })
	deafen := each(func(ctx context.Context, h *site.Head) error { return h.Deafen(ctx) })
	heal := each(func(ctx context.Context, h *site.Head) error { return h.Heal(ctx) })
	return []fault{
		{"kill", 1, kill, each(start)},
		{"kill", 2, kill, each(start)},
		{"kill", 3, kill, each(start)},
		{"stop", 1, stop, each(start)},
		{"pause", 1, pause, goOn},
		{"pause", 2, pause, goOn},
		{"cut", 1, cut, heal},
		{"mute", 1, mute, heal},
		{"deafen", 1, deafen, heal},
		{"partition", 2, partition, reconnect},
	}
}

// partition blocks the traffic between two heads. The third head reaches both, so the heads
// disagree about the reachable heads.
func partition(ctx context.Context, heads []*site.Head) error { return routes(ctx, "add", heads) }

func reconnect(ctx context.Context, heads []*site.Head) error { return routes(ctx, "del", heads) }

func routes(ctx context.Context, verb string, heads []*site.Head) error {
	var errs []error
	for i, h := range heads {
		other := heads[1-i].Addr.String()
		if out, err := h.Command(ctx, "ip", "route", verb, "blackhole", other).CombinedOutput(); err != nil {
			errs = append(errs, fmt.Errorf("disconnect %s from %s: %w: %s", h.Name, other, err, out))
		}
	}
	return errors.Join(errs...)
}

// start starts the agent of a head. A start can fail on a busy machine, so start tries up to three
// times and kills the agent after a failed attempt.
func start(ctx context.Context, h *site.Head) error {
	var errs []error
	for range 3 {
		err := h.Start(ctx)
		if err == nil {
			return nil
		}
		ended := !h.Agent.Running()
		h.Agent.Kill9()
		if errs = append(errs, err); ended || ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

// faultInjector injects faults into a site.
type faultInjector struct {
	*testing.T
	site      *site.Site
	endpoints []*endpoint
	history   *history
	pending   []fault
}

// next returns the next fault of a shuffled list. Every fault occurs equally often.
func (tr *faultInjector) next() fault {
	if len(tr.pending) == 0 {
		tr.pending = faults()
		rand.Shuffle(len(tr.pending), func(i, j int) { tr.pending[i], tr.pending[j] = tr.pending[j], tr.pending[i] })
	}
	f := tr.pending[0]
	tr.pending = tr.pending[1:]
	return f
}

// run injects faults until the context ends. Every fault is repaired at the end.
func (tr *faultInjector) run(ctx context.Context) {
	for {
		tr.waitForRecovery(ctx)
		if ctx.Err() != nil {
			return
		}
		tr.inject(ctx, tr.next())
	}
}

// inject causes a fault for up to 3 seconds. In a third of the cases, inject causes a second fault
// on different heads at the same time. In an eighth of the cases, the fault lasts longer than a
// head waits for a leader before the head rejects a change.
func (tr *faultInjector) inject(ctx context.Context, f fault) {
	heads := tr.targets(ctx)
	injected := []fault{f}
	if all := faults(); rand.IntN(3) == 0 {
		injected = append(injected, all[rand.N(len(all))])
	}
	long := time.Duration(rand.IntN(3000)) * time.Millisecond
	if rand.IntN(8) == 0 {
		long += 9 * time.Second
	}
	var ends []func()
	for _, current := range injected {
		if current.heads > len(heads) {
			continue // too few heads without a fault
		}
		selected := heads[:current.heads]
		heads = heads[current.heads:]
		what := current.kind
		for _, h := range selected {
			what += " " + h.Name
		}
		began := tr.history.now()
		must(tr.T, current.begin(tr.Context(), selected))
		tr.Logf("%7.3f s: %s", float64(began)/1e9, what)
		ends = append(ends, func() {
			must(tr.T, current.end(tr.Context(), selected))
			tr.history.fault(current.kind, what, began)
		})
		_ = sleep.For(ctx, time.Duration(rand.IntN(1000))*time.Millisecond)
	}
	_ = sleep.For(ctx, long)
	rand.Shuffle(len(ends), func(i, j int) { ends[i], ends[j] = ends[j], ends[i] })
	for _, end := range ends {
		end()
	}
}

// targets returns the heads in random order. In half of the cases, the leader is first.
func (tr *faultInjector) targets(ctx context.Context) []*site.Head {
	heads := slices.Clone(tr.site.Heads)
	rand.Shuffle(len(heads), func(i, j int) { heads[i], heads[j] = heads[j], heads[i] })
	if rand.IntN(2) == 0 {
		return heads
	}
	var list []struct {
		Name   string `json:"name"`
		Leader bool   `json:"leader"`
	}
	if _, err := tr.endpoints[0].ask(ctx, http.MethodGet, "/v1/heads", nil, &list); err != nil {
		return heads
	}
	for _, of := range list {
		if i := slices.IndexFunc(heads, func(h *site.Head) bool { return of.Leader && h.Name == of.Name }); i >= 0 {
			heads[0], heads[i] = heads[i], heads[0]
		}
	}
	return heads
}

// waitForRecovery waits until every head accepts changes again. In a third of the cases,
// waitForRecovery waits only for a moment.
func (tr *faultInjector) waitForRecovery(ctx context.Context) {
	if rand.IntN(3) == 0 {
		_ = sleep.For(ctx, 200*time.Millisecond)
		return
	}
	for _, d := range tr.endpoints {
		if err := changes(ctx, d); err != nil && ctx.Err() == nil {
			tr.Fatal(err)
		}
	}
}
