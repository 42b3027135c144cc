// Package diagnosis finds the probable causes of problems with nodes, unknown machines and heads.
//
// [Explain] compares the facts with a table of rules. A rule describes a cause, and the commands against the cause. The page
// docs/reference/diagnosis.md is generated from the same table. Explain is a pure function: package agent/why collects the facts.
package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/racks"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// Facts are the observations of all heads. Only Now, Inventory and States are required.
type Facts struct {
	Now       time.Time
	Inventory *inventory.Inventory
	States    []state.NodeState          // of all nodes, or of the result of Related
	Selected  []string                   // names of the nodes to explain; nil: the whole cluster
	Events    []api.Event                // of nodes and unknown machines, sorted by time
	Machines  []api.Machine              // unknown machines
	Ports     []api.PortMAC              // machines in the bridge tables of the switches
	Power     map[string]api.PowerResult // answers of the BMCs, by node
	Console   map[string][]string        // last lines of the consoles, by node
	Cluster   api.ClusterStatus          // heads and warnings

	RefusesSSH map[string]bool        // nodes that answer pings, and refuse connections to port 22
	CardEvents map[string][]api.Event // events of any age, by selected node with several boot cards

	// IsTest means that a virtual machine plays the node. The remedies then neither touch the real node nor publish a version.
	IsTest bool
}

// Explain returns the problems of the selected nodes, or of the whole cluster. The worst problem is the first. Nodes with the
// same cause share a finding.
func Explain(f Facts) []api.Finding {
	s := newSite(f)
	for _, n := range s.nodes {
		if !n.InMaintenance() {
			s.explain(n)
		}
	}
	list := []api.Finding{}
	for _, f := range s.findings {
		if len(f.Nodes) > 0 {
			list = append(list, s.complete(f))
		}
	}
	if f.Selected == nil {
		list = append(list, s.machineFindings()...)
	}
	if f.Selected == nil || len(list) > 0 {
		list = append(list, s.headFindings()...)
	}
	slices.SortStableFunc(list, func(a, b api.Finding) int {
		if f.Selected != nil && len(a.Nodes) > 0 != (len(b.Nodes) > 0) { // the user asks for the problems of nodes
			return cmp.Compare(len(b.Nodes), len(a.Nodes))
		}
		return cmp.Or(cmp.Compare(urgency(a), urgency(b)), cmp.Compare(len(b.Nodes), len(a.Nodes)))
	})
	return list
}

// explain adds the findings for a node: the cause of a failed boot, and further problems. The first rule that applies has the
// cause. A running node has only further problems, unless it refuses SSH. Without pings, Luna does not know whether an installed node is up, so an
// installed node has a cause only if the node is selected. The same is true for a node that an administrator has switched off,
// or has sent to a netboot entry.
func (s *site) explain(n *node) {
	isUp := n.state.State == state.Up
	works := isUp && !n.lacksSSH()
	isQuiet := n.state.State == state.Booted || n.state.State == state.Off || n.state.State == state.Netboot
	explained := works || isQuiet && !s.selected[n.Name]
	for i := range rules {
		r := &rules[i]
		fitsState := r.system || !isUp && !n.isLocal
		inEachState := r.alone || r.further
		applies := inEachState || !explained && fitsState
		if r.node == nil || !applies {
			continue
		}
		m := r.node(n)
		if m == nil {
			continue
		}
		if r.name != ruleBooting || !n.isRejected() {
			s.add(r, n, m)
		}
		if r.alone {
			return
		}
		explained = explained || !r.further
	}
}

// draft is a finding in preparation.
type draft struct {
	api.Finding
	rule  *rule
	match *match
	first *node // the first node
}

// add adds a node to the finding with the same cause, or to a new finding.
func (s *site) add(r *rule, n *node, m *match) {
	key := fmt.Sprint(r.name, " ", n.state.State, " ", api.Pattern(m.fill(r.cause)), n.isLocal, n.LocalBoot, n.staysLocal, s.restarts.Of(n.Node))
	if r.apart {
		key += n.Name
	}
	for _, c := range m.remedies(r) { // nodes share a finding only if the same commands help, and erase the same
		key += "\n" + c.Command + n.erasedBy(c)
	}
	if m.outage != nil {
		key = fmt.Sprint(r.name, m.outage.start)
	}
	f, ok := s.byCause[key]
	if !ok {
		f = &draft{rule: r, match: m, first: n}
		f.Rule, f.Code, f.State, f.Nodes, f.Others = r.name, r.name, n.state.State, []string{}, []string{}
		s.findings, s.byCause[key] = append(s.findings, f), f
	}
	if s.selected == nil || s.selected[n.Name] {
		if len(f.Nodes) == 0 {
			f.match, f.first = m, n // the evidence of a selected node
		}
		f.Nodes = append(f.Nodes, n.Name)
		if since := n.state.Since; !since.IsZero() && (f.Since.IsZero() || since.Before(f.Since)) {
			f.Since = since
		}
	} else {
		f.Others = append(f.Others, n.Name)
	}
	for _, mac := range m.machines {
		s.explained[mac] = true
		f.Machines = lists.AppendNew(f.Machines, mac)
	}
}

