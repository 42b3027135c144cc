package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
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
		text := view.NewScreen(s.stdout())
		text.Overview(status, len(machines), time.Now())
		_, err = io.WriteString(s.stdout(), text.String())
		return err
	})
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || !terminal.Is(cmd.OutOrStdout()) {
			return chooseCommand(cmd, args)
		}
		err := show(cmd, args)
		if err == nil || cmd.Context().Err() != nil {
			return err
		}
		if err := cmd.Help(); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "\nThe state of the cluster is unknown: %s\n", terminal.Printable(err.Error()))
		return nil
	}
}
