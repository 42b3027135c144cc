package server

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
)

// rowColumn is a column by which a [NodeTable] can be sorted.
type rowColumn struct {
	compare func(a, b *api.NodeRow) int // for rows that have a value
	isEmpty rowTest                     // nil if every row has a value
}

var rowColumns = map[string]rowColumn{
	"name":    {compare: func(a, b *api.NodeRow) int { return hostlist.Natural(a.Name, b.Name) }},
	"group":   {compare: func(a, b *api.NodeRow) int { return hostlist.Natural(a.Group, b.Group) }},
	"osimage": {compare: func(a, b *api.NodeRow) int { return hostlist.Natural(a.OSImage, b.OSImage) }},
	"state": {compare: func(a, b *api.NodeRow) int {
		return slices.Index(api.CountedStates, a.State) - slices.Index(api.CountedStates, b.State)
	}},
	"version": {
		compare: func(a, b *api.NodeRow) int { return cmp.Compare(a.Version, b.Version) },
		isEmpty: func(r *api.NodeRow) bool { return r.Version == "" },
	},
	"address": {
		compare: func(a, b *api.NodeRow) int { return a.Addresses[0].Address.Compare(b.Addresses[0].Address) },
		isEmpty: func(r *api.NodeRow) bool { return len(r.Addresses) == 0 },
	},
	"mac": {
		compare: func(a, b *api.NodeRow) int { return cmp.Compare(a.MACs[0], b.MACs[0]) },
		isEmpty: func(r *api.NodeRow) bool { return len(r.MACs) == 0 },
	},
	"tags": {
		compare: func(a, b *api.NodeRow) int { return slices.CompareFunc(a.Tags, b.Tags, hostlist.Natural) },
		isEmpty: func(r *api.NodeRow) bool { return len(r.Tags) == 0 },
	},
	"comment": {
		compare: func(a, b *api.NodeRow) int { return hostlist.Natural(a.Comment, b.Comment) },
		isEmpty: func(r *api.NodeRow) bool { return r.Comment == "" },
	},
}

func (c rowColumn) hasValue(r *api.NodeRow) bool { return c.isEmpty == nil || !c.isEmpty(r) }

// order returns the order of rows by the column. In both directions, empty cells come last, and equal rows are sorted by name.
func (c rowColumn) order(descending bool) func(a, b *api.NodeRow) int {
	direction := 1
	if descending {
		direction = -1
	}
	return func(a, b *api.NodeRow) int {
		switch {
		case c.hasValue(a) && c.hasValue(b):
			if order := c.compare(a, b); order != 0 {
				return direction * order
			}
		case c.hasValue(a):
			return -1
		case c.hasValue(b):
			return 1
		}
		return hostlist.Natural(a.Name, b.Name)
	}
}
