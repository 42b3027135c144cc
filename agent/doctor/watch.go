package doctor

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

const (
	// watchInterval is the time between two tests of the routes, the limits and the DNS forwarders.
	watchInterval = 10 * time.Second
	// askInterval is the time between two requests for the addresses of the head, while nobody has answered.
	askInterval = time.Minute
)

// watched has the present problems of the tests that a head repeats by itself, by test. They are warnings of the head.
type watched struct {
	mu       sync.Mutex
	problems map[string][]finding.Warning
}

// set replaces the problems of a test, and returns the new ones.
func (w *watched) set(test string, list []result) (found []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := finding.Texts(w.problems[test])
	w.problems[test] = warningsIn(list)
	return slices.DeleteFunc(finding.Texts(w.problems[test]), func(text string) bool { return slices.Contains(known, text) })
}

func (w *watched) of(tests ...string) (all []finding.Warning) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, test := range tests {
		all = append(all, w.problems[test]...)
	}
	return all
}

// Run repeats the cheap tests of the local head until ctx ends, so that the status and luna why know their problems.
func (d *Doctor) Run(ctx context.Context) error {
	var asked time.Time
	for {
		settings := d.mesh.View()
		inv := d.mesh.Present()
		if self, ok := d.self(inv); ok {
			d.record(testRoute, missingRoutes(inv, self))
			d.record(testLimits, lowLimits(inv, self, proc))
			if time.Since(asked) > askInterval || d.watched.of(testConflict) != nil {
				asked = time.Now()
				d.record(testConflict, conflicts(ctx, inv, self, func(*inventory.Network) map[netip.Addr]holder { return nil }))
			}
			d.record(testForwarder, d.forwarders(ctx, inv))
		}
		if !d.awaitSettings(ctx, settings) {
			return nil
		}
	}
}

// awaitSettings returns after watchInterval, or after a change of the cluster or of a network. It returns false at the end of ctx.
func (d *Doctor) awaitSettings(ctx context.Context, tested *inventory.Inventory) bool {
	wait, cancel := context.WithTimeout(ctx, watchInterval)
	defer cancel()
	_ = d.mesh.WaitFor(wait, func(inv *inventory.Inventory) bool { // the timeout is the usual end
		return inv.Revision("cluster") != tested.Revision("cluster") || inv.Revision("network") != tested.Revision("network")
	})
	return mesh.Sleep(ctx, time.Second/4) // joins the changes of a script
}

// self returns the local head, if it is a member with real networks.
func (d *Doctor) self(inv *inventory.Inventory) (*inventory.Head, bool) {
	self, listed := inv.Head(d.mesh.Name)
	return self, listed && !self.Address.IsLoopback()
}

func (d *Doctor) record(test string, list []result) {
	for _, text := range d.watched.set(test, list) {
		d.mesh.Log.Warn("a test of the network has failed", "problem", text)
	}
}

// missingRoutes tests the routes to the networks that depend on routes, because no head has an address in them.
func missingRoutes(inv *inventory.Inventory, self *inventory.Head) (list []result) {
	for _, n := range relayedNetworks(inv, self) {
		if !inv.HasHead(n) {
			r, _ := routeTo(self.Name, n)
			list = append(list, r)
		}
	}
	return list
}

// ConflictFindings asks the segments of the local head who has the addresses of the head and of the nodes. The results have the form of
// the warnings in the status.
func (d *Doctor) ConflictFindings(ctx context.Context, nodes []string) (warnings []finding.Warning) {
	inv := d.mesh.Present()
	self, ok := d.self(inv)
	if !ok {
		return nil
	}
	found := conflicts(ctx, inv, self, func(n *inventory.Network) map[netip.Addr]holder { return holdersOf(inv, n, nodes) })
	for _, w := range warningsIn(found) {
		warnings = append(warnings, finding.From(self.Name, w))
	}
	return warnings
}
