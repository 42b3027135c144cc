// Package rollout brings running nodes to their target version: a canary for each version first, then batches.
//
// The heads decide which nodes may restart, and keep the results: see package canary. Before each batch, the rollout reads the
// nodes again. So a repeated rollout continues an interrupted one, and a change of settings during a rollout gets its own canary. A
// build does not change a rollout: see versions.go.
package rollout

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// The defaults of Options.
const (
	DefaultBatch   = 32
	DefaultTimeout = 15 * time.Minute
	// DefaultShutdownTimeout is enough for three services or mounts that hang: systemd waits 90 seconds for each.
	DefaultShutdownTimeout = 5 * time.Minute
)

// Options control a rollout.
type Options struct {
	Canaries        int           // for each version
	Batch           int           // 0: all nodes at once
	Grows           bool          // Batch is only the size of the first batch: see grow
	MaxFailures     int           // failed nodes after which the rollout continues. A failed change always stops it
	Timeout         time.Duration // for each boot of a node; 0: no timeout
	Kexec           bool
	Force           bool   // also restart nodes that are current, are off, have never booted, or boot from their disk
	Settings        bool   // also restart nodes whose settings differ in more than files and accounts, or are unknown
	Check           string // command that must succeed on a current node, and on a node before the node has returned
	Overrule        bool   // forget the failures of the nodes and of their target systems first
	Promoted        bool   // try no draft
	Version         string // the draft to try, or the beginning of its ID
	DryRun          bool
	KillJobs        bool          // restart nodes without looking for jobs
	ShutdownTimeout time.Duration // before the reset of a system that has not shut down
	// Guard can forbid a restart. The rollout calls Guard directly before each restart, for several nodes at the same time. A Guard
	// replaces the search for jobs, and a node then gets no second boot after the end of its installation.
	Guard func(ctx context.Context, node string) error
	// Accepted asks the workload manager about a node that has passed all other tests. The rollout repeats the question until the
	// timeout, unless the error is a [Rejection]. Calls are concurrent, and can name any node.
	Accepted func(ctx context.Context, node string) error
	// Done receives the result of each restarted node, before the end of its batch. Calls are concurrent.
	Done func(Result)
}

// Rejection is an error of Options.Accepted that no wait can correct.
type Rejection string

func (r Rejection) Error() string { return string(r) }

// Cluster is the heads and the nodes. [Remote] is the implementation outside of tests.
type Cluster interface {
	Deployments(ctx context.Context, nodes string, kexec bool, drafts canary.Drafts) ([]api.Deployment, error)
	// States fails if the answer may be stale.
	States(ctx context.Context, nodes string) ([]state.NodeState, error)
	// Turns records results, and asks which nodes may restart.
	Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error)
	// Busy returns the nodes on which a rollout works.
	Busy(ctx context.Context, nodes string) ([]string, error)
	// Show tells the status how far a rollout has come.
	Show(ctx context.Context, rollout string, p api.RolloutProgress)
	// Power executes an operation of lpower, and returns the power state.
	Power(ctx context.Context, node, do string) (string, error)
	// Shutdown presses the power button, and waits up to limit until the machine is off. Without an error, the state is "on" if the
	// head has switched the machine on again.
	Shutdown(ctx context.Context, node string, limit time.Duration) (state string, _ error)
	// Idle logs in, and returns a [filesync.BusyError] if the node may run jobs.
	Idle(ctx context.Context, d api.Deployment) error
	// Kexec and Reboot begin a shutdown. With onlyIdle, they make the test of Idle in the same login, directly before the shutdown.
	Kexec(ctx context.Context, d api.Deployment, onlyIdle bool) error
	Reboot(ctx context.Context, d api.Deployment, onlyIdle bool) error
	// Reach connects to the SSH server of the node.
	Reach(ctx context.Context, d api.Deployment) filesync.Reach
	// LogIn logs in as root, and compares the interfaces of the node with the configured ones.
	LogIn(ctx context.Context, d api.Deployment) (filesync.Survey, error)
	// Keys returns a digest of the public SSH keys for LogIn, or "".
	Keys() string
	Check(ctx context.Context, d api.Deployment, command string) error
}

// rollout is the state of Run.
type rollout struct {
	Options
	id        string
	cluster   Cluster
	progress  func(string)
	shown     api.RolloutProgress
	shownAt   time.Time
	nodes     []*node
	byName    map[string]*node
	namesOne  bool // a person has named a single node, which may then be in maintenance
	batches   int
	isPatient bool    // the rollout has waited for a head
	missed    []*node // canaries in a row that could not be restarted
	waitsFor  string  // nodes of other rollouts, as last announced

	drafts        canary.Drafts           // chosen, and not promoted yet
	versions      map[string]groupVersion // by the name of the group
	promotions    []Promotion
	promotedFiles []string
}

