package observe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
)

const (
	// defaultPeriod is the period of a query without a machine and without a time.
	defaultPeriod = time.Hour
	// followInterval is the time between two queries of Follow.
	followInterval = time.Second
	// followOverlap is the period that two queries of Follow have in common. The period covers differences between the clocks
	// of the heads, and slow answers.
	followOverlap = 10 * time.Second
)

// Events returns the selected events of all live heads, the newest last.
func (o *Observer) Events(ctx context.Context, q api.EventQuery) []api.Event {
	return o.events(ctx, q, true)
}

// MachineEvents is Events without the changes of the inventory.
func (o *Observer) MachineEvents(ctx context.Context, q api.EventQuery) []api.Event {
	return o.events(ctx, q, false)
}

func (o *Observer) events(ctx context.Context, q api.EventQuery, withChanges bool) []api.Event {
	if q == (api.EventQuery{Local: q.Local}) {
		q.Since = o.now().Add(-defaultPeriod)
	}
	inv := o.view()
	nodes, ok := selectNodes(inv, q)
	if !ok {
		return nil
	}
	list := o.local(inv, q, nodes)
	if !q.Local {
		list = slices.Concat(list, o.remote(ctx, q), boots(inv, q, nodes))
		if withChanges {
			list = append(list, changes(inv, q, nodes)...)
		}
	}
	return inOrder(list)
}

// selectNodes returns the nodes of a query by ID. Nil means all nodes. ok is false for an invalid selection.
func selectNodes(inv *inventory.Inventory, q api.EventQuery) (nodes map[inventory.ID]*inventory.Node, ok bool) {
	if q.Node == "" && q.MAC == "" {
		return nil, true
	}
	nodes = map[inventory.ID]*inventory.Node{}
	if q.Node != "" {
		names, err := inv.SelectNodes(q.Node)
		if err != nil {
			return nil, false
		}
		for _, name := range names {
			if n, ok := inv.Node(name); ok && (q.MAC == "" || n.HasMAC(q.MAC)) {
				nodes[n.ID] = n
			}
		}
	} else if n, ok := inv.NodeByMAC(q.MAC); ok {
		nodes[n.ID] = n
	}
	return nodes, true
}

// local returns the selected events in the memory of the local head.
func (o *Observer) local(inv *inventory.Inventory, q api.EventQuery, nodes map[inventory.ID]*inventory.Node) (list []api.Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	add := func(m *machine) {
		name := ""
		if n, ok := inv.NodeByMAC(m.MAC); ok {
			name = n.Name
		}
		for _, e := range m.events {
			if running := e.Type == api.EventFile && e.Last.IsZero(); running || !latest(e).Before(q.Since) {
				list = append(list, *e)
				list[len(list)-1].Node = name
			}
		}
	}
	switch {
	case nodes == nil:
		for _, m := range o.nodes {
			add(m)
		}
		for _, m := range o.unknown {
			add(m)
		}
	case q.Node == "":
		if m := cmp.Or(o.nodes[q.MAC], o.unknown[q.MAC]); m != nil {
			add(m)
		}
	default:
		for _, n := range nodes {
			for _, mac := range n.MACs() {
				if m := cmp.Or(o.nodes[mac], o.unknown[mac]); m != nil {
					add(m)
				}
			}
		}
	}
	return list
}

// boots returns the events in the history of boots: the stages, and the answers to pings.
func boots(inv *inventory.Inventory, q api.EventQuery, nodes map[inventory.ID]*inventory.Node) (list []api.Event) {
	add := func(n *inventory.Node) {
		s, ok := inv.Status(n.ID)
		if !ok || latestOf(s).Before(q.Since) {
			return
		}
		for _, b := range s.Boots {
			if !history.Reached(b, inventory.StageUp) { // then down only means that the node was switched off
				b.Stages = slices.DeleteFunc(slices.Clone(b.Stages), func(s inventory.BootStage) bool { return s.Stage == inventory.StageDown })
			}
			for i, stage := range b.Stages {
				e := api.Event{
					Type: api.EventReport, Time: b.Start.Add(time.Duration(stage.After * float64(time.Second))),
					Node: n.Name, MAC: n.MAC, Head: stage.Head, Stage: stage.Stage,
				}
				switch stage.Stage {
				case inventory.StageUp:
					e.Type, e.Stage = api.EventUp, ""
				case inventory.StageDown:
					e.Type, e.Stage = api.EventDown, ""
				default:
					if i == len(b.Stages)-1 {
						e.Failed, e.Message = b.Failed, shorten(inventory.LastLine(b.Message))
					}
				}
				if !e.Time.Before(q.Since) {
					list = append(list, e)
				}
			}
		}
	}
	if nodes == nil {
		for n := range inv.Nodes() {
			add(n)
		}
	}
	for _, n := range nodes {
		add(n)
	}
	return list
}

