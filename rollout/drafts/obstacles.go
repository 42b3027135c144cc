package drafts

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// Obstacle is a trial that keeps drafts from other nodes.
type Obstacle struct {
	inventory.FileTrial // with the present name of its node
	Files               []inventory.FileDraft
}

// Obstacles returns the newest trial of each of some drafts that has one.
func (l *Ledger) Obstacles(drafts []inventory.FileDraft) (all []Obstacle) {
	for _, t := range slices.Backward(l.trials) {
		if n, exists := l.inv.NodeByID(t.Node); exists {
			t.Name = n.Name
		}
		if files := lists.Filter(drafts, func(d inventory.FileDraft) bool { return l.isIn(d, t) }); files != nil {
			all, drafts = append(all, Obstacle{t, files}), lists.Without(drafts, files)
		}
	}
	return all
}

// Warning describes the obstacle, with the way past it.
func (o Obstacle) Warning() finding.Warning {
	names := lists.Map(o.Files, func(d inventory.FileDraft) string { return d.Name })
	subject := plural.Form(len(names), "the draft of "+names[0]+" has", "the drafts of "+plural.List(names)+" have")
	subjects := finding.Subjects{"nodes": o.Name, "file": names[0]}
	if o.Failure == "" {
		text := fmt.Sprintf("%s no result on %s yet, so no other node gets the change. If that command has ended, sync the node", subject, o.Name)
		return finding.EndingWith(finding.New("unfinished-draft", text, subjects), "luna node sync "+o.Name)
	}
	text := fmt.Sprintf("%s failed on %s (%s), so other nodes keep the promoted files. Use --overrule only if the cause was elsewhere. "+
		"Otherwise correct or undo the change, and sync that node", subject, o.Name, o.Failure)
	return finding.EndingWith(finding.New("failed-draft", text, subjects), "luna node sync "+o.Name)
}
