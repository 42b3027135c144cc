package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/syntax12"
)

func osimageRollback(a *app) *cobra.Command {
	var to string
	c := named(&cobra.Command{
		Use:   "rollback NAME",
		Short: "Let the nodes boot the previous version of an osimage",
		Long: `Take back the last promotion. The groups that have this version return to their previous one,
which each node gets at its next installation, unless it is pinned. If a canary has got a draft
since that promotion, and has not passed, the command rolls back only this draft. Other drafts
and the image directory do not change.

With --to, roll back all versions after VERSION, drafts included. Each group returns to the
last one that it still has. The first digits of its ID are enough. luna undo reverts a rollback.`,
		Example: `  luna osimage rollback compute
  luna osimage rollback compute --to 5f0c2a9b`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if s.given("to") && to == "" {
				return usagef("argument --to: the version is empty")
			}
			w, err := s.Rollback(ctx, s.name, to)
			if err == nil && w.Entry == 0 && !s.DryRun {
				s.note("nothing was changed: the osimage has no later version")
			}
			return s.done(w, err)
		}),
	})
	c.Flags().StringVar(&to, "to", "", "ID of the last version that is not to be rolled back")
	syntax12.Modern(c, "to")
	return c
}
