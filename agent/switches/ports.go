package switches

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// maxPortNotices limits the notices of a command that sets the ports of many nodes.
const maxPortNotices = 10

// NodePorts compares the ports of the nodes at a switch with the table of the switch. Without a table, the list is empty.
func (s *Switches) NodePorts(ctx context.Context, name string) ([]api.NodePort, error) {
	inv := s.mesh.View()
	w, ok := inv.Switch(name)
	if !ok {
		return nil, inventory.NotFound("switch", name)
	}
	for range inv.NodesAt(w.ID, nil) {
		return nodePorts(inv, w, s.recent(ctx, w)[name]), nil
	}
	return []api.NodePort{}, nil
}

// PortNotices describes the ports that a command sets, if a port is wrong or has a different name.
func (s *Switches) PortNotices(c inventory.Command, before, _ *inventory.Inventory) (notices []string, err error) {
	a, _ := c.(inventory.Apply)
	tables := map[string]discovery.Table{}
	for _, name := range a.Document.Nodes.Names() {
		p := a.Document.Nodes[name]
		if !p.Has("switch") && !p.Has("port") {
			continue
		}
		var n inventory.Node
		if old, ok := before.Node(name); ok {
			n = *old
		}
		p.Into(&n.NodeSettings)
		w, ok := before.SwitchByID(n.Switch)
		if p.Has("switch") {
			if ok = p.Value.Switch != nil; ok {
				w, ok = before.Switch(*p.Value.Switch)
			}
		}
		if !ok || n.Port == nil {
			continue
		}
		if _, asked := tables[w.Name]; !asked {
			tables[w.Name] = s.recent(context.Background(), w)[w.Name]
		}
		if text := nodePort(name, w.Name, *n.Port, tables[w.Name]).Notice(); text != "" {
			notices = append(notices, text)
		}
	}
	if more := len(notices) - maxPortNotices; more > 0 {
		notices = append(notices[:maxPortNotices], "`luna switch show` describes "+plural.Count(more, "further port", "further ports"))
	}
	return notices, nil
}

// recent returns the tables of the last request if they have the switch. So commands do not use up the extra reads that
// machines need.
func (s *Switches) recent(ctx context.Context, w *inventory.Switch) map[string]discovery.Table {
	if !w.HasLogin() {
		return nil
	}
	s.collecting.Lock()
	last := s.last
	s.collecting.Unlock()
	if last == nil || time.Since(last.read[w.Name]) > pollInterval {
		last = s.collect(ctx, collectInterval)
	}
	return last.tables
}

// portWarnings describes the wrong ports of the nodes at the switches of the local head, in one line for each switch.
func (s *Switches) portWarnings(inv *inventory.Inventory) (list []string) {
	s.mu.Lock()
	polls := slices.Collect(maps.Values(s.polls))
	s.mu.Unlock()
	for _, p := range polls {
		p.mu.Lock()
		table := p.table
		p.mu.Unlock()
		wrong := slices.DeleteFunc(nodePorts(inv, &p.Switch, table), func(n api.NodePort) bool { return n.Problem == "" || n.Name != "" })
		if len(wrong) == 1 {
			list = append(list, wrong[0].Notice())
		} else if len(wrong) > 1 {
			list = append(list, fmt.Sprintf("%s. `luna switch show %s` lists %d such nodes", wrong[0].Notice(), p.Name, len(wrong)))
		}
	}
	slices.Sort(list)
	return list
}

// nodePorts returns the ports of the nodes at a switch that the table describes, sorted by node.
func nodePorts(inv *inventory.Inventory, w *inventory.Switch, t discovery.Table) []api.NodePort {
	list := []api.NodePort{}
	for n := range inv.NodesAt(w.ID, nil) {
		if n.Port == nil {
			continue
		}
		if p := nodePort(n.Name, w.Name, *n.Port, t); p.Name != "" || p.Problem != "" {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, func(a, b api.NodePort) int { return strings.Compare(a.Node, b.Node) })
	return list
}

func nodePort(node, sw, port string, t discovery.Table) api.NodePort {
	r := api.NodePort{Node: node, Switch: sw, Port: port}
	if p, err := t.Find(port); err != nil {
		r.Problem = err.Error()
	} else if p != nil {
		r.Name, r.Problem = p.Name, p.Crowded()
	}
	return r
}
