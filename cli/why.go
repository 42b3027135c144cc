package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/internal/view"
)

func whyCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "why [NAME ...]",
		Short: "Explain why nodes do not boot or do not work",
		Long: `Explain the problems of nodes: the probable cause, the observations that led to the
cause, nodes with the same problem, the changes of the inventory that can be the
cause, and the commands against the problem. Without NAME, the command explains all
problems of the cluster, the worst first: also unknown machines and heads.

The heads observe the requests of the machines, the reports of the installer, the
switches, the BMCs and the answers to pings. docs/reference/diagnosis.md lists all
causes that the heads recognize.

Exit status: 0 no problem is known, 1 there are problems, 2 wrong usage or no answer of
a head, 255 a node does not exist.
`,
		Annotations: selectingNodes(),
		Example: `  luna why
  luna why node017
  luna why @rack6 -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			findings, notes, err := s.WhyWithNotes(ctx, s.name)
			if err != nil {
				return noAnswer(ctx, err)
			}
			text := view.WhyText(findings)
			if len(notes) > 0 {
				text += "\n" + view.WhyText(notes)
			}
			err = out.text(s.stdout(), nonNil(findings), text)
			if err == nil && len(findings) > 0 {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.list(c)
	return c
}
