package power

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

const (
	// shutdownTimeout is the default wait for the end of a shutdown. systemd waits 90 seconds for each service that hangs.
	shutdownTimeout = 5 * time.Minute
	// The pause between two rounds of queries grows from firstRound to slowestRound.
	firstRound, slowestRound = time.Second, 10 * time.Second
)

// stopping is a shutdown of many nodes. All BMCs get the request first. Rounds of queries follow, so a node that stops slowly occupies
// neither a session nor one of the parallel connections.
type stopping struct {
	*Controller
	progress func(api.JobEvent)
	running  map[string]*api.PowerResult // last answers about the nodes that are not off yet
	stopped  []string                    // nodes that have gone off since the request
}

// shutdown returns when all nodes are off, or after the timeout of the request.
func (p *Controller) shutdown(ctx context.Context, nodes string, r api.PowerRequest, progress func(api.JobEvent)) error {
	if r.ThenOn { // the end of the client must not leave a machine off
		ctx = context.WithoutCancel(ctx)
	}
	s := &stopping{Controller: p, progress: progress, running: map[string]*api.PowerResult{}}
	timeout := cmp.Or(r.Timeout, shutdownTimeout)
	r.Timeout = min(timeout, bmc.DefaultTimeout)
	if err := p.once(ctx, nodes, r, true, s.requested); err != nil {
		return err
	}
	query := api.PowerRequest{Do: string(bmc.Status), Interface: r.Interface, Parallel: r.Parallel, Timeout: r.Timeout, Background: true}
	end := time.Now().Add(timeout)
	for pause := firstRound; len(s.running) > 0 && time.Now().Before(end); pause = min(2*pause, slowestRound) {
		if !mesh.Sleep(ctx, min(pause, time.Until(end))) {
			return ctx.Err()
		}
		if err := s.round(ctx, query); err != nil {
			return err
		}
	}
	for _, last := range s.running {
		last.Verified = false
		last.Error = notOff(last.Error, timeout)
		progress(api.JobEvent{Phase: "power", Power: last})
	}
	if r.ThenOn && s.stopped != nil {
		on := api.PowerRequest{Do: string(bmc.On), Interface: r.Interface, Parallel: r.Parallel}
		return p.once(ctx, hostlist.Compress(s.stopped), on, true, progress)
	}
	progress(api.JobEvent{Phase: api.JobDone})
	return nil
}

// requested passes an event of the request on, unless the node has yet to stop.
func (s *stopping) requested(e api.JobEvent) {
	switch {
	case e.Phase == api.JobDone:
	case e.Power != nil && e.Power.Error == "" && !e.Power.Verified:
		s.running[e.Power.Node] = e.Power
	default:
		s.progress(e)
	}
}

// round reports and records the nodes that are off. An error of a BMC is not final: a BMC that shares a network port with its
// machine is silent while the power changes.
func (s *stopping) round(ctx context.Context, query api.PowerRequest) error {
	var changes inventory.RecordStatus
	names := hostlist.Compress(slices.Sorted(maps.Keys(s.running)))
	err := s.once(ctx, names, query, true, func(e api.JobEvent) {
		if e.Power == nil {
			return
		}
		if e.Power.Power != string(bmc.Off) {
			s.running[e.Power.Node] = e.Power
			return
		}
		delete(s.running, e.Power.Node)
		s.stopped = append(s.stopped, e.Power.Node)
		s.progress(e)
		if n, ok := s.mesh.View().Node(e.Power.Node); ok {
			changes.Statuses = append(changes.Statuses, state.SwitchOff(n, s.mesh.Clocks.Now().UTC())...)
		}
	})
	s.store(ctx, changes)
	return err
}

// notOff returns the error of a node at the timeout. failure is the error of the last query, or "".
func notOff(failure string, timeout time.Duration) string {
	if failure != "" {
		return "the BMC has the request for the shutdown, but the result is unknown: " + failure
	}
	return fmt.Sprintf("the machine is still on after %s: its system is still stopping, or ignores the power button (systemd needs dbus): "+
		"look at its console, or cut the power with lpower off", timeout)
}
