// Package rollout brings running nodes to their wanted version: a canary for each version first, then batches.
//
// A rollout has no stored state. Before each batch it reads the nodes from a head, so a repeated rollout continues where an
// interrupted one has ended, and a version that appears during a rollout gets its own canary.
package rollout

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// The defaults of Options.
const (
	DefaultBatch   = 32
	DefaultTimeout = 15 * time.Minute
)

// Options control a rollout.
type Options struct {
	Canaries    int           // for each version
	Batch       int           // 0: all nodes at once
	MaxFailures int           // failed nodes after which the rollout continues. A failed canary always stops it
	Timeout     time.Duration // for each boot of a node; 0: no timeout
	Kexec       bool
	Force       bool   // also restart nodes that are current, are off, have never booted, or boot from their disk
	Check       string // command that must succeed on a current node, and on a node before the node has returned
	DryRun      bool
	// Guard can forbid a restart. The rollout calls Guard directly before each restart, for several nodes at the same time. With a
	// Guard, a node gets no second boot after the end of its installation.
	Guard func(ctx context.Context, node string) error
	// Done receives the result of each restarted node, before the end of its batch. Calls are concurrent.
	Done func(Result)
}

// Cluster is the heads and the nodes. [Remote] is the implementation outside of tests.
type Cluster interface {
	Deployments(ctx context.Context, nodes string, kexec bool) ([]api.Deployment, error)
	// States fails if the answer may be stale.
	States(ctx context.Context, nodes string) ([]api.NodeState, error)
	// Power executes an operation of lpower, and returns the power state.
	Power(ctx context.Context, node, do string) (string, error)
	Kexec(ctx context.Context, d api.Deployment) error
	Reboot(ctx context.Context, d api.Deployment) error
	// Answers reports whether the SSH server of the node answers.
	Answers(ctx context.Context, d api.Deployment) bool
	Check(ctx context.Context, d api.Deployment, command string) error
}

// The states of a Result.
const (
	Current    = "current"    // the node runs its wanted version
	Redeployed = "redeployed" // the node has returned
	Skipped    = "skipped"    // the node does not run, or takes no installation
	Planned    = "planned"    // a dry run would restart the node
	Missed     = "missed"     // the node could not be restarted
	Failed     = "failed"     // the node has not returned, or is current and has failed its test
	Restarted  = "restarted"  // the rollout ended before the node could return
	Pending    = "pending"    // the rollout ended before the turn of the node
)

// The methods of a Result.
const (
	ByKexec  = "kexec"
	ByBMC    = "bmc"
	ByReboot = "reboot"
)

// Result is the result for a node.
type Result struct {
	Node    string   `json:"node"`
	State   string   `json:"state"`
	From    string   `json:"from,omitempty"` // image version before the rollout
	To      string   `json:"to,omitempty"`
	Batch   int      `json:"batch,omitempty"` // counts from 1
	Canary  bool     `json:"canary,omitempty"`
	Method  string   `json:"method,omitempty"` // of the last restart
	Seconds float64  `json:"seconds,omitempty"`
	Reason  string   `json:"reason,omitempty"`
	Notes   []string `json:"notes,omitempty"` // why a method was given up, and what a planned restart erases

	isUntried bool // the node has failed before it has loaded its version
}

// Report is the result of a rollout.
type Report struct {
	Nodes    []Result `json:"nodes"`              // in the order of the selection
	Stopped  string   `json:"stopped,omitempty"`  // why the rollout ended early
	Rollback []string `json:"rollback,omitempty"` // commands that take back the versions of the failed nodes
}

// In returns the names of the nodes with one of the states.
func (r Report) In(states ...string) (names []string) {
	for _, n := range r.Nodes {
		if slices.Contains(states, n.State) {
			names = append(names, n.Node)
		}
	}
	return names
}

// rollout is the state of Run.
type rollout struct {
	Options
	cluster  Cluster
	progress func(string)
	nodes    []*node
	byName   map[string]*node
	proven   map[string]bool // versions whose canaries have returned
}

// node is a selected node.
type node struct {
	Result
	api api.Deployment // as before its batch
	// isTested is set for a current node whose turn is a test without a restart.
	isTested bool
}

