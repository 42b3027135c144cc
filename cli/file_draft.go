package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

const aboutDraftNames = `
Without PATH, the command takes all drafts. A PATH that ends with a slash stands for the
drafts of the scope below it.
`

// namedDrafts returns the drafts that the command names, or all drafts.
func namedDrafts(ctx context.Context, s *session, scope *fileScope) (name string, drafts []api.FileDraft, _ error) {
	of, path, err := scope.split(ctx, s)
	if err != nil {
		return "", nil, err
	}
	if of+path != "" {
		name = inventory.FileName(of, cmp.Or(path, "/"))
	}
	drafts, err = s.FileDrafts(ctx, name)
	return name, drafts, explainFile(ctx, s, err)
}

func fileDiff(a *app) *cobra.Command {
	var out output
	var scope fileScope
	c := &cobra.Command{
		Use:         "diff [PATH]",
		Annotations: arguments("file"),
		Short:       "Show how the drafts differ from the promoted files",
		Long: `Show how the drafts differ from the promoted files, which booting nodes get. The content
of a secret file stays hidden.
` + aboutDraftNames,
		Example: "  luna file diff\n  luna file diff /etc/motd",
		Args:    cobra.MaximumNArgs(1),
		RunE: a.do(func(ctx context.Context, s *session) error {
			_, drafts, err := namedDrafts(ctx, s, &scope)
			if err != nil {
				return err
			}
			if !out.isTable() {
				return out.print(s.stdout(), nonNil(drafts), nil)
			}
			return s.showChanges(view.FormatTable, lists.Map(drafts, func(d api.FileDraft) api.Change { return d.Change }))
		}),
	}
	scope.declare(c, "the file for this node")
	out.show(c)
	return c
}

func filePromote(a *app) *cobra.Command {
	var scope fileScope
	var p api.FilePromotion
	c := &cobra.Command{
		Use:         "promote [PATH]",
		Annotations: arguments("file"),
		Short:       "Let booting nodes get the drafts of files, without a canary",
		Long: `Let booting nodes get the drafts of files, although no node has tried them. While a node
is running, luna node sync is safer: it tries the drafts on one node, and then promotes them.
` + aboutDraftNames,
		Example: "  luna file promote\n  luna file promote /etc/sysctl.d/ --group gpu",
		Args:    cobra.MaximumNArgs(1),
		RunE: a.do(func(ctx context.Context, s *session) error {
			name, drafts, err := namedDrafts(ctx, s, &scope)
			if err != nil {
				return err
			}
			if len(drafts) == 0 {
				s.note("no draft is waiting")
				return nil
			}
			if name != "" {
				p.Names = []string{name}
			}
			return s.done(s.PromoteFiles(ctx, p))
		}),
	}
	scope.declare(c, "the file for this node")
	c.Flags().BoolVar(&p.Overrule, "overrule", false, "also promote the drafts that have failed on a node, or have no result there")
	return c
}
