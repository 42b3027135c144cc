package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// shownChanged limits the names in a note.
const shownChanged = 20

// settingsNotes has the note for each need of a node.
var settingsNotes = []struct {
	need                 outdated.Need
	rule, problem, cause string
	remedies             remedies
}{
	{
		outdated.Restart, "changed-settings", "needs a restart", "settings have changed that a sync cannot apply",
		remedies{try("luna node redeploy {nodes} --settings", "when no job runs: restart the nodes, a canary first", restarts)},
	},
	{
		outdated.Reinstall, "changed-disk-settings", "has older settings on its disk", "settings have changed that only an installation applies",
		remedies{
			try("luna node adopt --help", "if only names or addresses have changed: read how to keep the system on the disk"),
			try("luna node reinstall --help", "read how to replace the system on the disk"),
		},
	},
	{
		outdated.Sync, "changed-setup", "needs a sync", "files or accounts have changed since the node received them",
		remedies{try("luna node sync {nodes} --dry-run", "show what differs"), try("luna node sync {nodes}", "apply the changes without a restart")},
	},
	{
		outdated.Unknown, "unknown-settings", "has unknown settings", "the heads have no record of this boot, for example after an upgrade or the restore of a backup",
		remedies{try("luna node redeploy {nodes} --settings --dry-run", "show the restarts after which Luna knows what the nodes run")},
	},
}

// Notes returns findings that are no problems: the running nodes whose settings are out of date, and the old addresses, the failed
// changes, the boot cards, the netboot entries and the pending erasures of the selected nodes.
func Notes(f Facts) (notes []api.Finding) {
	site := &site{Facts: f, restarts: erasure.RestartsIn(f.Inventory)}
	isSelected := lists.Set(f.Selected)
	settings := outdated.Compare(f.Inventory)
	trials := canary.NewView(f.Inventory, f.Now, nil)
	hasFailed := func(w canary.Warning) bool { return w.OfSettings }
	byNeed := map[outdated.Need][]string{}
	for _, s := range f.States {
		n, exists := f.Inventory.Node(s.Name)
		isAsked := (f.Selected == nil || isSelected[s.Name]) && s.Maintenance == ""
		runsItsVersion := (s.State == state.Up || state.MayRun(s)) && !s.Outdated
		if !exists || !isAsked || !runsItsVersion {
			continue
		}
		for _, need := range settings.Needs(n) {
			isSkipped := need == outdated.Unknown && f.Inventory.BootsLocally(n) // by the advised redeployment
			isRefused := need == outdated.Restart && slices.ContainsFunc(trials.WarningsOf(n), hasFailed)
			if !isSkipped && !isRefused {
				byNeed[need] = append(byNeed[need], s.Name)
			}
		}
	}
	for _, note := range settingsNotes {
		nodes := byNeed[note.need]
		if nodes == nil {
			continue
		}
		hostlist.Sort(nodes)
		m := because().with("nodes", hostlist.Compress(nodes))
		advice := m.values.Remedies(note.remedies)
		notes = append(notes, api.Finding{
			Rule: note.rule, Note: true, Nodes: nodes, Others: []string{}, State: state.Up, Problem: note.problem, Cause: note.cause,
			Evidence: changedSince(f, nodes[0], note.need), Remedies: published(site.withErasures(advice, nodes)),
		})
	}
	notes = slices.Concat(notes, maintenanceNotes(f), site.oldAddressNotes(), site.failedChangeNotes(), cardNotes(f), netbootNotes(f), site.erasureNotes())
	for i := range notes {
		notes[i].Code = cmp.Or(notes[i].Code, notes[i].Rule)
	}
	return notes
}

// maintenanceNotes says why the selected nodes in maintenance have no findings.
func maintenanceNotes(f Facts) (notes []api.Finding) {
	for _, s := range f.States {
		if s.Maintenance == "" || !slices.Contains(f.Selected, s.Name) {
			continue
		}
		nodeState := strings.TrimSuffix(s.Name+" is "+s.State+": "+s.Reason, ": ")
		notes = append(notes, api.Finding{
			Rule: "maintenance", Note: true, Nodes: []string{s.Name}, Others: []string{}, State: state.Up, Evidence: []string{nodeState},
			Problem: "is in maintenance", Cause: s.Maintenance,
			Remedies: []api.Remedy{{Command: "luna node set " + s.Name + " maintenance=", Effect: "after the repair: return the node to service"}},
		})
	}
	return notes
}

// changedSince names the changes since the installation of a node that have caused a need.
func changedSince(f Facts, name string, need outdated.Need) []string {
	n, _ := f.Inventory.Node(name)
	sent, isKnown := state.SentTo(n, state.StatusOf(f.Inventory, n))
	if !isKnown {
		return []string{}
	}
	parts := []string{outdated.Boot}
	if need == outdated.Sync {
		parts = []string{outdated.Files, outdated.Accounts}
	}
	changed := outdated.Names(f.Inventory, n, sent.At, f.Now, parts...)
	if len(changed) == 0 {
		return []string{}
	}
	if len(changed) > shownChanged {
		changed = append(changed[:shownChanged], "and more")
	}
	return []string{"changed: " + strings.Join(changed, ", ")}
}

// failedChangeNotes returns the warnings of the status about the groups of the selected nodes. Without a selection, Explain has them.
func (s *site) failedChangeNotes() (notes []api.Finding) {
	var selected []*inventory.Node
	for _, name := range s.Selected {
		if n, exists := s.Inventory.Node(name); exists {
			selected = append(selected, n)
		}
	}
	for _, w := range canary.NewView(s.Inventory, s.Now, nil).WarningsOf(selected...) {
		note := s.ofWarning(&rule{name: "failed-change", heading: "{text}", cause: "{text}"}, because().with("text", finding.Summary(w.Warning)), w.Warning)
		note.Note = true
		notes = append(notes, note)
	}
	return notes
}

// erasureNotes names what the next boots of the selected nodes erase, because a person may restart them without any advice.
func (s *site) erasureNotes() (notes []api.Finding) {
	type wipe struct{ data, prevention string }
	var order []wipe
	nodes := map[wipe][]string{}
	for _, name := range s.Selected {
		n, exists := s.Inventory.Node(name)
		if !exists || s.restarts.Known(n) == "" {
			continue
		}
		w := wipe{s.restarts.Known(n), s.restarts.Prevention(n, "{nodes}")}
		if nodes[w] == nil {
			order = append(order, w)
		}
		nodes[w] = append(nodes[w], name)
	}
	for _, w := range order {
		subjects := finding.Subjects{"nodes": hostlist.Compress(nodes[w])}
		advice := remedies{try("luna log", "show which change has led to it"), try(w.prevention, "keep the data")}
		notes = append(notes, api.Finding{
			Rule: "pending-wipe", Note: true, Nodes: nodes[w], Others: []string{}, State: state.Up, Evidence: []string{},
			Problem: "has a pending wipe", Cause: "the next boot erases " + w.data,
			Remedies: published(subjects.Remedies(advice)),
		})
	}
	return notes
}
