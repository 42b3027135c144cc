package cli

import (
	"context"
	"errors"
	"log"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/slurm"
	"github.com/clustervision/luna/inventory"
)

const aboutSlurmPower = `Switch the nodes in the hostlist NAME for the power saving of Slurm. The programs
slurm-suspend and slurm-resume in /usr/lib/luna run this command. The role operator is
sufficient. An unknown name or a failed BMC does not stop the other nodes.

suspend shuts the nodes down, and never cuts the power. resume switches the nodes on.
If a node is already on, and Slurm waits for its boot, resume shuts the node down first,
and cuts the power after two minutes.
`

func nodeSlurmPower(a *app) *cobra.Command {
	return &cobra.Command{
		Use:         "slurm-power NAME suspend|resume",
		Annotations: arguments(takesSelection),
		Short:       "Shut idle nodes down or wake them; Slurm runs this command",
		Long:        aboutSlurmPower,
		Example:     `  luna node slurm-power node[001-004] suspend`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 || args[1] != "suspend" && args[1] != "resume" {
				return errors.New("the following arguments are required: NAME, and suspend or resume")
			}
			return nil
		},
		RunE: a.do(savePower),
	}
}

func savePower(ctx context.Context, s *session) error {
	if s.DryRun {
		return usagef("argument --dry-run: use lpower NAME shutdown --dry-run")
	}
	args := s.cmd.Flags().Args()
	s.name = args[0]
	names, err := inventory.ExpandNames("node", s.name)
	if err != nil {
		return err
	}
	lines := log.New(s.stdout(), "", 0)
	saver := slurm.Saver{Head: s.within(0), Control: slurm.Scontrol(), Log: func(line string) { lines.Print(line) }}
	if args[1] == "suspend" {
		return saver.Suspend(ctx, names)
	}
	return saver.Resume(ctx, names)
}
