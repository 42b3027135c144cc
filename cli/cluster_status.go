package cli

import (
	"context"
	_ "embed"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
)

func statusCommand(a *app) *cobra.Command {
	var (
		out   output
		check bool
	)
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster and all known problems",
		Long: `Show the state of the cluster on one screen: the heads and their quorum, the DHCP
server of each network, the images and the heads with a copy, and the states of the
nodes: see luna node status --help. A line Rollout shows who redeploys nodes at the
moment, and how many are done.

The last section lists all known problems: of heads (not reachable, a disk that is
more than 90 % full, a clock that differs by more than 2 s), of images and networks,
and of nodes (the states failed, looping, stalled and down, and errors of scripts and
BMCs).

The exit status is 0 if a head answers. With --check, the exit status is 1 if there is
a problem. Use --check for monitoring.`,
		Example: `  luna status
  luna status --check
  luna status -o json | jq -r '.node_problems[].nodes[]'`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			status, err := s.Status(ctx)
			if err != nil {
				return err
			}
			columns, _ := terminal.Size(s.stdout())
			err = out.text(s.stdout(), status, view.StatusText(status, out.isPlain(), columns))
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
