// Package why collects the facts about nodes from all parts of the agent and from all heads, and explains the problems with
// package diagnosis.
package why

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/console"
	"github.com/clustervision/luna/agent/doctor"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/agent/switches"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/diagnosis"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

const (
	// eventsAge limits the age of the events for Explain.
	eventsAge = 2 * time.Hour
	// maxAsked limits the number of BMCs and consoles for a request. Nodes with the same problem usually have the same cause.
	maxAsked = 64
	// The answers of BMCs and consoles are used again for selectedAge, and for clusterAge in requests without selected nodes: an open
	// web page sends such a request every few seconds, and a BMC has only a few sessions.
	selectedAge, clusterAge = 5 * time.Second, time.Minute
	// bmcTimeout is the timeout for the power state of a machine.
	bmcTimeout = 3 * time.Second
	// healthTimeout is the timeout for the health and its event.
	healthTimeout = 5 * time.Second
)

// Sources are the parts of the agent that observe nodes and heads.
type Sources struct {
	Mesh     *mesh.Mesh
	Reporter *status.Reporter
	Observer *observe.Observer
	Switches *switches.Switches
	Power    *power.Controller
	Console  *console.Console
	Doctor   *doctor.Doctor
}

// Explainer answers the requests of luna why.
type Explainer struct {
	sources Sources

	mu    sync.Mutex // held while BMCs and consoles are asked, so concurrent requests share the answers
	known map[string]machine

	ssh       sshChecks
	conflicts conflictChecks
}

// machine has the answers of the BMC and the console of a node.
type machine struct {
	at    time.Time
	power api.PowerResult // zero for a node without a BMC
	lines []string
}

// New returns an Explainer.
func New(s Sources) *Explainer {
	return &Explainer{sources: s, known: map[string]machine{}}
}

// Why explains the problems of the named nodes, or of the whole cluster if names is nil.
func (e *Explainer) Why(ctx context.Context, names []string) []api.Finding {
	f := diagnosis.Facts{Now: e.sources.Mesh.Clocks.Now(), Inventory: e.sources.Mesh.View(), Selected: names}
	cluster := e.sources.Reporter.Status
	var related []string // nil: all nodes
	if names != nil {
		related = diagnosis.Related(f.Inventory, names)
		cluster = e.sources.Reporter.Health // without the facts whose cost grows with the cluster
	}
	var conflicts []finding.Warning
	var parts sync.WaitGroup
	parts.Go(func() { f.Cluster, _ = cluster(ctx) }) // after an error, the findings have no heads
	parts.Go(func() {
		f.Machines = e.sources.Reporter.Machines(ctx)
		e.sources.Switches.Locate(ctx, f.Machines)
	})
	parts.Go(func() { f.Ports, _ = e.sources.Switches.MACs(ctx) }) // after an error, the findings have no switch ports
	parts.Go(func() { f.CardEvents = cardEvents(ctx, f.Inventory, names, e.sources.Observer.MachineEvents) })
	parts.Go(func() {
		f.States = e.sources.Reporter.States(ctx, related)
		parts.Go(func() { f.Events = e.events(ctx, f.States, names != nil, f.Now.Add(-eventsAge)) })
		known := diagnosis.Facts{Now: f.Now, Inventory: f.Inventory, Selected: names, States: f.States} // the other parts still write to f
		parts.Go(func() { f.RefusesSSH = e.ssh.findings(ctx, sshTargets(known, isNeighbour), names != nil) })
		parts.Go(func() { conflicts = e.conflicts.find(ctx, e.sources.Doctor, names, known.States) })
		asked, maxAge := names, selectedAge
		if names == nil {
			asked, maxAge = withCritical(f.Inventory, withProblem(f.States)), clusterAge
		}
		f.Power, f.Console = e.machines(ctx, asked[:min(len(asked), maxAsked)], maxAge)
	})
	parts.Wait()
	f.Cluster.Findings = slices.Concat(f.Cluster.Findings, conflicts)
	if !finding.WantsNotes(ctx) {
		return diagnosis.Explain(f)
	}
	return append(diagnosis.Explain(f), diagnosis.Notes(f)...)
}

