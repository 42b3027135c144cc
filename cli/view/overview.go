package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/plural"
)

// maxOverview is the maximum number of problems in the overview.
const maxOverview = 10

// Overview prints the screen of luna without arguments.
func (s *Screen) Overview(c api.ClusterStatus, machines int, now time.Time) {
	leader := "no head leads: changes are impossible"
	if c.Leader != "" {
		leader = c.Leader + " leads"
	}
	alive := 0
	for _, h := range c.Heads {
		if h.State == "alive" {
			alive++
		}
	}
	s.row([]int{10, s.width - 26}, "Heads", fmt.Sprintf("%d of %d alive, %s", alive, len(c.Heads), leader), now.Format("Mon 02 Jan 15:04"))
	s.row([]int{10}, "Nodes", strings.TrimSuffix(fmt.Sprintf("%d: %s", c.Nodes.Total, CountsText(c.Nodes)), ": "))
	for _, a := range c.PendingWipes {
		s.row([]int{10}, "Wipe", nodesText(len(a.Nodes))+": the next boot erases data; see luna status")
	}
	s.line("")
	rows := [][2]string{}
	for _, p := range c.Problems {
		text := p.Kind
		if p.Kind == api.ProblemIncomplete {
			text = "booted with a fault"
		}
		if p.Stage != "" {
			text += " at " + p.Stage
		}
		rows = append(rows, [2]string{fmt.Sprintf("%s %s: %s", nodesText(len(p.Nodes)), text, p.Reason), "luna why " + p.Nodes[0]})
	}
	for _, w := range c.Findings {
		rows = append(rows, [2]string{w.String()})
	}
	if machines > 0 {
		rows = append(rows, [2]string{fmt.Sprintf("unknown machines with DHCP requests: %d", machines), "luna node list --unknown"})
	}
	widths := []int{2, s.width - 28}
	if len(rows) == 0 {
		s.line("No problem is known.")
	} else {
		s.row([]int{s.width - 26}, "Problems", "Details")
	}
	for _, r := range rows[:min(maxOverview, len(rows))] {
		if r[1] == "" { // a warning contains the command
			s.row([]int{2}, "", r[0])
		} else {
			s.row(widths, "", r[0], r[1])
		}
	}
	if more := len(rows) - maxOverview; more > 0 {
		s.row(widths, "", plural.Count(more, "more problem", "more problems"), "luna status")
	}
	s.line("")
	for _, r := range [][2]string{
		{"Show", "luna status, node list, node status, node show, boot, events, log"},
		{"Change", "luna node set, undo; lpower"},
		{"Set up", "luna network, osimage, group, node add, import, apply"},
		{"Heads", "luna head list, head drain, cluster safe"},
		{"Help", "luna --help"},
	} {
		s.row([]int{10}, r[0], r[1])
	}
}
