package server

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/bugreport"
	"github.com/clustervision/luna/agent/hostlog"
	"github.com/clustervision/luna/agent/redact"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
)

func (s *Server) reportRoutes() {
	on(s, api.RoleAdmin, "GET", "/v1/report", "Collect the data for a bug report, without secrets", func(ctx context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; the nodes with a problem by default"`
	},
	) (api.Report, error) {
		names, err := s.selectNames(in.Names)
		if err != nil {
			return api.Report{}, err
		}
		reveal(ctx, true) // a console can show secrets that Luna does not know
		return (&reporter{Draft: bugreport.NewDraft(), s: s}).collect(ctx, names)
	})
	on(s, api.RoleHead, "GET", api.PathHeadLog, "Show the recent log of this head", func(ctx context.Context, _ *none) (api.HeadLog, error) {
		log, err := s.headLog(ctx, nil)
		log.Change = newestChange(s.Mesh.View())
		return log, err
	})
}

func newestChange(inv *inventory.Inventory) uint64 {
	for e := range inv.Entries() {
		return e.ID
	}
	return 0
}

// reporter makes one report on a head.
type reporter struct {
	*bugreport.Draft
	s       *Server
	changes sync.Map // HeadLog.Change by the name of the head
}

func (r *reporter) collect(ctx context.Context, names []string) (api.Report, error) {
	limited, cancel := context.WithTimeout(ctx, bugreport.Timeout)
	defer cancel()
	inv := r.s.Mesh.View()
	r.addCluster(limited, inv)
	for h := range inv.Heads() {
		r.addHead(limited, h)
	}
	r.Add("states.json", func() (any, error) {
		states := r.s.Reporter.States(limited, names)
		r.addNodes(limited, inv, r.NodesOf(states, names != nil))
		return states, nil
	})
	imageDirs, missing := r.Wait(limited)
	for head, change := range r.changes.Range {
		isBehind := func() bool { return change.(uint64) > newestChange(r.s.Mesh.View()) }
		if isBehind() && r.s.Mesh.Fresh(ctx) != nil {
			return api.Report{}, inventory.Errorf(inventory.KindUnavailable, "", "", "head '%s' has newer changes, so this head may not know all secrets: make the report there", head)
		}
	}
	redact.Clean(r.s.Mesh.View(), map[string]any{"files": imageDirs, "missing": missing}) // the state is newer than all texts
	return bugreport.Of(imageDirs, missing), nil
}

func (r *reporter) addCluster(ctx context.Context, inv *inventory.Inventory) {
	r.Add("head.json", func() (any, error) { return r.s.Mesh.Status(), nil })
	r.Add("status.json", func() (any, error) { return r.s.status(ctx) })
	r.Add("why.json", func() (any, error) { return r.s.Explainer.Why(ctx, nil), nil })
	r.Add("unknown-machines.json", func() (any, error) { return r.s.machines(ctx), nil })
	r.Add("changes.json", func() (any, error) {
		entries := collect(inv.Entries(), entryOf)
		return entries[:min(len(entries), bugreport.MaxChanges)], nil
	})
	r.AddPublic("settings/cluster.json", func() (any, error) { return clusterOf(inv) })
	addSettings(r.Draft, inv, "network", networkOf)
	addSettings(r.Draft, inv, "osimage", osimageOf)
	addSettings(r.Draft, inv, "bmcsetup", bmcsetupOf)
	addSettings(r.Draft, inv, "group", groupOf)
	addSettings(r.Draft, inv, "switch", switchOf)
	addSettings(r.Draft, inv, "file", func(_ *inventory.Inventory, f *inventory.File) api.FileInfo { return fileInfoOf(f) })
}

func addSettings[S, W any](d *bugreport.Draft, inv *inventory.Inventory, object string, render func(*inventory.Inventory, *S) W) {
	d.AddPublic("settings/"+inventory.SectionOf(object)+".json", func() (any, error) {
		return collect(inv.All(object), func(o any) W { return render(inv, o.(*S)) }), nil
	})
}

func (r *reporter) addHead(ctx context.Context, h *inventory.Head) {
	dir := "heads/" + h.Name + "/"
	r.Add(dir+"safe.json", func() (any, error) { return r.s.Manager.Safe(ctx, h.Name) })
	r.Add(dir+"log.txt", func() (any, error) {
		log, err := r.s.headLog(ctx, h)
		if err != nil {
			return nil, err
		}
		r.changes.Store(h.Name, log.Change)
		r.Add(dir+"version.json", func() (any, error) { return map[string]string{"version": h.Version, "system": log.System}, nil })
		if log.NoJournal != "" {
			r.Lacks(dir+"journal.txt", log.NoJournal)
		} else {
			r.Add(dir+"journal.txt", func() (any, error) { return log.Journal, nil })
		}
		return log.Recent, nil
	})
}

func (r *reporter) addNodes(ctx context.Context, inv *inventory.Inventory, names []string) {
	var nodes []*inventory.Node
	for _, name := range names {
		if n, ok := inv.Node(name); ok {
			nodes = append(nodes, n)
			r.addNode(ctx, inv, n)
		}
	}
	if nodes != nil {
		r.Add("why-nodes.json", func() (any, error) { return r.s.Explainer.Why(ctx, names), nil })
		r.Add("hardware.json", func() (any, error) { return hardware.Compare(inv, nodes), nil })
	}
}

func (r *reporter) addNode(ctx context.Context, inv *inventory.Inventory, n *inventory.Node) {
	dir := "nodes/" + n.Name + "/"
	r.AddPublic(dir+"node.json", func() (any, error) {
		node := newNodeRenderer(inv).node(n)
		node.Initrd = initrdOf(inv, n)
		node.Hardware = hardwareOf(inv, n)
		return node, nil
	})
	r.Add(dir+"boots.json", func() (any, error) { return state.StatusOf(inv, n), nil })
	r.Add(dir+"events.json", func() (any, error) {
		return bugreport.LastEvents(r.s.Observer.Events(ctx, api.EventQuery{Node: n.Name})), nil
	})
	r.Add(dir+"console.txt", func() (any, error) {
		lines := r.s.Console.Lines(ctx, n.Name)
		if len(lines) == 0 {
			return nil, errors.New("no reachable head has recorded the console: see the field console of the group")
		}
		return strings.Join(lines, "\n"), nil
	})
}

// logTimeout limits the wait for the log of a remote head.
const logTimeout = 5 * time.Second

// headLog returns the log of a head, or of the local head for nil. It also asks a head that gossip does not reach, because the fault can be in gossip.
func (s *Server) headLog(ctx context.Context, h *inventory.Head) (api.HeadLog, error) {
	if h != nil && h.Name != s.Mesh.Name {
		ctx, cancel := context.WithTimeout(ctx, logTimeout)
		defer cancel()
		return s.Mesh.ClientOf(h).HeadLog(ctx)
	}
	log := api.HeadLog{System: hostlog.System(), Recent: s.RecentLog.String()}
	var err error
	if log.Journal, err = hostlog.Journal(ctx); err != nil {
		log.NoJournal = err.Error()
	}
	return log, nil
}