// node is a selected node.
type node struct {
	Result
	api    api.Deployment // as before its batch
	access access
	action action
	turn   canary.Turn

	mustRestart bool // although the node is current or booting
	isRetried   bool // the node is a canary that has had its second turn

	isUnwell     bool // a current node looks broken, and no change is known to be the cause
	wasOverruled bool // --overrule has deleted a failure of the node

	// After a failure:
	afterwards  canary.Standing
	rollback    string
	isInstalled bool // on its disk, so that a restart installs nothing
}

// Run redeploys the selected nodes, and calls progress with lines for people, one call at a time. After an error, the report has the
// results so far. The nodes that have restarted then continue their boots.
func Run(ctx context.Context, c Cluster, selection string, o Options, progress func(string)) (Report, error) {
	r := &rollout{Options: o, id: rand.Text(), cluster: c, progress: progress, byName: map[string]*node{}}
	r.namesOne = maintenance.NamesOne(selection) && o.Guard == nil
	defer r.showEnd(ctx)
	stopped := ""
	err := r.begin(ctx, selection)
	for err == nil && stopped == "" && len(r.in(Pending)) > 0 {
		stopped, err = r.step(ctx)
	}
	if err == nil {
		if changed := r.conclude(ctx); changed != "" && changed != stopped {
			stopped = strings.TrimPrefix(stopped+"; "+changed, "; ")
		}
	}
	report := Report{Nodes: make([]Result, len(r.nodes)), Stopped: stopped, Promoted: r.promotions, PromotedFiles: r.promotedFiles}
	switch {
	case stopped != "":
		report.Rollback = r.advise(ctx)
	case ctx.Err() != nil && err != nil:
		report.Stopped = "interrupted"
	case err != nil:
		report.Stopped = err.Error()
	default:
		r.advise(ctx) // for the nodes within --max-failures
	}
	for i, n := range r.nodes {
		n.qualify()
		report.Nodes[i] = n.Result
	}
	return report, err
}

// begin selects the nodes.
func (r *rollout) begin(ctx context.Context, selection string) error {
	all, err := r.cluster.Deployments(ctx, selection, r.Kexec, r.drafts)
	if err != nil || len(all) == 0 {
		return err
	}
	if err := checkStandings(all); err != nil {
		return err
	}
	if r.cluster.Keys() == "" && slices.ContainsFunc(all, r.needsGroupCheck) {
		return inventory.Errorf(inventory.KindRefused, "node", "", "the check of a group needs a login on its nodes, but you have no SSH key: name one with -i")
	}
	if err := r.choose(selection, all); err != nil {
		return err
	}
	for _, d := range all {
		n := &node{Node: d.State.Name, State: Pending, From: d.State.Version}
		n.wasOverruled = r.Overrule && d.Standing.Failure != ""
		r.nodes = append(r.nodes, n)
		r.byName[n.Node] = n
	}
	r.warn(all)
	if r.Overrule && !r.DryRun {
		_, err = r.ask(ctx, canary.TurnRequest{Overrule: names(r.nodes)})
	}
	return err
}

// warn prints what the next boots of the nodes erase, and what the heads know about their failed versions and settings.
func (r *rollout) warn(all []api.Deployment) {
	byData := map[string][]string{}
	var failed []string
	for _, d := range all {
		byData[d.Erases] = append(byData[d.Erases], d.State.Name)
		if !r.Overrule {
			failed = lists.AppendNew(failed, d.Standing.Warnings...)
		}
	}
	delete(byData, "")
	for _, data := range slices.Sorted(maps.Keys(byData)) {
		r.progress("warning: the next boot of " + hostlist.Compress(byData[data]) + " erases " + data)
	}
	for _, text := range failed {
		r.progress("warning: " + text)
	}
}

// step runs the next batch, or waits for another rollout. It returns the reason to stop, or "".
func (r *rollout) step(ctx context.Context) (stopped string, _ error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	all, err := r.read(ctx, hostlistOf(r.in(Pending)))
	if err != nil {
		return "", err
	}
	if changed := r.follow(all); changed != "" {
		return changed, nil
	}
	open, batch := r.classify(ctx, all)
	if r.DryRun {
		return r.plan(ctx, open)
	}
	r.showProgress(ctx)
	if batch == nil && open != nil {
		answer, err := r.ask(ctx, canary.TurnRequest{Wishes: r.wishes(ctx, open)})
		if err != nil {
			return "", err
		}
		if len(answer.Turns) == 0 {
			return r.overcome(ctx, answer.Obstacles)
		}
		r.batches++
		batch = r.assign(answer.Turns)
	}
	if batch != nil {
		err = r.run(ctx, batch)
		r.handOver(ctx, batch, open)
		if !slices.ContainsFunc(batch, func(n *node) bool { return n.State == Failed }) {
			r.Batch = r.grow(r.Batch, len(lists.Filter(batch, func(n *node) bool { return n.State == Redeployed && !n.Canary })))
		}
	}
	r.readFailures(ctx, lists.Filter(batch, func(n *node) bool { return n.State == Failed && n.action != test }))
	return r.review(batch), err
}

