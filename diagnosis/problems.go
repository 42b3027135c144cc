package diagnosis

import (
	"slices"

	"github.com/clustervision/luna/plan/problem"
)

// This file explains the errors of the installer that did not stop a boot.

const showGroupLog = "luna log group/{group} --diff"

// problems returns the errors of some kinds. A failed stage has its own finding.
func (n *node) problems(counts func(problem.Kind) bool) (*match, []problem.Problem) {
	all := problem.Join(n.status.Problems, n.status.Topics)
	all = slices.DeleteFunc(all, func(p problem.Problem) bool { return !counts(p.Kind) })
	if n.status.Failed || len(all) == 0 {
		return nil, nil
	}
	texts, _ := problem.Split(all[:min(len(all), shownLines)])
	return n.withGroup(because(texts...)).with("problem", texts[0]), all
}

func lacksSetup(n *node) *match {
	m, all := n.problems(problem.Kind.IsOfSetup)
	for _, p := range all {
		if p.Kind == problem.File || p.Kind == problem.Template {
			m.paths = append(m.paths, p.Subject)
			m.fields += " files vars"
		}
		if p.Kind != problem.Template { // the node needs owners and directories
			m.fields += " accounts osimage version"
		}
	}
	return m
}

func lacksCard(n *node) *match {
	m, _ := n.problems(func(k problem.Kind) bool { return k == problem.Card })
	return m
}

func hasProblems(n *node) *match {
	m, all := n.problems(func(k problem.Kind) bool { return !k.IsOfSetup() && k != problem.Card })
	for _, p := range all {
		if script, _ := p.Command(); script != "" {
			m.fields += " osimage version " + script
		}
	}
	if m != nil && m.fields == "" {
		m.useless = showGroupLog
	}
	return m
}
