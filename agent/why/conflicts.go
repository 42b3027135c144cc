package why

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/doctor"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/node/state"
)

// maxProbed limits the nodes whose addresses a request looks for on the segment. luna doctor looks for all addresses.
const maxProbed = 256

// conflictChecks keeps the last result for the whole cluster, because an open web page asks every few seconds.
type conflictChecks struct {
	mu       sync.Mutex
	at       time.Time
	warnings []finding.Warning
}

// find returns the address conflicts of the selected nodes. In a large cluster without a selection, nodes with problems come first.
func (c *conflictChecks) find(ctx context.Context, d *doctor.Doctor, selected []string, states []state.NodeState) []finding.Warning {
	if selected != nil {
		return d.ConflictFindings(ctx, selected[:min(len(selected), maxProbed)])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > selectedAge {
		nodes := withProblem(states)
		for _, s := range states[:min(len(states), maxProbed)] {
			if len(nodes) < maxProbed && !slices.Contains(nodes, s.Name) {
				nodes = append(nodes, s.Name)
			}
		}
		c.warnings = d.ConflictFindings(ctx, nodes[:min(len(nodes), maxProbed)])
		c.at = time.Now()
	}
	return c.warnings
}
