// Package doctor checks the networks between the heads and the nodes: foreign DHCP servers, DHCP, TFTP, HTTP, the MTU, the delay of the
// spanning tree, the clocks, netmasks, routes, kernel limits and DNS forwarders of the heads, address conflicts, and the advertisements of
// IPv6 routers. The asked head requests the tests of all live heads, and explains the results.
package doctor

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/switches"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// testTimeout bounds the tests of a head.
const testTimeout = 12 * time.Second

// Doctor checks the networks.
type Doctor struct {
	mesh     *mesh.Mesh
	observer *observe.Observer
	switches *switches.Switches
	watched  *watched
}

// New returns a Doctor.
func New(m *mesh.Mesh, o *observe.Observer, s *switches.Switches) *Doctor {
	d := &Doctor{mesh: m, observer: o, switches: s, watched: &watched{problems: map[string][]finding.Warning{}}}
	m.ReportStatus(func(h *api.HeadStatus) {
		h.Findings = append(h.Findings, d.watched.of(testConflict, testRoute, testForwarder, testLimits)...)
	})
	return d
}

// TestNetworks returns the results of the tests of the local head, for a remote head.
func (d *Doctor) TestNetworks(ctx context.Context) (json.RawMessage, error) {
	return json.Marshal(d.test(ctx))
}

// CheckNetworks checks the networks from all live heads.
func (d *Doctor) CheckNetworks(ctx context.Context) api.Checkup {
	tests, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	m := d.mesh
	answers := mesh.AskHeads(m, func(h *inventory.Head) (list []result, err error) {
		switch {
		case h.Witness: // serves no nodes
			return nil, nil
		case h.Name == m.Name:
			return d.test(tests), nil
		}
		b, err := m.ClientOf(h).TestNetworks(tests)
		if err == nil {
			err = json.Unmarshal(b, &list)
		}
		return list, err
	})
	var all []result
	for h := range m.View().Heads() {
		r := result{Test: testHeads, Head: h.Name}
		list, answered := answers[h.Name]
		if !answered {
			r.Problem = "the head does not answer"
		}
		all = append(append(all, list...), r)
	}
	ctx, cancel = context.WithTimeout(ctx, mesh.StatusTimeout) // a head without an answer has used the whole time of the tests
	defer cancel()
	clocks := m.Clocks.Of(slices.Collect(maps.Keys(m.AskAll(ctx))))
	if wrong := mesh.WrongClocks(clocks); len(clocks) > 1 {
		for head := range clocks {
			all = append(all, result{Test: testClocks, Head: head, Problem: wrong[head]})
		}
	}
	ports, _ := d.switches.MACs(ctx) // after an error, the edge ports are unknown
	return explain(all, ports)
}

// results collects the results of concurrent tests.
type results struct {
	running sync.WaitGroup

	mu   sync.Mutex
	list []result
}

// wait returns the results after the end of all tests.
func (r *results) wait() []result {
	r.running.Wait()
	return r.list
}

func (r *results) add(more ...result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, more...)
}
