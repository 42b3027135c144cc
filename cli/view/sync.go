package view

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
)

// SyncText returns the results of a sync. Nodes with the same result share an entry.
func SyncText(results []filesync.SyncResult, dryRun bool) string {
	var texts []string
	nodes := map[string][]string{}
	for _, r := range results {
		text := syncResult(r, dryRun)
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], r.Node)
	}
	var b strings.Builder
	for _, text := range texts {
		b.WriteString(hostlist.Compress(nodes[text]) + ": " + text)
	}
	for _, r := range results {
		if r.Promoted != nil {
			b.WriteString("promoted after a test on " + r.Node + ": " + terminal.Printable(plural.List(r.Promoted)) + "\n")
		}
	}
	return b.String()
}

func syncResult(r filesync.SyncResult, dryRun bool) string {
	var b strings.Builder
	line := func(indent int, text, detail string) {
		if detail != "" {
			text += ": " + detail
		}
		fmt.Fprintf(&b, "%*s%s\n", indent, "", strings.ReplaceAll(terminal.Printable(text), "\n", " "))
	}
	if dryRun && r.State == "changed" {
		r.State = "would change"
	}
	line(0, r.State, r.Error)
	for _, c := range r.Changes {
		line(2, c.Action+" "+c.Type+" "+c.Name, c.Detail)
		for text := range strings.Lines(c.Diff) {
			line(4, strings.TrimSuffix(text, "\n"), "")
		}
	}
	for _, note := range r.Notes {
		line(2, "note", note)
	}
	for _, problem := range r.Problems {
		line(2, "problem", problem)
	}
	return b.String()
}
