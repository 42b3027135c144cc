package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func clusterSafe(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:         "safe [HEAD]",
		Annotations: arguments("head"),
		Short:       "Check whether a head can be stopped",
		Long: `Check whether a head can be stopped now without harm. Without HEAD, the command checks
the answering head. A head can be stopped if

  - the remaining heads have a quorum and all changes,
  - the remaining heads have all its images, and reach all its networks,
  - no node boots from the head.

The exit status is 0 if the head can be stopped. Otherwise the exit status is 1, and
the command prints the reasons.`,
		Example: `  luna cluster safe h2 && ssh h2 reboot`,
		Args:    optionalArgument,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if s.name == "" {
				self, err := s.Self(ctx)
				if err != nil {
					return err
				}
				s.name = self.Name
			}
			safety, err := s.Safe(ctx, s.name)
			if err != nil {
				return err
			}
			err = out.text(s.stdout(), safety, string(render("safe", safety)))
			if err == nil && !safety.Safe {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.show(c)
	return c
}