// latestOf returns the time of the last change of a status.
func latestOf(s *inventory.Status) time.Time {
	if s.UpSince.After(s.Time) {
		return s.UpSince
	}
	return s.Time
}

// changes returns the changes of the inventory. For a selection of nodes, the changes are those of the nodes, their groups and
// their osimages.
func changes(inv *inventory.Inventory, q api.EventQuery, nodes map[inventory.ID]*inventory.Node) (list []api.Event) {
	type object struct{ kind, name string }
	related := map[object]bool{}
	for _, n := range nodes {
		related[object{"node", n.Name}] = true
		if g, ok := inv.GroupByID(n.Group); ok {
			related[object{"group", g.Name}] = true
			if i, ok := inv.OSImageByID(g.OSImage); ok {
				related[object{"osimage", i.Name}] = true
			}
		}
	}
	for entry := range inv.Entries() {
		if entry.At.Before(q.Since) {
			break
		}
		touched := nodes == nil || slices.ContainsFunc(entry.Changes, func(c inventory.Change) bool { return related[object{c.Object, c.Name}] })
		if entry.Forgotten {
			for _, line := range entry.Objects {
				kind, list, _ := strings.Cut(line, "/")
				if !touched {
					names, _ := hostlist.Expand(list) // a shortened list has no names
					touched = slices.ContainsFunc(names, func(name string) bool { return related[object{kind, name}] })
				}
			}
		}
		if touched {
			text := fmt.Sprintf("%s by %s: %s", entry.Verb, entry.By, strings.Join(entry.Objects, " "))
			list = append(list, api.Event{Type: api.EventChange, Time: entry.At, Change: entry.ID, Message: shorten(text)})
		}
	}
	return list
}

// askHeads returns the events in the memory of the remote live heads. Heads without an answer in time are left out.
func askHeads(ctx context.Context, m *mesh.Mesh, q api.EventQuery) []api.Event {
	q.Local = true
	ctx, cancel := context.WithTimeout(ctx, mesh.StatusTimeout)
	defer cancel()
	answers := mesh.AskHeads(m, func(h *inventory.Head) ([]api.Event, error) {
		if h.Name == m.Name || h.Witness {
			return nil, nil
		}
		client := *m.ClientOf(h)
		client.Local = true
		return client.Events(ctx, q)
	})
	return slices.Concat(slices.Collect(maps.Values(answers))...)
}

// eventKey identifies an event in the results of several queries.
type eventKey struct {
	head, node, kind, file, stage string
	mac                           inventory.MAC
	time                          time.Time
	change                        uint64
}

// Follow passes the selected events to emit, and then new and changed events. Follow returns when ctx ends, when the head stops,
// or after an error of emit.
func (o *Observer) Follow(ctx context.Context, q api.EventQuery, emit func([]api.Event) error) {
	sent := map[eventKey]time.Time{} // with the time of the last change
	for {
		next := o.now().Add(-followOverlap)
		var changed []api.Event
		found := map[eventKey]time.Time{}
		for _, e := range o.Events(ctx, q) {
			key := eventKey{e.Head, e.Node, e.Type, e.File, e.Stage, e.MAC, e.Time.UTC(), e.Change}
			if last, ok := sent[key]; !ok || !last.Equal(e.Last) {
				changed = append(changed, e)
			}
			found[key] = e.Last
		}
		if emit(changed) != nil {
			return
		}
		sent, q.Since = found, next
		select {
		case <-time.After(followInterval):
		case <-ctx.Done():
			return
		case <-o.stopped:
			return
		}
	}
}
