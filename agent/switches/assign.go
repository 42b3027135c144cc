package switches

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/inventory"
)

const (
	// freshTimeout is the maximum age of a table for the assignment of a machine. If a switch answers too late for a
	// request, the machine repeats the request after 13 s, and the table is still fresh.
	freshTimeout = 20 * time.Second
	// activeTimeout is how long a node counts as running after its last report.
	activeTimeout = 5 * time.Minute
	// reportTimeout is how long the status contains a machine that was not assigned.
	reportTimeout = time.Hour
	// maxReports limits the machines in memory, because a machine can invent MAC addresses.
	maxReports = 100
)

// Assign assigns the MAC address of an unknown machine to the node that is configured for the switch port of the machine.
// Assign reports whether the inventory of the local head has the change. The caller must know that the request comes from the
// firmware of the machine.
func (s *Switches) Assign(ctx context.Context, mac inventory.MAC) bool {
	inv := s.mesh.View()
	if !slices.ContainsFunc(slices.Collect(inv.Switches()), func(w *inventory.Switch) bool { return w.HasLogin() }) {
		return false
	}
	for range inv.DevicesByMAC(mac, 0) {
		return false // a BMC or another device never becomes a node
	}
	tables := s.collect(ctx, collectInterval)
	inv = s.mesh.View() // collect takes up to 3 s
	if _, known := inv.NodeByMAC(mac); known {
		return true
	}
	d := tables.decide(inv, mac, s.mesh.Clocks.Now())
	if d.refusal != "" {
		if s.reports.add(mac, d.refusal) {
			s.mesh.Log.Warn("machine not assigned to the node of its switch port", "mac", mac, "reason", d.refusal)
		}
		return false
	}
	if d.Node == "" {
		return false
	}
	by := inventory.Asker{By: "switch " + d.place.Switch, From: "port " + d.place.Name, Automatic: true}
	if err := s.mesh.Do(ctx, by, d.ClaimNode); err != nil {
		s.mesh.Log.Warn("cannot assign a machine to the node of its switch port", "node", d.Node, "mac", mac, "err", err)
		return false
	}
	s.mesh.Log.Info("machine assigned to the node of its switch port", "node", d.Node, "mac", mac, "switch", d.place.Switch, "port", d.place.Name, "replaces", d.Replaces)
	return true
}

// decision is the result for a machine. Without a node and a refusal, no node is configured for the port of the machine.
type decision struct {
	inventory.ClaimNode
	place   discovery.Place
	refusal string // the reason why the machine does not become the node of its port
}

// decide selects the node for the MAC address of an unknown machine. If a faulty or hostile switch shows the address too, decide
// selects no node. Therefore the uplinks count here: the table of a switch can cause that the port of the machine looks like an
// uplink.
func (t *snapshot) decide(inv *inventory.Inventory, mac inventory.MAC, now time.Time) (d decision) {
	places := t.places[mac]
	if len(places) == 0 {
		return d
	}
	var n *inventory.Node
	var nodes []string
	for _, configured := range nodesAt(inv, places) {
		if i := slices.IndexFunc(places, func(p discovery.Place) bool { return isPortOf(inv, configured, p) }); i >= 0 {
			n, d.place = configured, places[i]
			nodes = append(nodes, fmt.Sprintf("%s (switch %s, port %s)", n.Name, d.place.Switch, d.place.Name))
		}
	}
	if len(nodes) > 1 {
		return decision{refusal: fmt.Sprintf("machine %s boots, but the ports of several nodes show its address: %s. Set the port of each node, and check the tables of the switches", mac, strings.Join(nodes, ", "))}
	}
	if len(nodes) == 0 || t.at.Sub(t.read[d.place.Switch]) > freshTimeout {
		return d
	}
	refuse := func(format string, args ...any) decision {
		at := fmt.Sprintf("machine %s boots at switch %s, port %s: ", mac, d.place.Switch, d.place.Name)
		return decision{refusal: at + fmt.Sprintf(format, args...)}
	}
	cluster, _ := inv.Cluster()
	status, reported := inv.Status(n.ID)
	isOnSwitch := slices.ContainsFunc(n.MACs(), func(own inventory.MAC) bool { return len(t.places[own]) > 0 })
	hasReported := reported && now.Sub(status.Time) < activeTimeout
	switch doubt := t.doubt(inv, n, mac, d.place); {
	case d.place.Uplink != "":
		return refuse("this is the port of node %s, but not the port of a machine: %s", n.Name, d.place.Uplink)
	case doubt != "":
		return refuse("this is the port of node %s, but %s. If the machine is the node: luna node set %s mac=%s", n.Name, doubt, n.Name, mac)
	case n.MAC == "":
	case isOnSwitch || hasReported:
		return refuse("this is the port of node %s, but the machine of the node is still running (%s)", n.Name, n.MAC)
	case !cluster.ReplaceMAC:
		return refuse("this is the port of node %s, which has the MAC address %s. If the mainboard was replaced: luna node set %s mac=%s", n.Name, n.MAC, n.Name, mac)
	}
	if silent := t.silent(inv); n.MAC != "" && silent != "" {
		return refuse("switch %s does not answer completely, so the machine of node %s may still be running (%s)", silent, n.Name, n.MAC)
	}
	d.ClaimNode = inventory.ClaimNode{Node: n.Name, MAC: mac, Replaces: n.MAC}
	return d
}

