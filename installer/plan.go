package installer

import (
	"encoding/json"
	"fmt"

	"github.com/clustervision/luna/boot"
)

// Features is a line with the parts of the plan that this installer supports. Heads find the line in the file of the program.
const Features = boot.InstallerMark

// parsePlan parses a plan. Unknown fields are ignored, because heads refuse a plan that needs more than [Features].
func parsePlan(data []byte, node string) (boot.Plan, error) {
	var p boot.Plan
	if err := json.Unmarshal(data, &p); err != nil {
		return p, fmt.Errorf("the plan of %d bytes is damaged: %w", len(data), err)
	}
	if p.Version != boot.PlanVersion {
		return p, fmt.Errorf("the plan has version %d, but this luna-install supports version %d: pack the image again to update its initrd", p.Version, boot.PlanVersion)
	}
	if p.Node != node {
		return p, fmt.Errorf("the plan is for node %q, but this is node %q", p.Node, node)
	}
	return p, nil
}
