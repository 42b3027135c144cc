package api

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"

	"github.com/clustervision/luna/api/redact"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
)

// Report has the files for a bug report, without secrets.
type Report struct {
	Files   map[string]string `json:"files" doc:"contents by the name of the file; names and formats can change with each release"`
	Missing map[string]string `json:"missing" doc:"reasons for missing and incomplete parts, by the name of the part"`
}

// ReportBackend is a Backend with the logs of heads.
type ReportBackend interface {
	// HeadLog returns the log of a head. Nil means the local head.
	HeadLog(ctx context.Context, h *inventory.Head) (HeadLog, error)
}

// HeadLog is the contribution of a head to a report. Only heads receive a HeadLog, because the texts can contain secrets.
type HeadLog struct {
	System    string `json:"system"`
	Recent    string `json:"recent"`
	Journal   string `json:"journal"`
	NoJournal string `json:"no_journal"` // reason for an empty Journal
	Change    uint64 `json:"change"`     // number of the newest change on a remote head
}

const headLog = commands + "/log"

func reportRoutes(s *server) {
	on(s, RoleAdmin, "GET", "/v1/report", "Collect the data for a bug report, without secrets", func(ctx context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; the nodes with a problem by default"`
	},
	) (*body[Report], error) {
		var names []string
		if in.Names != "" {
			nodes, err := selectNodes(backend(ctx).View(), "", in.Names)
			if err != nil {
				return nil, err
			}
			for _, n := range nodes {
				names = append(names, n.Name)
			}
		}
		reveal(ctx, true) // a console can show secrets that Luna does not know
		r, err := (&reporter{draft: newDraft(), b: backend(ctx)}).collect(ctx, names)
		return &body[Report]{r}, err
	})
	on(s, RoleHead, "GET", headLog, "Show the recent log of this head", func(ctx context.Context, _ *none) (*body[HeadLog], error) {
		log, err := backend(ctx).HeadLog(ctx, nil)
		log.Change = newestChange(backend(ctx).View())
		return &body[HeadLog]{log}, err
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
	*draft
	b       Backend
	changes sync.Map // HeadLog.Change by the name of the head
}

func (r *reporter) collect(ctx context.Context, names []string) (Report, error) {
	limited, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	inv := r.b.View()
	r.addCluster(limited, inv)
	for h := range inv.Heads() {
		r.addHead(limited, h)
	}
	r.add("states.json", func() (any, error) {
		states := r.b.States(limited, names)
		r.addNodes(limited, inv, r.nodesOf(states, names != nil))
		return states, nil
	})
	trees, missing := r.wait(limited)
	for head, change := range r.changes.Range {
		isBehind := func() bool { return change.(uint64) > newestChange(r.b.View()) }
		if isBehind() && r.b.Fresh(ctx) != nil {
			return Report{}, inventory.Errorf(inventory.KindUnavailable, "", "", "head '%s' has newer changes, so this head may not know all secrets: make the report there", head)
		}
	}
	redact.Clean(r.b.View(), map[string]any{"files": trees, "missing": missing}) // the state is newer than all texts
	return reportOf(trees, missing), nil
}

func (r *reporter) addCluster(ctx context.Context, inv *inventory.Inventory) {
	r.add("head.json", func() (any, error) { return r.b.Self(ctx) })
	r.add("status.json", func() (any, error) { return r.b.Status(ctx) })
	r.add("why.json", func() (any, error) { return r.b.Why(ctx, nil), nil })
	r.add("unknown-machines.json", func() (any, error) { return r.b.Machines(ctx), nil })
	r.add("changes.json", func() (any, error) {
		entries := collect(inv.Entries(), entryOf).Body
		return entries[:min(len(entries), reportChanges)], nil
	})
	r.addPublic("settings/cluster.json", func() (any, error) { return clusterOf(inv) })
	addSettings(r.draft, inv, "network", networkOf)
	addSettings(r.draft, inv, "osimage", osimageOf)
	addSettings(r.draft, inv, "bmcsetup", bmcsetupOf)
	addSettings(r.draft, inv, "group", groupOf)
	addSettings(r.draft, inv, "switch", switchOf)
	addSettings(r.draft, inv, "file", func(_ *inventory.Inventory, f *inventory.File) FileInfo { return fileInfoOf(f) })
}

func addSettings[S, W any](d *draft, inv *inventory.Inventory, object string, render func(*inventory.Inventory, *S) W) {
	d.addPublic("settings/"+inventory.SectionOf(object)+".json", func() (any, error) {
		all := []W{}
		for o := range inv.All(object) {
			all = append(all, render(inv, o.(*S)))
		}
		return all, nil
	})
}

func (r *reporter) addHead(ctx context.Context, h *inventory.Head) {
	dir := "heads/" + h.Name + "/"
	r.add(dir+"safe.json", func() (any, error) { return r.b.Safe(ctx, h.Name) })
	r.add(dir+"log.txt", func() (any, error) {
		log, err := r.b.HeadLog(ctx, h)
		if err != nil {
			return nil, err
		}
		r.changes.Store(h.Name, log.Change)
		r.add(dir+"version.json", func() (any, error) { return map[string]string{"version": h.Version, "system": log.System}, nil })
		if log.NoJournal != "" {
			r.lacks(dir+"journal.txt", log.NoJournal)
		} else {
			r.add(dir+"journal.txt", func() (any, error) { return log.Journal, nil })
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
		r.add("why-nodes.json", func() (any, error) { return r.b.Why(ctx, names), nil })
		r.add("hardware.json", func() (any, error) { return hardware.Compare(inv, nodes), nil })
	}
}

func (r *reporter) addNode(ctx context.Context, inv *inventory.Inventory, n *inventory.Node) {
	dir := "nodes/" + n.Name + "/"
	r.addPublic(dir+"node.json", func() (any, error) {
		node := newNodeRenderer(inv).node(n)
		node.Initrd = initrdOf(inv, n)
		node.Hardware = hardwareOf(inv, n)
		return node, nil
	})
	r.add(dir+"boots.json", func() (any, error) { return state.StatusOf(inv, n), nil })
	r.add(dir+"events.json", func() (any, error) { return lastEvents(r.b.Events(ctx, EventQuery{Node: n.Name})), nil })
	r.add(dir+"console.txt", func() (any, error) {
		lines := r.b.Lines(ctx, n.Name)
		if len(lines) == 0 {
			return nil, errors.New("no reachable head has recorded the console: see the field console of the group")
		}
		return strings.Join(lines, "\n"), nil
	})
}

// HeadLog returns the log of the head behind the client, for another head.
func (c *Client) HeadLog(ctx context.Context) (HeadLog, error) {
	return fetch[HeadLog](ctx, c, "GET", headLog, nil)
}

// Report returns the data for a bug report. An empty selection means the nodes with a problem.
func (c *Client) Report(ctx context.Context, names string) (Report, error) {
	return fetch[Report](ctx, c, "GET", "/v1/report?names="+url.QueryEscape(names), nil)
}

// ReducedReport is like Report, for the role reader, and for a head whose report fails. The client does not know the secrets, so the result has no free text.
func (c *Client) ReducedReport(ctx context.Context, names string) Report {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	d := newDraft()
	get := func(name, path string) {
		d.addPublic(name, func() (any, error) { return fetch[any](ctx, c, "GET", path, nil) })
	}
	for _, name := range []string{"head", "status", "why"} {
		get(name+".json", "/v1/"+name)
	}
	for _, name := range []string{"cluster", "networks", "osimages", "bmcsetups", "groups", "switches"} {
		get("settings/"+name+".json", "/v1/"+name)
	}
	d.addPublic("changes.json", func() (any, error) { return c.Log(ctx, "", "", reportChanges) })
	d.addPublic("states.json", func() (any, error) {
		states, err := c.States(ctx, names)
		for _, node := range d.nodesOf(states, names != "") {
			get("nodes/"+node+"/node.json", p("/v1/nodes/%s", node))
			d.addPublic("nodes/"+node+"/events.json", func() (any, error) {
				events, err := c.Events(ctx, EventQuery{Node: node})
				return lastEvents(events), err
			})
		}
		return states, err
	})
	return reportOf(d.wait(ctx))
}
