package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
)

func osimagePromote(a *app) *cobra.Command {
	var version string
	c := named(&cobra.Command{
		Use:   "promote NAME [VERSION]",
		Short: "Let all groups boot a version of a staged osimage",
		Long: `Promote a version of a staged osimage for all groups, without a canary. Each node gets it at
its next installation, unless it is pinned. VERSION is the newest build by default, and the
first digits of its ID are enough. luna undo reverts a promotion.

With staged=yes, nodes boot only promoted versions. luna node redeploy promotes the newest
build for a group when its canary is healthy, so you need this command only to skip that test.`,
		Example: `  luna osimage promote compute
  luna osimage promote compute 5f0c2a9b`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			w, err := s.Promote(ctx, s.name, version)
			if err == nil && w.Entry == 0 && !s.DryRun {
				s.note("nothing was changed: the version is already promoted for all groups")
			}
			return s.done(w, err)
		}),
	})
	checkName := c.Args
	c.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) < 2 {
			return checkName(cmd, args)
		}
		version = args[1]
		if version == "" { // an empty variable of a script must not promote the newest build
			return errors.New("argument VERSION: the version is empty")
		}
		return checkName(cmd, slices.Delete(slices.Clone(args), 1, 2))
	}
	return c
}
