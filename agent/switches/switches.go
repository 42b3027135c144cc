// Package switches polls the network switches of the local head, and finds the switch ports of machines in the tables of
// all heads. The tables stay in the memory of the heads.
package switches

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

const (
	// collectInterval is how long the tables of all heads are used again, because many machines can boot at once.
	collectInterval = time.Second
	// collectTimeout bounds a request for the tables of a remote head. The timeout of iPXE for the boot script is 5 s.
	collectTimeout = refreshTimeout + time.Second
)

// Switches finds the switch ports of machines.
type Switches struct {
	mesh *mesh.Mesh

	mu    sync.Mutex
	polls map[inventory.ID]*poll // switches of the local head

	collecting sync.Mutex // held during a request to the remote heads
	last       *snapshot

	reports reports
}

// New returns a Switches. The caller must call Run.
func New(m *mesh.Mesh) *Switches {
	s := &Switches{mesh: m, polls: map[inventory.ID]*poll{}}
	m.ReportStatus(func(h *api.HeadStatus) {
		h.Findings = append(h.Findings, finding.Each("port-assignment", s.reports.warnings(m.View())...)...)
		h.Findings = append(h.Findings, finding.Each("switch-port", s.portWarnings(m.View())...)...)
	})
	return s
}

// snapshot has the tables of all heads.
type snapshot struct {
	at       time.Time
	switches inventory.Revision                  // at the request. A switch that is added later has no table here
	read     map[string]time.Time                // time of the table, by switch
	tables   map[string]discovery.Table          // by switch
	places   map[inventory.MAC][]discovery.Place // see discovery.Locate
}

// Tables returns the tables of the switches that the local head polls, for remote heads.
func (s *Switches) Tables(ctx context.Context) (json.RawMessage, error) {
	return json.Marshal(s.readings(ctx))
}

// collect returns the tables of all live heads. It uses the last ones again if they were at most maxAge old at the call, so
// concurrent calls always share a request.
func (s *Switches) collect(ctx context.Context, maxAge time.Duration) *snapshot {
	oldest := time.Now().Add(-maxAge)
	s.collecting.Lock()
	defer s.collecting.Unlock()
	switches := s.mesh.View().Revision("switch")
	if s.last != nil && s.last.at.After(oldest) && s.last.switches == switches {
		return s.last
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), collectTimeout) // concurrent requests use the result too
	defer cancel()
	answers := mesh.AskHeads(s.mesh, func(h *inventory.Head) ([]reading, error) {
		if h.Witness {
			return nil, nil
		}
		return s.readingsOf(ctx, h)
	})
	s.last = newSnapshot(s.mesh.View(), slices.Concat(slices.Collect(maps.Values(answers))...), time.Now())
	s.last.switches = switches
	return s.last
}

// readingsOf returns the tables of the switches that a head polls.
func (s *Switches) readingsOf(ctx context.Context, h *inventory.Head) (list []reading, err error) {
	if h.Name == s.mesh.Name {
		return s.readings(ctx), nil
	}
	b, err := s.mesh.ClientOf(h).SwitchTables(ctx)
	if err == nil {
		err = json.Unmarshal(b, &list)
	}
	return list, err
}

// newSnapshot locates the MAC addresses of all tables. After a change of the holder, two heads may have a table of the same
// switch.
func newSnapshot(inv *inventory.Inventory, all []reading, now time.Time) *snapshot {
	n := &snapshot{at: now, read: map[string]time.Time{}}
	tables := map[string]discovery.Table{}
	for w := range inv.Switches() {
		tables[w.Name] = discovery.Table{}
	}
	slices.SortFunc(all, func(a, b reading) int { return cmp.Compare(b.Age, a.Age) }) // the newest last
	for _, r := range all {
		if w, ok := inv.SwitchByID(r.Switch); ok {
			r.Table.Own = slices.DeleteFunc(slices.Clone(r.Table.Own), func(mac inventory.MAC) bool { return isMachine(inv, mac) })
			tables[w.Name], n.read[w.Name] = r.Table, now.Add(-r.Age)
		}
	}
	n.tables, n.places = tables, discovery.Locate(tables)
	return n
}

// isMachine reports whether a node, a BMC or another device has the MAC address.
func isMachine(inv *inventory.Inventory, mac inventory.MAC) bool {
	_, known := inv.NodeByMAC(mac)
	for range inv.DevicesByMAC(mac, 0) {
		known = true
	}
	return known
}

// MACs lists the MAC addresses on the ports of the switches, without uplinks. An address that only uplinks show has the uplink
// with the fewest addresses. MACs always asks the heads, because another head may just have found a machine in a newer table.
func (s *Switches) MACs(ctx context.Context) ([]api.PortMAC, error) {
	places := s.collect(ctx, 0).places
	inv, list := s.mesh.View(), []api.PortMAC{}
	for _, mac := range slices.Sorted(maps.Keys(places)) {
		at := discovery.WithoutUplinks(places[mac])
		if len(at) == 0 {
			at = places[mac][:1]
		}
		n, isNode := inv.NodeByMAC(mac)
		for _, p := range at {
			r := api.PortMAC{MAC: mac, Switch: p.Switch, Port: p.Number, PortName: p.Name, Uplink: p.Uplink, Edge: p.Edge}
			if isNode {
				r.Node, r.ConfPort = n.Name, isPortOf(inv, n, p)
			}
			list = append(list, r)
		}
	}
	slices.SortStableFunc(list, func(a, b api.PortMAC) int {
		return cmp.Or(strings.Compare(a.Switch, b.Switch), cmp.Compare(a.Port, b.Port), strings.Compare(a.PortName, b.PortName))
	})
	return list, nil
}

// Locate sets the switch port of each machine, if exactly one port can have the machine.
func (s *Switches) Locate(ctx context.Context, machines []api.Machine) {
	places := s.collect(ctx, collectInterval).places
	for i, m := range machines {
		if at := discovery.WithoutUplinks(places[m.MAC]); len(at) == 1 && at[0].Doubt == "" {
			machines[i].Switch, machines[i].Port = at[0].Switch, at[0].Name
		}
	}
}

// isPortOf reports whether the node is configured for the port.
func isPortOf(inv *inventory.Inventory, n *inventory.Node, p discovery.Place) bool {
	w, ok := inv.SwitchByID(n.Switch)
	return ok && n.Port != nil && w.Name == p.Switch && p.Is(*n.Port)
}
