// Package slurm executes the reboots that Slurm asks for, and keeps jobs away from each node until its result is known.
package slurm

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/cli/rollout"
)

// Rebooter connects Slurm with rollouts. It calls its functions concurrently.
type Rebooter struct {
	Control Control
	Options rollout.Options
	// Known returns the names of the nodes in Luna.
	Known    func(ctx context.Context) (map[string]bool, error)
	Redeploy func(ctx context.Context, names []string, o rollout.Options) (rollout.Report, error)
	Log      func(line string)

	restarted sync.Map // node.slurmd before the restart, by the name of the node
}

// Reboot redeploys the named nodes that wait for a reboot in Slurm. It releases all these nodes, also after the end of ctx.
func (r *Rebooter) Reboot(ctx context.Context, names []string) {
	lasting := context.WithoutCancel(ctx)
	nodes, err := r.Control.show(lasting, names...)
	if err != nil {
		r.log(names, "warning: not restarted: "+err.Error())
		return
	}
	h := newHold(r.Control, names, nodes)
	r.log(without(names, h.before), "warning: skipped, because Slurm does not wait for a reboot")
	if h.names == nil {
		return
	}
	for _, name := range h.names {
		r.restarted.Delete(name)
	}
	if err := h.begin(lasting); err != nil { // the guard protects the nodes without the flag
		r.log(h.names, "warning: "+err.Error())
	}
	o := r.Options
	o.Force = true // Slurm also waits for the reboot of a current node
	o.Guard = func(ctx context.Context, name string) error {
		n, err := h.guard(ctx, name)
		if err == nil {
			r.restarted.Store(name, n.slurmd)
		}
		return err
	}
	o.Accepted = func(ctx context.Context, name string) error { return r.accepted(ctx, h, name) }
	o.Done = func(result rollout.Result) {
		if result.State == rollout.Redeployed || result.State == rollout.Failed {
			h.release(lasting, r.log, []string{result.Node}, result)
		}
	}
	report, err := r.redeployKnown(ctx, h, o)
	if err != nil {
		r.log(h.names, "warning: the redeployment has ended early: "+err.Error())
	}
	h.release(lasting, r.log, h.names, report.Nodes...)
}

// Recover releases the nodes that an earlier process has left behind, as if that process had been stopped. It must precede Reboot.
func (r *Rebooter) Recover(ctx context.Context) {
	nodes, err := r.Control.show(ctx)
	if err != nil {
		r.Log("warning: cannot read the state in Slurm: " + err.Error())
		return
	}
	h := &hold{control: r.Control, mark: ownMarks()}
	var results []rollout.Result
	for name, n := range nodes {
		hasNewRequest := n.is("REBOOT_REQUESTED") || strings.Contains(n.reason, issued)
		if !h.has(n) || hasNewRequest {
			continue
		}
		h.names = append(h.names, name)
		if _, mark := n.reasons(); !strings.Contains(mark, pending) {
			results = append(results, rollout.Result{Node: name, State: rollout.Restarted})
		}
	}
	slices.Sort(h.names)
	h.release(context.WithoutCancel(ctx), r.log, h.names, results...)
}

// redeployKnown redeploys the nodes that Luna knows, and releases the others at once.
func (r *Rebooter) redeployKnown(ctx context.Context, h *hold, o rollout.Options) (rollout.Report, error) {
	known, err := r.Known(ctx)
	if err != nil {
		return rollout.Report{}, err
	}
	unknown := without(h.names, known)
	r.log(unknown, "warning: skipped, because Luna has no such node")
	h.release(context.WithoutCancel(ctx), r.log, unknown)
	names := slices.DeleteFunc(slices.Clone(h.names), func(name string) bool { return !known[name] })
	if len(names) == 0 {
		return rollout.Report{}, nil
	}
	return r.Redeploy(ctx, names, o)
}

// without returns the names that are no keys of the map.
func without[T any](names []string, keys map[string]T) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, isKey := keys[name]
		return isKey
	})
}

func (r *Rebooter) log(names []string, text string) {
	if len(names) > 0 {
		r.Log(strings.Join(names, ",") + ": " + text)
	}
}
