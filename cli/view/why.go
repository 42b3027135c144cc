package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
)

// doctorIndent is the indentation of the texts behind the labels of the checks without a problem.
const doctorIndent = "           "

// DoctorText returns the result of a check for people, the problems first.
func DoctorText(r api.Checkup) string {
	var b strings.Builder
	for _, f := range r.Problems {
		writeFinding(&b, f)
		b.WriteString("\n")
	}
	row := func(label, text string) {
		paragraph(&b, fmt.Sprintf("%-*s", len(doctorIndent), label), doctorIndent, text)
	}
	for i, reason := range r.Unknown {
		row(labelAt(i, "No result"), reason)
	}
	if len(r.Passed) > 0 {
		row("Passed", strings.Join(r.Passed, ", "))
	}
	return b.String()
}

// WhyText returns the findings for people, with lines of at most 80 columns.
func WhyText(findings []api.Finding) string {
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

// shownObjects limits the objects of a change in the text.
const shownObjects = 10

func writeFinding(b *strings.Builder, f api.Finding) {
	title := f.Problem
	if len(f.Nodes) > 0 {
		title = SomeNodes(f.Nodes) + ": " + title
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
		row("Also", SomeNodes(f.Others)+" with the same problem")
	}
	for i, c := range f.Changes {
		text := fmt.Sprintf("change %d by %s, %s: %s", c.ID, c.By, shortTime(c.Time), plural.First(c.Objects, shownObjects))
		if len(c.Fields) > 0 {
			text += " (" + strings.Join(c.Fields, ", ") + ")"
		}
		row(labelAt(i, "Before"), text)
	}
	for i, r := range f.Remedies { // people copy the commands, so the commands are not wrapped
		fmt.Fprintf(b, "  %-*s%s\n", len(whyIndent)-2, labelAt(i, "Try"), terminal.Printable(r.Command))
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
	text = strings.Join(strings.Fields(terminal.Printable(text)), " ")
	for _, line := range terminal.WrapLine(text, columns-max(len(start), len(indent))) {
		b.WriteString(start + line + "\n")
		start = indent
	}
}