// doubt returns the reason why the machine at the place may not be the node of the place, or "".
func (t *snapshot) doubt(inv *inventory.Inventory, n *inventory.Node, mac inventory.MAC, at discovery.Place) string {
	if at.Doubt != "" {
		return at.Doubt
	}
	if _, err := t.tables[at.Switch].Find(*n.Port); err != nil {
		return err.Error()
	}
	for _, p := range discovery.WithoutUplinks(t.places[mac]) {
		if p.Switch == at.Switch && p.Port != at.Port {
			return "the switch also shows the address on port " + p.Name
		}
	}
	for _, other := range at.MACs {
		if owner, ok := inv.NodeByMAC(other); ok && owner.ID != n.ID {
			return fmt.Sprintf("the port also shows the machine of node %s (%s)", owner.Name, other)
		}
	}
	return ""
}

// nodesAt returns the nodes with a port at the switches of the places, sorted by name.
func nodesAt(inv *inventory.Inventory, places []discovery.Place) (nodes []*inventory.Node) {
	for _, p := range places {
		if w, ok := inv.Switch(p.Switch); ok {
			nodes = slices.AppendSeq(nodes, inv.NodesAt(w.ID, nil))
		}
	}
	slices.SortFunc(nodes, func(a, b *inventory.Node) int { return strings.Compare(a.Name, b.Name) })
	return slices.Compact(nodes)
}

// silent returns a switch without a recent table of all VLANs, or "".
func (t *snapshot) silent(inv *inventory.Inventory) string {
	for w := range inv.Switches() {
		if w.HasLogin() && (t.at.Sub(t.read[w.Name]) > tableTimeout || t.tables[w.Name].LacksAddresses()) {
			return w.Name
		}
	}
	return ""
}

// reports has the machines that were not assigned.
type reports struct {
	mu  sync.Mutex
	all map[inventory.MAC]report
}

type report struct {
	text string
	at   time.Time
}

// add records a machine, and reports whether the reason is new.
func (r *reports) add(mac inventory.MAC, text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	known, ok := r.all[mac]
	if !ok && len(r.all) >= maxReports {
		return false
	}
	if r.all == nil {
		r.all = map[inventory.MAC]report{}
	}
	r.all[mac] = report{text, time.Now()}
	return known.text != text
}

// warnings describes the recorded machines that are still unknown.
func (r *reports) warnings(inv *inventory.Inventory) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []string
	for mac, m := range r.all {
		if _, known := inv.NodeByMAC(mac); known || time.Since(m.at) > reportTimeout {
			delete(r.all, mac)
			continue
		}
		list = append(list, m.text)
	}
	slices.Sort(list)
	return list
}