// Run redeploys the selected nodes, and calls progress with lines for people, one call at a time. After an error, the report has the
// results so far. The nodes that have restarted then continue their boots.
func Run(ctx context.Context, c Cluster, selection string, o Options, progress func(string)) (Report, error) {
	r := &rollout{Options: o, cluster: c, progress: progress, byName: map[string]*node{}, proven: map[string]bool{}}
	all, err := c.Deployments(ctx, selection, o.Kexec)
	for _, d := range all {
		n := &node{Result: Result{Node: d.State.Name, State: Pending, From: d.State.Version}}
		r.nodes, r.byName[n.Node] = append(r.nodes, n), n
	}
	stopped := ""
	for number := 1; err == nil && stopped == ""; {
		open, current := r.classify(all)
		batch := r.toTest(ctx, open, current)
		if batch == nil {
			batch = r.next(open, number)
			number++
		}
		if len(batch) == 0 {
			break
		}
		if !o.DryRun {
			err = r.run(ctx, batch)
		}
		if stopped = r.review(batch); err == nil && stopped == "" && !o.DryRun && len(r.in(Pending)) > 0 {
			all, err = patiently(ctx, progress, func() ([]api.Deployment, error) { return c.Deployments(ctx, hostlist(r.in(Pending)), o.Kexec) })
		}
	}
	report := Report{Nodes: make([]Result, len(r.nodes)), Stopped: stopped}
	for i, n := range r.nodes {
		report.Nodes[i] = n.Result
	}
	if stopped != "" {
		report.Rollback = r.rollback()
	} else if ctx.Err() != nil && err != nil {
		report.Stopped = "interrupted"
	} else if err != nil {
		report.Stopped = err.Error()
	}
	return report, err
}

// in returns the nodes with a state.
func (r *rollout) in(state string) []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.State != state })
}

func hostlist(nodes []*node) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Node
	}
	return inventory.CompressHostlist(names)
}

// classify decides about the pending nodes. The results are the nodes that need a turn, in their order, and the current nodes
// that are up.
func (r *rollout) classify(all []api.Deployment) (open, current []*node) {
	for _, d := range all {
		if n := r.byName[d.State.Name]; n.State == Pending {
			n.api, n.To, n.isTested = d, d.Wanted, false
			if n.State, n.Reason = r.decide(d); n.State == Pending {
				open = append(open, n)
			} else if n.State == Current && d.State.State == api.NodeUp {
				current = append(current, n)
			}
		}
	}
	slices.SortStableFunc(open, func(a, b *node) int { return cmp.Compare(rank(a.api), rank(b.api)) })
	return open, current
}

// toTest returns the current nodes that need a test before further nodes restart. Such a node may be the failed canary of an
// earlier rollout, which answers pings.
func (r *rollout) toTest(ctx context.Context, open, current []*node) []*node {
	if r.DryRun {
		return nil
	}
	if r.Check == "" {
		current = r.withoutSSH(ctx, open, current)
	}
	for _, n := range current {
		n.State, n.isTested = Pending, true
	}
	return current
}

// sshSamples is the number of current nodes that show whether a version has an SSH server.
const sshSamples = 3

// withoutSSH returns samples of the current nodes for each version that seems to have lost the SSH server. The old systems of
// these nodes are gone, so the next node for the version stands for them.
func (r *rollout) withoutSSH(ctx context.Context, open, current []*node) (all []*node) {
	answers := func(n *node) bool { return r.cluster.Answers(ctx, n.api) }
	isKnown := maps.Clone(r.proven)
	for _, next := range open {
		if isKnown[next.To] || next.api.State.Version == next.To {
			continue
		}
		isKnown[next.To] = true
		samples := slices.DeleteFunc(slices.Clone(current), func(n *node) bool { return n.To != next.To })
		if samples = samples[:min(len(samples), sshSamples)]; len(samples) > 0 && answers(next) && !slices.ContainsFunc(samples, answers) {
			all = append(all, samples...)
		}
	}
	return all
}

// next returns the next batch of the open nodes.
func (r *rollout) next(open []*node, number int) []*node {
	var batch []*node
	canaries := map[string]int{}
	for _, n := range open {
		if !r.proven[n.To] && !n.api.LocalBoot && canaries[n.To] < r.Canaries {
			canaries[n.To]++
			batch = append(batch, n)
		}
	}
	if batch == nil {
		batch = open[:min(len(open), cmp.Or(r.Batch, len(open)))]
	}
	for _, n := range batch {
		if n.Batch, n.Canary = number, len(canaries) > 0; r.DryRun {
			n.State = Planned
			n.Method, n.Reason = r.plan(n.api)
			if n.api.Reinstall && !n.api.LocalBoot {
				n.Notes = append(n.Notes, "the restart erases data on the disks, as luna node reinstall has ordered: see luna status")
			}
		}
	}
	return batch
}

