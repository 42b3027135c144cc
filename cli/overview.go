package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
)

// overviewOrHelp returns the RunE function of luna without arguments. On a terminal, the function prints the overview
// of the cluster, or the help if no head answers.
func overviewOrHelp(a *app) func(*cobra.Command, []string) error {
	show := a.do(func(ctx context.Context, s *session) error {
		status, err := s.Status(ctx)
		if err != nil {
			return err
		}
		machines, err := s.Machines(ctx)
		if err != nil {
			return err
		}
		text := newScreen(s.stdout())
		text.overview(status, len(machines), time.Now())
		_, err = io.WriteString(s.stdout(), text.String())
		return err
	})
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || !isTerminal(cmd.OutOrStdout()) {
			return chooseCommand(cmd, args)
		}
		err := show(cmd, args)
		if err == nil || cmd.Context().Err() != nil {
			return err
		}
		if err := cmd.Help(); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "\nThe state of the cluster is unknown: %s\n", printable(err.Error()))
		return nil
	}
}

// maxOverview is the maximum number of problems in the overview.
const maxOverview = 10

func (s *screen) overview(c api.ClusterStatus, machines int, now time.Time) {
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
	s.row([]int{10}, "Nodes", strings.TrimSuffix(fmt.Sprintf("%d: %s", c.Nodes.Total, countsText(c.Nodes)), ": "))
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
	for _, w := range c.Warnings {
		rows = append(rows, [2]string{w})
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
		s.row(widths, "", fmt.Sprintf("%d more problems", more), "luna status")
	}
	s.line("")
	for _, r := range [][2]string{
		{"Show", "luna status, node list, node show, boot, log"},
		{"Change", "luna node change, undo; lpower"},
		{"Set up", "luna network, osimage, group, node add, import, apply"},
		{"Heads", "luna head list, head drain, cluster safe"},
		{"Help", "luna --help"},
	} {
		s.row([]int{10}, r[0], r[1])
	}
}
