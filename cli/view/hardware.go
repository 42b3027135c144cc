package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/node/hardware"
)

// HardwareText returns the output of luna node hardware. Each difference is one line, for grep.
func HardwareText(groups []hardware.GroupHardware) string {
	var blocks []string
	for _, g := range groups {
		lines := []string{fmt.Sprintf("group %s, reports of %s", g.Group, nodesText(g.Reported))}
		for _, f := range g.Usual {
			lines = append(lines, "  "+factLine(f))
		}
		for _, d := range g.Differences {
			line := fmt.Sprintf("  DIFFERENT %s %s: %s", d.Nodes, d.Fact, d.Value)
			if d.Places != nil {
				line += " (check " + strings.Join(d.Places, ", ") + ")"
			} else if d.Usual == "" {
				line += " (the group has no usual value)"
			}
			lines = append(lines, line)
		}
		if len(g.Differences) == 0 && g.Reported > 0 {
			lines = append(lines, "  no differences")
		}
		if g.Unreported != "" {
			lines = append(lines, "  no report yet from "+g.Unreported)
		}
		blocks = append(blocks, strings.Join(lines, "\n")+"\n")
	}
	return cmp.Or(strings.Join(blocks, "\n"), "no nodes\n")
}

func factLine(f hardware.Fact) string { return fmt.Sprintf("%-7s %s", f.Name, f.Value) }

// hardwareLines returns a line for each fact.
func hardwareLines(h *api.NodeHardware) []string {
	return lists.Map(hardware.Facts(h.Hardware), factLine)
}