// complete fills in the texts, the related changes and the commands.
func (s *site) complete(f *draft) api.Finding {
	r, m, out := f.rule, f.match, f.Finding
	all := slices.Concat(f.Nodes, f.Others)
	m = m.with("node", f.first.Name).with("nodes", hostlist.Compress(f.Nodes)) // commands never change unselected nodes
	out.Problem, out.Cause = m.fill(r.heading), m.fill(r.cause)
	symptom := f.first.Name + " " + f.first.symptom()
	out.Evidence = append([]string{symptom}, m.evidence...)
	out.Output = m.output
	if name := s.common(all, (*node).switchName); name != "" {
		out.Evidence = append(out.Evidence, fmt.Sprintf("all %d nodes are at switch %s", len(all), name))
	}
	if tag := s.common(all, (*node).rackTag); tag != "" {
		out.Evidence = append(out.Evidence, fmt.Sprintf("all %d nodes have the tag %s", len(all), tag))
	}
	if total := s.Inventory.Count("node"); s.selected != nil && !r.apart && len(s.nodes) >= maxCompared && len(s.nodes) < total {
		out.Evidence = append(out.Evidence, fmt.Sprintf("%d of %d nodes were compared: luna why lists all nodes with this problem", len(s.nodes), total))
	}
	reverts := f.first.addChanges(&out, r, m)
	if m.outage != nil {
		out.Remedies = published(append(s.adviseUnlike(r, m, f.Nodes), reverts...))
		return out
	}
	advice := slices.Concat(f.first.byHand(r), m.remedies(r), reverts)
	out.Remedies = published(f.first.advise(advice, m.values.Command("{nodes}")))
	return out
}

// symptom describes the state of a node in a sentence without the name of the node.
func (n *node) symptom() string {
	switch n.state.State {
	case state.Failed:
		return "failed at " + cmp.Or(n.state.Stage, n.status.Stage)
	case state.Looping:
		return fmt.Sprintf("boots again and again: %d boots", n.state.Boots)
	case state.Stalled, state.Booted:
		if n.isLocal {
			return "was sent to its own disk, and has not answered a ping"
		}
		if n.state.State == state.Booted || n.status.Stage == plan.StageSuccess {
			return "is installed, and has not answered a ping"
		}
		return "has sent no report since " + cmp.Or(n.state.Stage, n.status.Stage)
	case state.Down:
		if n.state.Stage == state.StagePowerOn {
			return "has not booted after the command to start"
		}
		return "was up, and does not answer pings"
	case state.Service:
		return "is in service mode"
	case state.Netboot:
		return "runs a netboot entry"
	case state.New:
		return "has never booted from a head"
	case state.Off:
		return "was switched off by an administrator"
	case state.Up:
		return "is up, with a problem"
	}
	if stage := cmp.Or(n.state.Stage, n.status.Stage); stage != "" {
		return "is booting, at " + stage
	}
	return "is booting"
}

// several is the number of nodes that seldom share a place or a time by chance.
const several = 3

// common returns the place of all nodes in a finding, or "". A single switch or rack is often the cause of a problem of several nodes.
func (s *site) common(names []string, placeOf func(*node) string) string {
	first := placeOf(s.byName[names[0]])
	if len(names) < several || slices.ContainsFunc(names, func(name string) bool { return placeOf(s.byName[name]) != first }) {
		return ""
	}
	if !slices.ContainsFunc(s.nodes, func(n *node) bool { return placeOf(n) != first }) {
		return "" // the whole cluster is there
	}
	return first
}

func (n *node) switchName() string {
	if w, ok := n.site.Inventory.SwitchByID(n.Switch); ok {
		return w.Name
	}
	return ""
}

func (n *node) rackTag() string { return racks.RackTag(n.Node) }

// urgency returns the position of a finding in the list.
func urgency(f api.Finding) int {
	order := []string{
		stateNoLeader, state.Failed, state.Looping, state.Stalled, state.Down, stateHead, stateMachine,
		state.Booting, state.Service, state.Netboot, state.New, state.Off, state.Booted, state.Up,
	}
	if f.Rule == ruleNoSSH { // the node is up, but nobody can use it
		return slices.Index(order, state.Down)
	}
	return slices.Index(order, f.State)
}

// States of findings without nodes.
const (
	stateNoLeader = "no leader"
	stateHead     = "cluster"
	stateMachine  = "unknown"
)

// fill replaces the names in braces.
func (m *match) fill(text string) string { return m.values.Fill(text) }

// remedies returns the commands of the rule for a match.
func (m *match) remedies(r *rule) remedies {
	return m.values.Remedies(slices.DeleteFunc(slices.Clone(r.remedies), func(c finding.Advice) bool { return c.Command == m.useless }))
}
