package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/node/hardware"
)

// BIOSTable returns the settings in which nodes differ from their groups.
func BIOSTable(groups []hardware.GroupBIOS) *Table {
	t := &Table{Header: []string{"Group", "Nodes", "Setting", "Value", "Usual value"}}
	for _, g := range groups {
		for _, d := range g.Differences {
			t.Add(g.Group, d.Nodes, d.Fact, d.Value, cmp.Or(d.Usual, "(none)"))
		}
	}
	return t
}

// BIOSSummary describes the extent of a comparison.
func BIOSSummary(g hardware.GroupBIOS) string {
	text := fmt.Sprintf("group %s: settings of %s", g.Group, nodesText(g.Reported))
	if g.Reported < 2 {
		text += ", too few for a comparison"
	} else {
		text += ", " + plural.Count(len(g.Differences), "difference", "differences")
	}
	if g.Unreported != "" {
		text += "; no settings from " + g.Unreported
	}
	if len(g.Individual) > 0 {
		text += "; different on every node: " + strings.Join(g.Individual, ", ")
	}
	return text
}

// NodeEvent is an event of the BMC of a node.
type NodeEvent struct {
	Node string `json:"node"`
	api.BMCEvent
}

// BMCEventsTable returns the events of BMCs.
func BMCEventsTable(events []NodeEvent) *Table {
	t := &Table{Header: []string{"Node", "Time (UTC)", "Severity", "Event"}}
	for _, e := range events {
		at := "unknown"
		if !e.Time.IsZero() {
			at = e.Time.UTC().Format(time.DateTime)
		}
		t.Add(e.Node, at, e.Severity, e.Message)
	}
	return t
}