// decide returns Pending for a node that needs a restart or a wait.
func (r *rollout) decide(d api.Deployment) (state, reason string) {
	s := d.State
	isWanted := s.Version == d.Wanted && d.Wanted != ""
	switch {
	case d.Service && !d.LocalBoot:
		return Skipped, "the node is in service mode"
	case d.Refusal != "" && !d.LocalBoot:
		return Missed, d.Refusal
	case r.Force:
		return Pending, ""
	case s.State == api.NodeOff:
		return Skipped, "the node is off"
	case s.State == api.NodeNew:
		return Skipped, "the node has never booted"
	case d.Reinstall && !d.LocalBoot:
		return Pending, ""
	case isWanted && (s.State == api.NodeUp || d.LocalBoot):
		return Current, ""
	case d.Installed:
		return Skipped, "the node boots from its disk: an installation needs luna node reinstall"
	case d.LocalBoot:
		return Skipped, "the node boots from its disk: an installation needs localboot=false"
	case isWanted && s.State == api.NodeDown:
		return Skipped, "the node has its wanted version, but is down"
	}
	return Pending, ""
}

// rank sorts the nodes for their turns. A node that has begun its wanted version is the best canary: otherwise each repetition of a
// stopped rollout would break a further node. Nodes with other problems are the worst canaries.
func rank(d api.Deployment) int {
	s := d.State
	hasBegun := s.Version == d.Wanted || s.Version == "" && s.Stage == inventory.StageRequest // the boot script records no version
	switch {
	case s.State == api.NodeBooting, hasBegun && s.State != api.NodeUp && s.State != api.NodeDown && s.State != api.NodeOff:
		return 0
	case s.State == api.NodeUp && hasBegun: // with Force
		return 1
	case s.State == api.NodeUp || s.State == api.NodeBooted:
		return 2
	}
	return 3
}

// maxMissed is the number of missed canaries that stop a rollout. These nodes probably have a common problem, such as a wrong SSH key.
const maxMissed = 10

// review returns the reason to stop after a batch, or "".
func (r *rollout) review(batch []*node) string {
	failed := r.in(Failed)
	if tested := slices.DeleteFunc(slices.Clone(failed), func(n *node) bool { return !n.isTested }); len(tested) > 0 {
		return "the current node " + hostlist(tested) + " has failed"
	}
	if canaries := slices.DeleteFunc(slices.Clone(failed), func(n *node) bool { return !n.Canary }); len(canaries) > 0 {
		return "the canary " + hostlist(canaries) + " has failed"
	}
	if len(failed) > r.MaxFailures {
		return fmt.Sprintf("%s failed, and the limit of failures is %d", hostlist(failed), r.MaxFailures)
	}
	for _, n := range batch {
		if n.Canary && (n.State == Redeployed || n.State == Current || n.State == Planned) {
			r.proven[n.To] = true
		}
	}
	if missed := slices.DeleteFunc(r.in(Missed), func(n *node) bool { return !n.Canary || r.proven[n.To] }); len(missed) >= maxMissed {
		return "the canaries " + hostlist(missed) + " could not be restarted"
	}
	return ""
}

// rollback returns the commands that take back the versions of the failed nodes, and redeploy the nodes that have got these versions.
func (r *rollout) rollback() (commands []string) {
	bad := map[string]bool{}
	for _, n := range r.in(Failed) {
		// The version of such a node was not to change. Without Force, other nodes with From == To have never ended their boot.
		if n.isUntried || n.From == n.To && (r.Force || n.isTested) {
			continue
		}
		// One rollback serves a whole osimage, but each pin needs its own command.
		isDone := bad[n.To] && slices.ContainsFunc(commands, isImageRollback) && isImageRollback(n.api.Rollback)
		if c := n.api.Rollback; c != "" && !n.api.LocalBoot && !isDone && !slices.Contains(commands, c) {
			commands, bad[n.To] = append(commands, c), true
		}
	}
	if commands == nil {
		return nil
	}
	touched := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool {
		return !bad[n.To] || n.State != Failed && n.State != Redeployed && n.State != Current
	})
	again := "luna node redeploy " + hostlist(touched)
	if r.Kexec {
		again += " --kexec"
	}
	return append(commands, again)
}

func isImageRollback(command string) bool { return strings.HasPrefix(command, "luna osimage ") }
