package nodestate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// Health is what an installed node needs to count as returned. The last report of the installer proves nothing about the system:
// its init may still fail.
type Health struct {
	SSH      bool     `json:"ssh,omitempty" doc:"the SSH server must answer; otherwise an answer to pings is enough"`
	Login    bool     `json:"login,omitempty" doc:"root must be able to log in"`
	Problems []string `json:"problems,omitempty" doc:"old problems with files and accounts, which the node may still have"`
}

// Lack returns why an installed node is not healthy, or "". isFinal reports that a longer wait cannot help. A problem is final only
// after the start of the system, because a repair needs the SSH server.
func (h Health) Lack(s NodeState, answersSSH bool) (reason string, isFinal bool) {
	switch {
	case !answersSSH && !s.Up:
		reason = "installed, but the system answers neither pings nor SSH"
	case !answersSSH && h.SSH:
		reason = "installed, but the SSH server does not answer"
	}
	if problem := h.NewProblem(SetupProblems(s)); problem != "" {
		return "installed, but with a new problem: " + problem, reason == ""
	}
	return reason, false
}

// NewProblem returns the first of the problems that is not old, or "".
func (h Health) NewProblem(problems []string) string {
	for _, p := range problems {
		if !slices.Contains(h.Problems, p) {
			return p
		}
	}
	return ""
}

// SetupProblems returns the problems of the present boot with files and accounts.
func SetupProblems(s NodeState) []string {
	return strings.FieldsFunc(s.Incomplete, func(r rune) bool { return r == '\n' })
}

// setupProblem matches the texts of all released installers, and the text of a head about an installer that is too old. The end of
// a shortened list also counts, because it can hide such a problem.
var setupProblem = regexp.MustCompile(`^((remove )?file /|account |(keys|home) of |files and accounts |and \d+ more$)|write files and accounts`)

// incomplete returns the field Incomplete for the problems of a boot.
func incomplete(problems []string) string {
	var lines []string
	for _, p := range problems {
		if setupProblem.MatchString(p) {
			lines = append(lines, OneLine(p))
		}
	}
	return strings.Join(lines, "\n")
}

// IsRejected reports whether a redeployment has failed with the present boot of a node. The node may be up.
func IsRejected(inv *inventory.Inventory, n *inventory.Node) bool {
	failure := inv.Attempt(n.ID).Failure
	if failure.Reason == "" {
		return false
	}
	boots := boothistory.Boots(StatusOf(inv, n))
	return len(boots) == 0 || !boots[len(boots)-1].Start.After(failure.At)
}
