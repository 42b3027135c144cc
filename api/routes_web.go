package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// WebBackend provides the data of the web page.
type WebBackend interface {
	// WebLink returns a link to the web page. The link has the role reader, and a limited lifetime.
	WebLink(ctx context.Context, by Caller) (WebLink, error)
}

// WebLink is a link to the web page of a head.
type WebLink struct {
	URL         string    `json:"url" doc:"address of the page with the key; every head accepts the key"`
	Expires     time.Time `json:"expires"`
	Fingerprint string    `json:"fingerprint,omitempty" doc:"SHA-256 of the head's certificate, if browsers cannot verify the certificate"`
}

// Overview has the states of all nodes in a compact form, because the web page loads the states every two seconds.
type Overview struct {
	Head    string            `json:"head" doc:"name of the answering head"`
	Time    time.Time         `json:"time" doc:"clock of the answering head"`
	Total   int               `json:"total" doc:"number of nodes"`
	Counts  map[string]int    `json:"counts" doc:"number of nodes in each state"`
	Rows    []OverviewRow     `json:"rows"`
	Booting int               `json:"booting" doc:"nodes that boot, have a problem, or have finished their boot in the last 15 minutes"`
	Stages  map[string]int    `json:"stages" doc:"number of these nodes by their last stage; node.up for a finished boot"`
	Slowest []state.NodeState `json:"slowest" doc:"booting nodes that have been booting for the longest time, at most 20"`

	Groups []GroupProgress `json:"groups,omitempty" doc:"progress towards the target versions"`
}

// OverviewRow has the nodes of a group, a tag or a switch.
type OverviewRow struct {
	Name   string   `json:"name" doc:"name of the group, the tag or the switch; empty for nodes without a tag or a switch"`
	Nodes  []string `json:"nodes"`
	States string   `json:"states" doc:"a letter for each node: f failed, l looping, s stalled, d down, b booting, v service, e netboot, n new, o off, i booted, u up, m in maintenance"`
}

// stateLetters are the letters of OverviewRow.States.
var stateLetters = map[string]byte{
	state.Failed: 'f', state.Looping: 'l', state.Stalled: 's', state.Down: 'd', state.Booting: 'b', state.Service: 'v', state.New: 'n',
	state.Off: 'o', state.Booted: 'i', state.Up: 'u', state.Netboot: 'e', NodeMaintenance: 'm',
}

const (
	recentBoot = 15 * time.Minute // Overview.Booting contains finished boots of this age
	maxSlowest = 20
)

func (s *server) web() {
	on(s, RoleReader, "GET", "/v1/overview/nodes", "Show one page of the filtered and sorted table of nodes", s.nodeTable)
	on(s, RoleReader, "POST", "/v1/web-links", "Create a link to the web page", func(ctx context.Context, _ *none) (*body[WebLink], error) {
		l, err := backend(ctx).WebLink(ctx, caller(ctx))
		return &body[WebLink]{l}, err
	})
	on(s, RoleReader, "GET", "/v1/overview", "Show the states of all nodes in a compact form", func(ctx context.Context, in *struct {
		By string `query:"by" enum:"group,tag,switch" default:"group" doc:"a row for each group, tag or switch"`
	},
	) (*body[Overview], error) {
		return recently(ctx, "overview by "+in.By, func() (Overview, error) { return overview(ctx, in.By) })
	})
	on(s, RoleReader, "GET", "/v1/nodes/{name}/overview", "Show the hardware of a node, and its files without contents", func(ctx context.Context, in *named) (*body[NodeOverview], error) {
		inv := backend(ctx).View()
		n, ok := inv.Node(in.Name)
		if !ok {
			return nil, inventory.NotFound("node", in.Name)
		}
		return &body[NodeOverview]{nodeOverviewOf(inv, n)}, nil
	})
}

func overview(ctx context.Context, by string) (Overview, error) {
	self, err := backend(ctx).Self(ctx)
	if err != nil {
		return Overview{}, err
	}
	states := backend(ctx).States(ctx, nil)
	o := overviewOf(backend(ctx).View(), states, by, self.Time)
	o.Groups = progressOf(backend(ctx).View(), states, self.Time)
	o.Head = self.Name
	return o, nil
}

// overviewOf returns the overview of all nodes, with a row for each group, tag or switch.
func overviewOf(inv *inventory.Inventory, states []state.NodeState, by string, now time.Time) Overview {
	o := Overview{Time: now, Counts: map[string]int{}, Stages: map[string]int{}, Rows: []OverviewRow{}, Slowest: []state.NodeState{}}
	rows := map[string]*OverviewRow{}
	letters := map[string]*strings.Builder{}
	for _, s := range states {
		n, ok := inv.Node(s.Name)
		if !ok {
			continue // deleted a moment ago
		}
		o.Total++
		o.Counts[CountsAs(s)]++
		o.countBoot(s)
		for _, name := range rowsOf(inv, n, by) {
			if rows[name] == nil {
				rows[name], letters[name] = &OverviewRow{Name: name}, &strings.Builder{}
			}
			rows[name].Nodes = append(rows[name].Nodes, s.Name)
			letters[name].WriteByte(cmp.Or(stateLetters[CountsAs(s)], '?'))
		}
	}
	for name, r := range rows {
		r.States = letters[name].String()
		o.Rows = append(o.Rows, *r)
	}
	slices.SortFunc(o.Rows, func(a, b OverviewRow) int { return hostlist.Natural(a.Name, b.Name) })
	slices.SortStableFunc(o.Slowest, func(a, b state.NodeState) int { return a.Since.Compare(b.Since) })
	o.Slowest = o.Slowest[:min(len(o.Slowest), maxSlowest)]
	return o
}

// countBoot counts the node if the node boots, or has finished a boot recently.
func (o *Overview) countBoot(s state.NodeState) {
	stage := s.Stage
	switch CountsAs(s) {
	case state.Booting:
		o.Slowest = append(o.Slowest, s)
	case state.Failed, state.Looping, state.Stalled:
	case state.Booted:
		if !isStarting(s, o.Time) {
			return
		}
		stage = plan.StageSuccess // also of a local boot
	case state.Up:
		if o.Time.Sub(s.Since) > recentBoot {
			return
		}
		stage = inventory.StageUp
	default:
		return
	}
	o.Booting++
	o.Stages[stage]++
}

// rowsOf returns the names of the rows with the node.
func rowsOf(inv *inventory.Inventory, n *inventory.Node, by string) []string {
	switch {
	case by == "switch":
		return []string{nameOf(inv.SwitchByID(n.Switch))}
	case by == "tag" && len(n.Tags) > 0:
		return n.Tags
	case by == "tag":
		return []string{""}
	}
	return []string{nameOf(inv.GroupByID(n.Group))}
}

// WebLink creates a link to the web page.
func (c *Client) WebLink(ctx context.Context) (WebLink, error) {
	return fetch[WebLink](ctx, c, "POST", "/v1/web-links", nil)
}
