package power

import (
	"cmp"
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// setupTimeout is the default time for one BMC. A setup reads up to 16 accounts several times, and a BMC can need a
// second for each request.
const setupTimeout = 5 * time.Minute

// setUp runs one setup for each BMC. All nodes of a shared BMC get the same result.
func (p *Controller) setUp(ctx context.Context, targets []target, r api.PowerRequest, progress func(api.JobEvent)) {
	inv := p.mesh.View()
	byOwner := map[inventory.ID][]target{}
	for _, t := range targets {
		owner := inv.BMCOwner(t.node).ID
		byOwner[owner] = append(byOwner[owner], t)
	}
	var running errgroup.Group
	var mu sync.Mutex // for progress
	running.SetLimit(cmp.Or(r.Parallel, bmc.DefaultParallel))
	for _, sharing := range byOwner {
		running.Go(func() error {
			report, err := p.setUpOne(ctx, sharing[0].Name, r)
			mu.Lock()
			defer mu.Unlock()
			for _, t := range sharing {
				e := event(t, bmc.Outcome{Err: err}, p.mesh.Name)
				e.Power.Setup = report
				progress(e)
			}
			return nil
		})
	}
	_ = running.Wait() // the events have the errors
	p.services.save(ctx)
}

// setUpOne reads the node again, because the setup can have waited for other BMCs.
func (p *Controller) setUpOne(ctx context.Context, name string, r api.PowerRequest) (*api.BMCSetupReport, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.Timeout, setupTimeout))
	defer cancel()
	inv := p.mesh.View()
	n, ok := inv.Node(name)
	if !ok {
		return nil, inventory.NotFound("node", name)
	}
	located := []target{targetOf(inv, n, inventory.BMC)}
	if located[0].refusal == nil {
		p.locate(ctx, located, r)
	}
	t := located[0]
	if t.refusal != nil {
		return nil, t.refusal
	}
	s := newSetup(inv, n, r.Setup)
	g := &guard{services: p.services, node: s.node, machine: n, retry: r.Retry, inSetup: true}
	t.Redfish = p.redfish(g, api.DoSetup, r)
	t.Redfish.Silence = cmp.Or(r.Timeout, bmc.DefaultTimeout)
	s.target, s.guard = t.Target, g
	if err := s.check(); err != nil {
		return nil, err
	}
	if err := s.run(ctx); err != nil {
		return nil, err
	}
	for _, protocol := range protocolsOf(s.session) {
		s.report.Protocols = append(s.report.Protocols, string(protocol))
	}
	p.remember(g, bmc.Outcome{Redfish: !s.session.Uses(bmc.IPMI)})
	p.store(ctx, inventory.RecordStatus{Sightings: p.sightings(t)})
	return &s.report, nil
}

// checkSetUp returns an error before any login if the heads cannot store the steps of a setup.
func (p *Controller) checkSetUp(ctx context.Context) error {
	if err := p.mesh.FreshForChange(ctx); err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "", "", "the setup of BMCs needs a majority of the heads, which stores the passwords: %v", err)
	}
	_, err := inventory.Envelope{Version: p.mesh.View().Format(), Command: inventory.RecordBMCSetup{}}.Encode()
	return err
}
