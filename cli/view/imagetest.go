package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/inventory/hostlist"
)

// TestText returns the report of luna osimage test, with one line for each check.
func TestText(r *api.TestReport) string {
	var b strings.Builder
	line := func(format string, args ...any) {
		b.WriteString(terminal.Printable(fmt.Sprintf(format, args...)) + "\n")
	}
	for _, m := range r.Machines {
		line("%s%s: %s, %.0f s", m.Node, ofGroup(hostlist.Compress(m.Groups)), m.Description, m.Seconds)
		for _, c := range m.Checks {
			line("  %-8s %-20s %s", c.Result, c.Name, c.Detail)
			for _, text := range c.Output {
				line("           | %s", text)
			}
			for _, remedy := range c.Remedies {
				line("           try: %s  # %s", remedy.Command, remedy.Effect)
			}
		}
		for _, text := range m.Unproven {
			line("  not proven: %s", text)
		}
		line("  console log on head %s: %s", r.Head, m.Log)
	}
	if r.Passed {
		line("version %s of osimage '%s' has passed", r.Version, r.OSImage)
	}
	return b.String()
}

func ofGroup(name string) string {
	if name == "" {
		return ""
	}
	return ", group " + name
}

// withTests adds a row with the results of the tests, if there are results.
func withTests(fields map[string]any, o api.OSImage) map[string]any {
	var lines []string
	for _, r := range o.Tests {
		result := "passed"
		if r.Warnings > 0 {
			result = "passed with warnings"
		}
		if !r.Passed {
			result = "failed at " + r.Failed
		}
		if !slices.ContainsFunc(o.Versions, func(v api.Version) bool { return v.ID == r.Version }) {
			result += ", not available to nodes"
		}
		lines = append(lines, fmt.Sprintf("%s  %s  %s%s", r.Version, LocalTime(r.Time), result, ofGroup(r.Group)))
		if !r.Passed {
			lines = append(lines, "  "+r.Head+":"+r.Log)
		}
	}
	if lines != nil {
		fields["tests"] = strings.Join(lines, "\n")
	}
	return fields
}