// events returns the events of the nodes for which package diagnosis looks for a cause. A running node has no cause, and an installed
// node has a cause only in requests with selected nodes. The events of 10,000 nodes would have a size of 30 MB for each head.
func (e *Explainer) events(ctx context.Context, states []state.NodeState, selected bool, since time.Time) []api.Event {
	var nodes []string
	for _, s := range states {
		if s.State != state.Up && (selected || s.State != state.Booted) {
			nodes = append(nodes, s.Name)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	q := api.EventQuery{Since: since}
	if len(nodes) <= hostlist.MaxNames { // otherwise all nodes
		q.Node = hostlist.Compress(nodes)
	}
	return e.sources.Observer.MachineEvents(ctx, q)
}

// cardEvents returns the events of the first maxAsked selected nodes with several boot cards. Their last boot can have any age.
func cardEvents(ctx context.Context, inv *inventory.Inventory, selected []string, events func(context.Context, api.EventQuery) []api.Event) map[string][]api.Event {
	nodes := slices.DeleteFunc(slices.Clone(selected), func(name string) bool {
		n, exists := inv.Node(name)
		return !exists || n.OtherMACs == nil
	})
	if len(nodes) == 0 {
		return nil
	}
	q := api.EventQuery{Node: hostlist.Compress(nodes[:min(len(nodes), maxAsked)])}
	byNode := map[string][]api.Event{}
	for _, event := range events(ctx, q) {
		byNode[event.Node] = append(byNode[event.Node], event)
	}
	return byNode
}

// withProblem returns the nodes whose state is a problem.
func withProblem(states []state.NodeState) (nodes []string) {
	for _, s := range states {
		if !slices.Contains([]string{state.Up, state.Off, state.Booting, state.Service, state.Netboot, api.NodeMaintenance}, api.CountsAs(s)) {
			nodes = append(nodes, s.Name)
		}
	}
	return nodes
}

// withCritical adds the nodes whose stored health is critical, up to maxAsked nodes in total.
func withCritical(inv *inventory.Inventory, nodes []string) []string {
	for n := range inv.Nodes() {
		if len(nodes) < maxAsked && !n.InMaintenance() && diagnosis.WasCritical(inv, n) && !slices.Contains(nodes, n.Name) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// machines returns the power state and the last console lines of nodes. Answers that are younger than maxAge are used again.
func (e *Explainer) machines(ctx context.Context, nodes []string, maxAge time.Duration) (map[string]api.PowerResult, map[string][]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(e.known, func(_ string, m machine) bool { return now.Sub(m.at) > clusterAge })
	missing := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return now.Sub(e.known[n].at) <= maxAge })
	var consoles map[string][]string
	var parts sync.WaitGroup
	parts.Go(func() { consoles = e.consoles(ctx, missing) })
	power := e.power(ctx, missing)
	parts.Wait()
	for _, n := range missing {
		e.known[n] = machine{now, power[n], consoles[n]}
	}
	allPower, allLines := map[string]api.PowerResult{}, map[string][]string{}
	for _, n := range nodes {
		if allLines[n] = e.known[n].lines; e.known[n].power.Node != "" {
			allPower[n] = e.known[n].power
		}
	}
	return allPower, allLines
}

// consoles returns the last lines of the consoles that the heads record.
func (e *Explainer) consoles(ctx context.Context, nodes []string) map[string][]string {
	var (
		mu    sync.Mutex
		parts sync.WaitGroup
		all   = map[string][]string{}
	)
	for _, name := range nodes {
		parts.Go(func() {
			lines := e.sources.Console.Lines(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			all[name] = lines
		})
	}
	parts.Wait()
	return all
}

// power asks the BMCs of the nodes for the power state, and the working BMCs for the health.
func (e *Explainer) power(ctx context.Context, nodes []string) map[string]api.PowerResult {
	results := e.ask(ctx, nodes, api.PowerRequest{Do: "status", Timeout: bmcTimeout, Parallel: maxAsked})
	working := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return results[n].Power == "" })
	for n, health := range e.ask(ctx, working, api.PowerRequest{Do: "health", Timeout: healthTimeout, Parallel: maxAsked, Background: true}) {
		r := results[n]
		r.Reading = health.Reading
		results[n] = r
	}
	return results
}

// ask sends a request to the BMCs of the nodes.
func (e *Explainer) ask(ctx context.Context, nodes []string, r api.PowerRequest) map[string]api.PowerResult {
	results := map[string]api.PowerResult{}
	if len(nodes) == 0 {
		return results
	}
	// An error concerns the whole request. The findings then have no power states.
	_ = e.sources.Power.Power(ctx, hostlist.Compress(nodes), r, true, func(event api.JobEvent) {
		if event.Power != nil && event.Power.Head != "" { // without a head, the node has no BMC
			results[event.Power.Node] = *event.Power
		}
	})
	return results
}
