package power

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

// This file keeps the facts of BMCs new enough for luna node show, which must not wait for a slow or silent BMC.

const (
	// fewNodes is the largest selection for which a user waits, at most for factsWait.
	fewNodes  = 8
	factsWait = 800 * time.Millisecond
	// A BMC is asked again after one of these times: for a few nodes, after a failure, and for many nodes.
	askAgain, askAgainAfterFailure, askManyAgain = time.Second, time.Minute, 10 * time.Minute
	// factsParallel limits the connections of a request in the background.
	factsParallel = 16
	// factsAge is the age at which the inventory gets unchanged facts again, for their time.
	factsAge = 10 * time.Minute
)

// inquiries has the last request in the background for each node.
type inquiries struct {
	queue chan *inquiry

	mu   sync.Mutex
	last map[inventory.ID]*inquiry
}

// inquiry is a request for the facts of nodes.
type inquiry struct {
	nodes []*inventory.Node
	start time.Time
	wait  time.Duration // of users, from the start
	done  chan struct{}
	facts map[string]*inventory.BMCFacts // by node; guarded by inquiries.mu
}

// Run asks BMCs for their facts until ctx ends.
func (p *Controller) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case q := <-p.inquiries.queue:
			running.Go(func() { p.inquire(ctx, q) })
		}
	}
}

func (p *Controller) inquire(ctx context.Context, q *inquiry) {
	defer close(q.done)
	inv := p.mesh.View()
	var names []string
	for _, n := range q.nodes {
		if t := targetOf(inv, n, inventory.BMC); t.refusal == nil && p.exists(inv, t) {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	r := api.PowerRequest{Do: string(bmc.Inspect), Parallel: factsParallel, Background: true}
	// After an error, users see the earlier facts with their time. luna node bmc shows the error.
	_ = p.Power(ctx, hostlist.Compress(names), r, true, func(e api.JobEvent) {
		if e.Power != nil && e.Power.BMC != nil {
			p.inquiries.mu.Lock()
			defer p.inquiries.mu.Unlock()
			q.facts[e.Power.Node] = e.Power.BMC.Facts
		}
	})
}

// exists reports whether the BMC is known to exist, or is in a network of a head. Other addresses get no packets without a command.
func (p *Controller) exists(inv *inventory.Inventory, t target) bool {
	if _, known := inv.RecordedLogin(t.node); known || p.services.state(inv.BMCOwner(t.node).ID).Certificate != "" {
		return true
	}
	return hasHead(inv, t.network)
}

// BMCFacts returns the newest facts of the BMCs of nodes, and asks the BMCs for new facts in the background.
func (p *Controller) BMCFacts(ctx context.Context, nodes []*inventory.Node) map[string]inventory.BMCFacts {
	p.inquiries.start(nodes)
	all := map[string]inventory.BMCFacts{}
	for _, n := range nodes {
		nodeState := p.services.state(n.ID)
		newest := nodeState.Merge(inventory.RedfishState{Facts: p.inquiries.result(ctx, n, len(nodes) <= fewNodes)}).Facts
		if f := state.BMCFacts(p.mesh.View(), n, newest); f != nil {
			all[n.Name] = *f
		}
	}
	return all
}

// start starts an inquiry for the nodes whose last inquiry is old enough.
func (all *inquiries) start(nodes []*inventory.Node) {
	all.mu.Lock()
	defer all.mu.Unlock()
	q := &inquiry{start: time.Now(), done: make(chan struct{}), facts: map[string]*inventory.BMCFacts{}}
	for _, n := range nodes {
		last, asked := all.last[n.ID]
		failed, pause := asked && last.facts[n.Name] == nil, askAgain
		if len(nodes) > fewNodes {
			pause = askManyAgain
		} else if failed {
			pause = askAgainAfterFailure
		}
		if asked && (q.start.Sub(last.start) < pause || failed && !isClosed(last.done)) {
			continue
		}
		if q.nodes = append(q.nodes, n); !failed {
			q.wait = factsWait
		}
	}
	if len(q.nodes) == 0 {
		return
	}
	select {
	case all.queue <- q:
		for _, n := range q.nodes {
			all.last[n.ID] = q
		}
	default: // the next request starts the inquiry
	}
}

// result returns the facts from the last inquiry for a node, or nil.
func (all *inquiries) result(ctx context.Context, n *inventory.Node, wait bool) *inventory.BMCFacts {
	all.mu.Lock()
	q := all.last[n.ID]
	all.mu.Unlock()
	if q == nil {
		return nil
	}
	if wait {
		select {
		case <-q.done:
		case <-ctx.Done():
		case <-time.After(q.wait - time.Since(q.start)):
		}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	return q.facts[n.Name]
}

// forget lets the next request ask the BMC at once, because the BMC works again.
func (all *inquiries) forget(node inventory.ID) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.last, node)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// remember updates the state of a Redfish service after an operation, and returns the report for the user. The report is nil if the
// operation has not reached a Redfish service.
func (p *Controller) remember(g *guard, o bmc.Outcome) *api.BMCReport {
	report := &api.BMCReport{Certificate: g.presented}
	if f := o.Facts; f != nil {
		report.Facts = &inventory.BMCFacts{
			Manufacturer: f.Manufacturer, Model: f.Model, Serial: f.Serial, SKU: f.SKU, BIOS: f.BIOS, Firmware: f.Firmware, Health: f.Health, Time: p.mesh.Clocks.Now().UTC(),
		}
		for _, port := range f.Ports {
			report.Ports = append(report.Ports, api.BMCPort{ID: port.ID, MAC: inventory.MAC(port.MAC), Up: port.Up})
		}
	}
	nodeState := p.services.update(g.node.ID, func(s *inventory.RedfishState) {
		if o.Err == nil || o.Redfish {
			s.Only = o.Redfish
		}
		if o.Err == nil && o.Redfish { // the next operation starts with the accepted login
			s.Refused = slices.DeleteFunc(s.Refused, g.isOutdated)
		}
		if g.retry {
			s.SSH.Refused = inventory.RefusedLogin{}
		}
	})
	p.services.update(g.machine.ID, func(s *inventory.RedfishState) {
		shown := state.BMCFacts(p.mesh.View(), g.machine, s.Facts) // after a new card, the same facts need a new time
		if report.Facts != nil && isNews(shown, *report.Facts) {
			s.Facts = report.Facts
		}
	})
	if g.presented == "" {
		return nil
	}
	if o.Err == nil && !g.background {
		p.inquiries.forget(g.machine.ID)
	}
	report.Pinned, report.IPMI = nodeState.Certificate, o.Err == nil && !o.Redfish
	report.HostKey = cmp.Or(nodeState.SSH.Presented, nodeState.SSH.Pinned)
	report.PinnedHostKey = nodeState.SSH.Pinned
	return report
}

// isNews reports whether the inventory needs the facts. Unchanged facts would fill the Raft log.
func isNews(stored *inventory.BMCFacts, f inventory.BMCFacts) bool {
	if stored == nil || f.Time.Sub(stored.Time) > factsAge {
		return true
	}
	f.Time = stored.Time
	return f != *stored
}
