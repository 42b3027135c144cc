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
		Long: `Roll back the newest version. At its next installation, each node gets the newest earlier
version that has run, or else the previous one. The command skips versions that have failed
on their canaries. If the osimage is staged, it also rolls back the drafts that no node has
tried. Groups and nodes with the field version keep their version. The image directory does
not change, and the next build of a changed directory takes effect as usual.

With --to, roll back all versions that are newer than VERSION. VERSION can be a rolled-back
version, and the first digits of its ID are enough. luna undo reverts a rollback.`,
		Example: `  luna osimage rollback compute
  luna osimage rollback compute --to 5f0c2a9b`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if s.given("to") && to == "" {
				return usagef("argument --to: the version is empty")
			}
			w, err := s.Rollback(ctx, s.name, to)
			if err == nil && w.Entry == 0 && !s.DryRun {
				s.note("nothing was changed: nodes already boot this version")
			}
			return s.done(w, err)
		}),
	})
	c.Flags().StringVar(&to, "to", "", "ID of the version that the nodes boot from now on")
	syntax12.Modern(c, "to")
	return c
}
