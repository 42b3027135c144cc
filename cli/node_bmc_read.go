package cli

import (
	"context"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/hardware"
)

// printBMCLogs is luna node bmc --log.
func printBMCLogs(ctx context.Context, s *session, out *output, request api.PowerRequest) error {
	request.Do = string(bmc.ReadLog)
	results, err := askBMCs(ctx, s, request)
	if err != nil {
		return err
	}
	events := []view.NodeEvent{}
	var empty []string
	for _, r := range results {
		if r.Reading == nil {
			continue
		}
		if len(r.Reading.Events) == 0 {
			empty = append(empty, r.Node)
		}
		for _, e := range r.Reading.Events {
			events = append(events, view.NodeEvent{Node: r.Node, BMCEvent: e})
		}
	}
	if err := out.print(s.stdout(), events, func() *view.Table { return view.BMCEventsTable(events) }); err != nil {
		return err
	}
	if len(empty) > 0 && out.isTable() {
		notices(s, []string{"no events for " + hostlist.Compress(empty)})
	}
	return printFailures(s, results)
}

// printBIOSDifferences is luna node bmc --bios. Only the errors of selected nodes count.
func printBIOSDifferences(ctx context.Context, s *session, out *output, request api.PowerRequest) error {
	nodes, err := s.NodesNamed(ctx, s.name)
	if err != nil {
		return err
	}
	request.Do = string(bmc.ReadBIOS)
	results, err := askBMCs(ctx, s, request)
	if err != nil {
		return err
	}
	groupOf := map[string]string{}
	for _, n := range nodes {
		groupOf[n.Name] = n.Group
	}
	byGroup := map[string][]api.PowerResult{}
	for _, r := range results {
		byGroup[groupOf[r.Node]] = append(byGroup[groupOf[r.Node]], r)
	}
	groups := []hardware.GroupBIOS{}
	var summaries []string
	for _, name := range slices.Sorted(maps.Keys(byGroup)) {
		g, err := compareWithGroup(ctx, s, request, name, byGroup[name])
		if err != nil {
			return err
		}
		groups = append(groups, g)
		summaries = append(summaries, view.BIOSSummary(g))
	}
	if err := out.print(s.stdout(), groups, func() *view.Table { return view.BIOSTable(groups) }); err != nil {
		return err
	}
	if out.isTable() {
		notices(s, summaries)
	}
	return printFailures(s, results)
}

// compareWithGroup compares the results of the selected nodes with the other nodes of their group.
func compareWithGroup(ctx context.Context, s *session, request api.PowerRequest, group string, results []api.PowerResult) (hardware.GroupBIOS, error) {
	selected := map[string]bool{}
	for _, r := range results {
		selected[r.Node] = true
	}
	others, err := askUnselected(ctx, s, request, group, selected)
	if err != nil {
		return hardware.GroupBIOS{}, err
	}
	settings := map[string]map[string]string{}
	var unreported []string
	for _, r := range slices.Concat(results, others) {
		if r.Reading == nil {
			unreported = append(unreported, r.Node)
		} else {
			settings[r.Node] = r.Reading.BIOS
		}
	}
	g := hardware.CompareBIOS(settings, selected)
	g.Group = group
	g.Unreported = hostlist.Compress(unreported)
	return g, nil
}

// askUnselected asks the other BMCs of a group. These BMCs never get a refused login again.
func askUnselected(ctx context.Context, s *session, request api.PowerRequest, group string, selected map[string]bool) ([]api.PowerResult, error) {
	members, err := s.Nodes(ctx, group)
	var names []string
	for _, n := range members {
		if !selected[n.Name] {
			names = append(names, n.Name)
		}
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	request.Retry = false
	request.Background = true
	others := *s
	others.name = hostlist.Compress(names)
	return askBMCs(ctx, &others, request)
}
