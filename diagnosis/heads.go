package diagnosis

import (
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// warningRules are about the warnings of the cluster that concern no single node.
var warningRules = []rule{
	about(finding.NoQuorum, rule{}),
	about(finding.HeadFailed, rule{}),
	about(finding.HeadCutOff, rule{}),
	about(finding.HeadAddress, rule{}),
	about(finding.HeadMoved, rule{}),
	about(finding.HeadClock, rule{}),
	about(finding.HeadDisk, rule{}),
	about(finding.ImageLost, rule{}),
	about(finding.PoolFull, rule{}),
	otherWarning,
}

// otherWarning is the rule for a warning whose text says everything.
var otherWarning = rule{name: "warning", heading: "{text}", cause: "{text}"}

// headFindings returns a finding for each warning of the cluster. With a selection of nodes, only problems of the heads
// are important.
func (s *site) headFindings() (list []api.Finding) {
	for _, w := range s.warnings {
		_, hasKind := finding.KindOf(w.Code)
		i := slices.IndexFunc(rules, func(r rule) bool { return hasKind && r.name == w.Code })
		r, m := &otherWarning, because().with("text", finding.Summary(w))
		if i >= 0 {
			r, m = &rules[i], &match{values: w.Subjects}
		}
		// Explain has already compared the rules for nodes with the selected nodes.
		if s.selected != nil && (r.node != nil || i < 0) {
			continue
		}
		f := s.ofWarning(r, m, w)
		isOfNodes := slices.ContainsFunc(s.findings, func(d *draft) bool { return d.Code == f.Code && d.match.fill(d.rule.cause) == f.Cause })
		isListed := slices.ContainsFunc(list, func(has api.Finding) bool { return has.Code == f.Code && has.Cause == f.Cause })
		if !isOfNodes && !isListed {
			list = append(list, f)
		}
	}
	return list
}

// ofWarning returns the finding for a warning. Without remedies of the rule, it has those of the warning.
func (s *site) ofWarning(r *rule, m *match, w finding.Warning) api.Finding {
	f := api.Finding{
		Rule: r.name, Code: w.Code, Nodes: []string{}, Others: []string{}, State: stateHead, Problem: m.fill(r.heading), Cause: m.fill(r.cause),
		Evidence: []string{}, Remedies: published(m.remedies(r)), Machines: []inventory.MAC{},
	}
	if f.Problem != finding.Summary(w) {
		f.Evidence = []string{w.String()}
	}
	if w.Code == finding.NoQuorum.Code {
		f.State = stateNoLeader
	}
	if len(f.Remedies) == 0 {
		nodes, _ := hostlist.Expand(w.Subjects["nodes"]) // a warning without nodes restarts none
		f.Remedies = published(s.withErasures(w.Remedies, nodes))
	}
	return f
}
