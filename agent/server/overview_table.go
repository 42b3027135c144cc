package server

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

const rowsPerPage = 100

type nodeTableQuery struct {
	Search  string `query:"search" maxLength:"1000" doc:"a part of a name, an address, a comment or a reason for maintenance; or a list of hostlists, patterns with * and ?, IP addresses, subnets and MAC addresses"`
	State   string `query:"state" doc:"only nodes in this state"`
	Group   string `query:"group" doc:"only nodes of this group"`
	OSImage string `query:"osimage" doc:"only nodes with this osimage"`
	Tag     string `query:"tag" doc:"only nodes with this tag"`
	Sort    string `query:"sort" enum:"name,state,group,osimage,version,address,mac,tags,comment" default:"name" doc:"column to sort by; the most urgent state is the first"`
	Order   string `query:"order" enum:"asc,desc" default:"asc" doc:"nodes without a value are the last in both orders"`
	Page    int    `query:"page" minimum:"1" default:"1" doc:"number of the page"`
}

func (s *Server) nodeTable(ctx context.Context, q *nodeTableQuery) (api.NodeTable, error) {
	rows, _ := recently(ctx, s, "rows", func() ([]api.NodeRow, error) {
		states := s.Reporter.BriefStates(ctx, nil)
		return nodeRowsOf(s.Mesh.View(), states), nil
	})
	return q.table(rows)
}

func nodeRowsOf(inv *inventory.Inventory, states []state.NodeState) []api.NodeRow {
	renderer := newNodeRenderer(inv)
	rows := make([]api.NodeRow, 0, len(states))
	for _, s := range states {
		n, ok := inv.Node(s.Name)
		if !ok {
			continue // deleted a moment ago
		}
		g := renderer.group(n.Group)
		row := api.NodeRow{Name: n.Name, State: api.CountsAs(s), Group: g.name, OSImage: g.osimage, Version: s.Version, Outdated: s.Outdated}
		row.Tags, row.Maintenance = n.Tags, n.Maintenance
		if n.Comment != nil {
			row.Comment = *n.Comment
		}
		row.Addresses = rowAddressesOf(inv, n, g.interfaces)
		if n.MAC != "" {
			row.MACs = append([]inventory.MAC{n.MAC}, n.OtherMACs...)
		}
		rows = append(rows, row)
	}
	return rows
}

// interfaceRanks puts the address by which people know a node before its other addresses.
var interfaceRanks = map[string]int{inventory.BootIF: -1, inventory.BMC: 1}

func rowAddressesOf(inv *inventory.Inventory, n *inventory.Node, interfaces []inventory.Interface) []api.NodeRowAddress {
	all := make([]api.NodeRowAddress, 0, len(interfaces))
	for _, i := range interfaces {
		addresses := n.Interfaces[i.ID]
		if i.Name == inventory.BMC {
			addresses = inv.BMCAddresses(n) // the BMC may belong to another node
		}
		for _, a := range []netip.Addr{addresses.V4, addresses.V6} {
			if a.IsValid() {
				all = append(all, api.NodeRowAddress{Interface: i.Name, Address: a})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b api.NodeRowAddress) int { return interfaceRanks[a.Interface] - interfaceRanks[b.Interface] })
	return all
}

// table filters and sorts the rows, and returns the requested page.
func (q *nodeTableQuery) table(rows []api.NodeRow) (api.NodeTable, error) {
	found, err := parseSearch(q.Search)
	if err != nil {
		return api.NodeTable{}, inventory.Errorf(inventory.KindInvalid, "", "", "%v", err)
	}
	t := api.NodeTable{Total: len(rows), Counts: map[string]int{}, Rows: []api.NodeRow{}}
	groups, images, tags := map[string]bool{}, map[string]bool{}, map[string]bool{}
	passes := func(filter, value string) bool { return filter == "" || filter == value }
	var matching []*api.NodeRow
	for i := range rows {
		r := &rows[i]
		groups[r.Group] = true
		images[r.OSImage] = true
		for _, tag := range r.Tags {
			tags[tag] = true
		}
		hasTag := q.Tag == "" || slices.Contains(r.Tags, q.Tag)
		if !passes(q.Group, r.Group) || !passes(q.OSImage, r.OSImage) || !hasTag || !found(r) {
			continue
		}
		t.Counts[r.State]++
		if passes(q.State, r.State) {
			matching = append(matching, r)
		}
	}
	slices.SortFunc(matching, rowColumns[q.Sort].order(q.Order == "desc"))

	t.Groups = filterChoices(groups)
	t.OSImages = filterChoices(images)
	t.Tags = filterChoices(tags)
	t.Matching = len(matching)
	t.Pages = max(1, (t.Matching+rowsPerPage-1)/rowsPerPage)
	t.Page = min(q.Page, t.Pages)
	first := (t.Page - 1) * rowsPerPage
	for _, r := range matching[first:min(first+rowsPerPage, t.Matching)] {
		t.Rows = append(t.Rows, *r)
	}
	return t, nil
}

func filterChoices(values map[string]bool) []string {
	delete(values, "")
	names := slices.AppendSeq([]string{}, maps.Keys(values))
	slices.SortFunc(names, hostlist.Natural)
	return names
}
