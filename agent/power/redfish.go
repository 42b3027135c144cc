package power

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// services has the states of the Redfish services. A change stays in memory until the inventory has the change. So a head
// also protects passwords and accounts without a leader, and during an upgrade.
type services struct {
	mesh   *mesh.Mesh
	saving chan struct{} // has an element while save runs

	mu      sync.Mutex
	unsaved map[inventory.ID]*inventory.RedfishState
	logins  map[inventory.ID]chan struct{} // of the running logins; closed at their end
}

func newServices(m *mesh.Mesh) *services {
	return &services{mesh: m, saving: make(chan struct{}, 1), unsaved: map[inventory.ID]*inventory.RedfishState{}, logins: map[inventory.ID]chan struct{}{}}
}

func (s *services) state(node inventory.ID) inventory.RedfishState {
	return s.update(node, func(*inventory.RedfishState) {})
}

// update changes the state of a node, and returns the new state.
func (s *services) update(node inventory.ID, change func(*inventory.RedfishState)) inventory.RedfishState {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.mesh.View().Redfish(node)
	if newer, ok := s.unsaved[node]; ok {
		before = before.Merge(*newer)
	}
	if before.Certificate == "" {
		before.Refused = s.mesh.View().InheritedRefusals(node)
	}
	after := before
	after.Refused = slices.Clone(before.Refused)
	if change(&after); !reflect.DeepEqual(before, after) {
		s.unsaved[node] = &after
	}
	return after
}

// save stores the changed states. After a failure, the next call stores the states. The calls take turns, because an older state
// that arrives last would lack a refusal.
func (s *services) save(ctx context.Context) {
	if len(s.changed()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	select {
	case s.saving <- struct{}{}:
		s.store(ctx, s.changed())
		<-s.saving
	case <-ctx.Done():
	}
}

func (s *services) changed() map[inventory.ID]*inventory.RedfishState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.unsaved)
}

func (s *services) store(ctx context.Context, states map[inventory.ID]*inventory.RedfishState) {
	if len(states) == 0 {
		return
	}
	var c inventory.RecordRedfish
	for _, node := range slices.Sorted(maps.Keys(states)) {
		c.States = append(c.States, *states[node])
	}
	if err := s.mesh.Do(ctx, s.mesh.Self(), c); err != nil {
		s.mesh.Log.Warn("certificates and facts of BMCs not stored yet", "nodes", len(states), "err", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.unsaved, func(node inventory.ID, state *inventory.RedfishState) bool { return states[node] == state })
}

// lock waits until no other login to the BMC of the node runs. Otherwise concurrent commands would all send a wrong password.
func (s *services) lock(ctx context.Context, node inventory.ID) (unlock func(), _ error) {
	for {
		s.mu.Lock()
		running, busy := s.logins[node]
		if !busy {
			running = make(chan struct{})
			s.logins[node] = running
		}
		s.mu.Unlock()
		if !busy {
			return func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.logins, node)
				close(running)
			}, nil
		}
		select {
		case <-running:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: an earlier login has not ended", bmc.ErrNoAnswer)
		}
	}
}

// guard implements [bmc.Guard] for one operation on the BMC of a node.
type guard struct {
	*services
	node       *inventory.Node // the owner of the BMC
	machine    *inventory.Node // the node of the operation
	retry      bool            // send a refused login again at once
	background bool            // never send a refused login again
	presented  string          // fingerprint of the certificate of the BMC

	outdated []inventory.RefusedLogin // the refusals from before the accepted login

	// Of a setup.
	guesses []bmc.Login // improbable logins, which never risk a lock
	written bmc.Login   // the BMC has got this login just now, so its earlier refusal causes no pause
	inSetup bool        // a refusal is stored before the next attempt
}

// saveOwn calls save if the state of the BMC has changed.
func (g *guard) saveOwn(ctx context.Context) {
	g.mu.Lock()
	_, changed := g.unsaved[g.node.ID]
	g.mu.Unlock()
	if changed {
		g.save(ctx)
	}
}

// Trust pins the first certificate of a BMC.
func (g *guard) Trust(fingerprint string) error {
	g.presented = fingerprint
	state := g.update(g.node.ID, func(s *inventory.RedfishState) {
		s.Certificate = cmp.Or(s.Certificate, fingerprint)
	})
	if state.Certificate != fingerprint {
		return fmt.Errorf("the BMC has another certificate than at the first contact, so Luna has not sent the password. "+
			"After a new mainboard or a firmware update, accept the certificate with `luna node bmc %s --accept-certificate`", g.node.Name)
	}
	return nil
}
