package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
)

func whyCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "why [NAME ...]",
		Short: "Explain why nodes do not boot or do not work",
		Long: `Explain the problems of nodes: the probable cause, the observations that led to the
cause, nodes with the same problem, the last change of the inventory before the
problem, and the commands against the problem. Without NAME, the command explains all
problems of the cluster, the worst first: also unknown machines and heads.

The heads observe the requests of the machines, the reports of the installer, the
switches, the BMCs and the answers to pings. docs/reference/diagnosis.md lists all
causes that the heads recognize.

NAME selects nodes like luna node show: a hostlist, %GROUP or @TAG.

Exit status: 0 no problem is known, 1 there are problems, 2 wrong usage or no answer of
a head, 255 a node does not exist.`,
		Example: `  luna why
  luna why node017
  luna why @rack6 -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			findings, err := s.Why(ctx, strings.Join(s.cmd.Flags().Args(), ","))
			if err != nil {
				return noAnswer(ctx, err)
			}
			err = out.text(s.stdout(), nonNil(findings), whyText(findings))
			if err == nil && len(findings) > 0 {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.list(c)
	return c
}

// whyText returns the findings for people, with lines of at most 80 columns.
func whyText(findings []api.Finding) string {
	if len(findings) == 0 {
		return "No problem is known.\n"
	}
	var b strings.Builder
	for i, f := range findings {
		if i > 0 {
			b.WriteString("\n")
		}
		writeFinding(&b, f)
	}
	return b.String()
}

// whyIndent is the indentation of the texts behind the labels of a finding.
const whyIndent = "          "

func writeFinding(b *strings.Builder, f api.Finding) {
	title := f.Problem
	if len(f.Nodes) > 0 {
		title = someNodes(f.Nodes) + ": " + title
	}
	if !f.Since.IsZero() {
		title += ", since " + shortTime(f.Since)
	}
	paragraph(b, "", "  ", title)
	row := func(label, text string) {
		paragraph(b, fmt.Sprintf("  %-*s", len(whyIndent)-2, label), whyIndent, text)
	}
	if f.Cause != f.Problem {
		row("Cause", f.Cause)
	}
	for i, e := range slices.Concat(f.Output, f.Evidence) {
		row(labelAt(i, "Seen"), e)
	}
	if len(f.Others) > 0 {
		row("Also", someNodes(f.Others)+" with the same problem")
	}
	if c := f.Change; c != nil {
		text := fmt.Sprintf("change %d by %s, %s: %s", c.ID, c.By, shortTime(c.Time), strings.Join(c.Objects, ", "))
		if len(c.Fields) > 0 {
			text += " (" + strings.Join(c.Fields, ", ") + ")"
		}
		row("Before", text)
	}
	for i, r := range f.Remedies { // people copy the commands, so the commands are not wrapped
		fmt.Fprintf(b, "  %-*s%s\n", len(whyIndent)-2, labelAt(i, "Try"), printable(r.Command))
		if r.Effect != "" {
			paragraph(b, whyIndent+"  ", whyIndent+"  ", r.Effect)
		}
	}
}

// labelAt returns the label for the first line of a list, and "" for the remaining lines.
func labelAt(i int, label string) string {
	if i > 0 {
		return ""
	}
	return label
}

// paragraph writes a text in lines of at most 80 columns. The first line begins with start, and the remaining lines with indent.
func paragraph(b *strings.Builder, start, indent, text string) {
	const columns = 80
	text = strings.Join(strings.Fields(printable(text)), " ")
	for _, line := range wrapLine(text, columns-max(len(start), len(indent))) {
		b.WriteString(start + line + "\n")
		start = indent
	}
}
