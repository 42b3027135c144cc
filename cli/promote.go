package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func osimagePromote(a *app) *cobra.Command {
	c := named(&cobra.Command{
		Use:   "promote NAME [VERSION]",
		Short: "Let all groups boot a version of an osimage",
		Long: `Promote a version of an osimage for all groups, without a canary. Each node gets it at
its next installation, unless it is pinned. The first digits of VERSION are enough. By
default it is the newest build that is not rolled back, unless a canary has got that one and has
not passed. luna undo reverts a promotion.

luna node redeploy %GROUP promotes the newest build for a group when its canary is healthy,
so you need this command only to skip that test, or to take a rollback back.`,
		Example: `  luna osimage promote compute
  luna osimage promote compute 5f0c2a9b`,
	})
	withOperands(a, c, 1, func(ctx context.Context, s *session, version []string) error {
		w, err := s.Promote(ctx, s.name, version[0])
		if err == nil && w.Entry == 0 && !s.DryRun {
			s.note("nothing was changed: the version is already promoted for all groups")
		}
		return s.done(w, err)
	})
	return c
}
