package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func clusterStatus(a *app) *cobra.Command {
	var (
		out   output
		check bool
	)
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster and all known problems",
		Long: `Show the state of the cluster on one screen: the heads and their quorum, the DHCP
server of each network, the images and the heads with a copy, and the states of the
nodes: see luna node list --help.

The section "Wrong" lists all known problems: of heads (not reachable, a disk that is
more than 90 % full, a clock that differs by more than 2 s), of images and networks,
and of nodes (the states failed, looping, stalled and down, and errors of scripts and
BMCs).

The exit status is 0 if a head answers. With --check, the exit status is 1 if there is
a problem. Use --check for monitoring.`,
		Example: `  luna cluster status
  luna cluster status --check
  luna cluster status -o json | jq -r '.node_problems[].nodes[]'`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			status, err := s.Status(ctx)
			if err != nil {
				return err
			}
			err = out.text(s.stdout(), status, statusText(status))
			if err == nil && check && len(status.Warnings)+len(status.Problems) > 0 {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.show(c)
	c.Flags().BoolVar(&check, "check", false, "exit with status 1 if there is a problem")
	return c
}

func statusText(s api.ClusterStatus) string {
	data := struct {
		api.ClusterStatus
		Release, Tables string
		Hidden          int // number of the problems after maxProblems
		HiddenNodes     []string
	}{ClusterStatus: s}
	for _, p := range s.Problems[min(maxProblems, len(s.Problems)):] {
		data.Hidden, data.HiddenNodes = data.Hidden+1, append(data.HiddenNodes, p.Nodes...)
	}
	data.Problems = s.Problems[:len(s.Problems)-data.Hidden]
	release, mixed := releases(s.Heads)
	var tables strings.Builder
	section := func(title string, t *table) {
		if t.tight = true; len(t.rows) > 0 {
			fmt.Fprintf(&tables, "\n%s\n", title)
			_ = t.write(&tables) // a Builder returns no errors
		}
	}
	heads := &table{header: []string{"Name", "Address", "State", "Since", "Role", "Behind"}}
	if mixed {
		heads.header = append(heads.header, "Version")
	}
	for _, h := range s.Heads {
		role := headRole(h)
		if h.Leader {
			role += ", leads"
		}
		cells := []any{h.Name, h.Address, headState(h), shortTime(h.Since), role, behind(h, s.Heads), h.Version}
		heads.add(cells[:len(heads.header)]...)
	}
	section("Heads", heads)
	duties := &table{header: []string{"Duty", "On", "Holder"}}
	for _, d := range s.Duties {
		holder := cmp.Or(d.Holder, "NOBODY")
		for _, h := range s.Heads {
			if h.Name == d.Holder && h.State != "alive" { // without a leader the duty cannot move
				holder += ", " + headState(h)
			}
		}
		duties.add(d.Duty, d.On, holder)
	}
	section("Duties", duties)
	images := &table{header: []string{"Osimage", "Version", "Held by", "Missing on"}}
	for _, i := range s.Images {
		images.add(i.Name, cmp.Or(i.Version, "none"), inventory.CompressHostlist(i.Heads), inventory.CompressHostlist(i.Missing))
	}
	section("Images", images)
	data.Release, data.Tables = release, tables.String()
	return string(render("status", data))
}

// maxProblems is the maximum number of node problems in the output.
const maxProblems = 20

// maxHostlist is the maximum length of a hostlist in characters.
const maxHostlist = 100

// someNodes returns the nodes as a hostlist. A long hostlist is shortened to the first nodes and
// the number of further nodes.
func someNodes(nodes []string) string {
	all := inventory.CompressHostlist(nodes)
	if len(all) <= maxHostlist {
		return all
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	const shown = 5
	return fmt.Sprintf("%s and %d more nodes", inventory.CompressHostlist(nodes[:shown]), len(nodes)-shown)
}

// releases returns the release of luna on the heads, and reports whether the heads run different
// releases.
func releases(heads []api.Head) (words string, mixed bool) {
	var all []string
	for _, h := range heads {
		all = append(all, h.Version)
	}
	slices.Sort(all)
	if all = slices.Compact(all); len(all) == 1 {
		return "luna " + all[0], false
	}
	return fmt.Sprintf("%d releases of luna", len(all)), true
}

// shortTime returns a time without seconds. luna head show prints the full time.
func shortTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04")
}
