package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/cli/rollout"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

// RedeployText returns the result of a rollout. Nodes with the same result share an entry.
func RedeployText(r rollout.Report) string {
	var texts []string
	nodes := map[string][]string{}
	results := slices.Clone(r.Nodes)
	if r.In(rollout.Planned) != nil {
		slices.SortStableFunc(results, func(a, b rollout.Result) int { return cmp.Compare(a.Batch, b.Batch) })
	}
	for _, n := range results {
		text := redeployResult(n)
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], n.Node)
	}
	var b strings.Builder
	for _, text := range texts {
		b.WriteString(hostlist.Compress(nodes[text]) + ": " + text + "\n")
	}
	for _, p := range r.Promoted {
		b.WriteString("promoted: version " + p.Version + " for group " + p.Group + "\n")
	}
	if r.PromotedFiles != nil {
		b.WriteString("promoted: " + terminal.Printable(plural.List(r.PromotedFiles)) + "\n")
	}
	if r.Stopped != "" {
		b.WriteString("stopped: " + terminal.Printable(r.Stopped) + "\n")
	}
	if r.In(rollout.Busy) != nil {
		b.WriteString("Repeat the command when the busy nodes are free, or add --kill-jobs.\n")
	}
	if failed := r.In(rollout.Failed); failed != nil {
		b.WriteString("To find the cause:\n  luna why " + hostlist.Compress(failed) + "\n")
	}
	if r.Rollback != nil {
		b.WriteString("To roll back:\n  " + strings.Join(r.Rollback, "\n  ") + "\n")
	}
	return b.String()
}

func redeployResult(n rollout.Result) string {
	text := n.State
	method := map[string]string{rollout.ByKexec: " by kexec", rollout.ByBMC: " through the BMC", rollout.ByReboot: " by a reboot over SSH"}[n.Method]
	switch n.State {
	case rollout.Planned:
		text = fmt.Sprint("batch ", n.Batch)
		if n.Canary {
			text = "canary"
		}
		text += ", would get version " + n.To + method
	case rollout.Redeployed:
		if n.To != "" {
			text += " to version " + n.To
		}
		text += method
	case rollout.Restarted:
		text += method + ", and is not back yet"
	}
	if n.Reason != "" {
		text += ": " + n.Reason
	}
	line := func(s string) string { return strings.ReplaceAll(terminal.Printable(s), "\n", " ") }
	text = line(text)
	for _, note := range n.Notes {
		text += "\n  note: " + line(note)
	}
	return text
}
