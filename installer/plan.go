package installer

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/clustervision/luna/plan"
)

// parsePlan parses a plan.
func parsePlan(data []byte, node string) (plan.Plan, error) {
	var p plan.Plan
	if err := json.Unmarshal(data, &p); err != nil {
		return p, fmt.Errorf("the plan of %d bytes is damaged: %w", len(data), err)
	}
	if p.Version != plan.Version {
		return p, fmt.Errorf("the plan has version %d, but this luna-install supports version %d: restart the node", p.Version, plan.Version)
	}
	if p.RootType == plan.RootDisk && p.Disks == nil {
		return p, errors.New("the plan has the root on disk, but no disk layout")
	}
	if p.Node != node {
		return p, fmt.Errorf("the plan is for node %q, but this is node %q", p.Node, node)
	}
	return p, nil
}
