package diagnosis

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/node/nodestate"
)

// This file explains the errors of the installer that did not stop a boot.

const showGroupLog = "luna log group/{group} --diff"

var (
	aboutFile   = regexp.MustCompile(`^(?:remove )?file (/.*?): `)
	aboutScript = regexp.MustCompile(`^(\w+script): `)
)

// problems returns the errors with files and accounts, or all other errors. A failed stage has its own finding.
func (n *node) problems(ofSetup bool) (*match, []string) {
	all := slices.DeleteFunc(slices.Clone(n.status.Problems), func(p string) bool { return nodestate.IsSetupProblem(p) != ofSetup })
	if n.status.Failed || len(all) == 0 {
		return nil, nil
	}
	return n.withGroup(because(all[:min(len(all), shownLines)]...)).with("problem", all[0]), all
}

func lacksSetup(n *node) *match {
	m, all := n.problems(true)
	for _, p := range all {
		if file := aboutFile.FindStringSubmatch(p); file != nil {
			m.paths = append(m.paths, file[1])
			m.fields += " files vars"
		}
		if !strings.Contains(p, "cannot render") { // the node needs owners and directories
			m.fields += " accounts osimage version withdrawn"
		}
	}
	return m
}

func hasProblems(n *node) *match {
	m, all := n.problems(false)
	for _, p := range all {
		if script := aboutScript.FindStringSubmatch(p); script != nil {
			m.fields += " osimage version withdrawn " + script[1]
		}
	}
	if m != nil && m.fields == "" {
		m.useless = showGroupLog
	}
	return m
}