// grow returns the size of the batch after one without a failure. A full batch doubles it. Busy and skipped nodes add nothing, so a
// batch never risks many more nodes than have returned.
func (o Options) grow(size, returned int) int {
	if !o.Grows {
		return size
	}
	return size + min(returned, size)
}

// showProgress updates what luna status says about the rollout, at intervals.
func (r *rollout) showProgress(ctx context.Context) {
	if time.Since(r.shownAt) < canary.RenewInterval {
		return
	}
	r.shownAt = time.Now()
	versions := lists.Map(lists.Filter(r.nodes, func(n *node) bool { return n.To != "" && n.State != Skipped }), func(n *node) string { return n.To })
	r.shown = api.RolloutProgress{
		Nodes: names(r.nodes), Versions: slices.Compact(slices.Sorted(slices.Values(versions))), Since: cmp.Or(r.shown.Since, r.shownAt),
		Done: len(r.nodes) - len(r.in(Pending)), Failed: len(r.in(Failed)),
	}
	r.cluster.Show(ctx, r.id, r.shown)
}

func (r *rollout) showEnd(ctx context.Context) {
	if r.shown.Done = len(r.shown.Nodes); r.shown.Done > 0 {
		r.cluster.Show(ctx, r.id, r.shown)
	}
}

// read describes nodes, and waits for a head if necessary.
func (r *rollout) read(ctx context.Context, nodes string) ([]api.Deployment, error) {
	all, err := patiently(ctx, r.noHead, func() ([]api.Deployment, error) { return r.cluster.Deployments(ctx, nodes, r.Kexec, r.drafts) })
	if err != nil {
		return nil, err
	}
	return all, checkStandings(all)
}

// checkStandings refuses a cluster in which a head of an earlier release holds back the format.
func checkStandings(all []api.Deployment) error {
	for _, d := range all {
		if d.Standing == nil || d.Standing.Format < inventory.FormatGroupVersions {
			return inventory.Errorf(inventory.KindRefused, "node", "", "redeployments wait until all heads run this release: finish the upgrade. luna status shows the releases")
		}
	}
	return nil
}

// noHead announces the wait for a head.
func (r *rollout) noHead(line string) {
	r.isPatient = true
	r.progress(line)
}

// in returns the nodes with a state.
func (r *rollout) in(state string) []*node {
	return lists.Filter(r.nodes, func(n *node) bool { return n.State == state })
}

func names(nodes []*node) []string {
	return lists.Map(nodes, func(n *node) string { return n.Node })
}

func hostlistOf(nodes []*node) string { return hostlist.Compress(names(nodes)) }

// maxMissed is the number of missed canaries that stop a rollout. These nodes probably have a common problem, such as a wrong SSH key.
const maxMissed = 10

// review returns the reason to stop after a batch, or "".
func (r *rollout) review(batch []*node) string {
	if tested := r.failedTests(); tested != nil {
		return haveFailed(tested, "the current node", "the current nodes")
	}
	failed := lists.Filter(r.in(Failed), func(n *node) bool { return n.action != test })
	if canaries := lists.Filter(failed, func(n *node) bool { return n.Canary && !n.afterwards.Excused }); canaries != nil {
		return haveFailed(canaries, "the canary", "the canaries")
	}
	if len(failed) > r.MaxFailures {
		return fmt.Sprintf("%s failed, and the limit of failures is %d", hostlistOf(failed), r.MaxFailures)
	}
	if slices.ContainsFunc(failed, func(n *node) bool { return n.afterwards.Damaged }) {
		return hostlistOf(failed) + " failed, so the change itself counts as failed"
	}
	r.missed = append(r.missed, lists.Filter(batch, func(n *node) bool { return n.Canary && n.State == Missed })...)
	if lists.Filter(batch, func(n *node) bool { return n.State == Redeployed }) != nil {
		r.missed = nil
	}
	if len(r.missed) >= maxMissed {
		return "the canaries " + hostlistOf(r.missed) + " could not be restarted"
	}
	return ""
}

// failedTests returns the current nodes that have failed their test, if the rollout ends with that. The other nodes go on, unless the
// change or the test itself may be at fault.
func (r *rollout) failedTests() []*node {
	failed := lists.Filter(r.in(Failed), func(n *node) bool { return n.action == test })
	hasAnyPassed := r.in(Current) != nil || r.in(Redeployed) != nil
	isDoubt := func(n *node) bool { return n.api.Standing.Damaged || (!n.isUnwell && !hasAnyPassed) }
	if r.in(Pending) != nil && !slices.ContainsFunc(failed, isDoubt) {
		return nil
	}
	return failed
}

func haveFailed(nodes []*node, one, many string) string {
	return plural.Form(len(nodes), one, many) + " " + hostlistOf(nodes) + plural.Form(len(nodes), " has failed", " have failed")
}
