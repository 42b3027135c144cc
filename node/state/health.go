package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan/problem"
)

// Health is what an installed node needs to count as returned. The last report of the installer proves nothing about the system:
// its init may still fail.
type Health struct {
	SSH      bool     `json:"ssh,omitempty" doc:"the SSH server must answer; otherwise an answer to pings is enough"`
	Login    bool     `json:"login,omitempty" doc:"root must be able to log in"`
	Problems []string `json:"problems,omitempty" doc:"old problems, which the node may still have: lines of incomplete, and keys for their topics"`

	Interfaces  []string `json:"interfaces,omitempty" doc:"interfaces that the node must still have, as long as they are configured"`
	FailedUnits []string `json:"failed_units,omitzero" doc:"systemd units that may have failed; missing if all may"`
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
	if text := h.NewProblem(SetupProblems(s)); text != "" {
		return "installed, but with a new problem: " + text, reason == ""
	}
	return reason, false
}

// NewProblem returns the text of the first of the problems that is not old, or "". Both lists come from SetupProblems, of this
// release or of release 2.0.0.
func (h Health) NewProblem(problems []string) string {
	for i, entry := range problems {
		isTextOfKey := i > 0 && isKey(problems[i-1]) && !isKey(entry)
		if isTextOfKey {
			continue
		}
		text := entry
		if isKey(entry) && i+1 < len(problems) && !isKey(problems[i+1]) {
			text = problems[i+1]
		}
		if !h.isOld(keyOfEntry(entry), text) {
			return OneLine(text)
		}
	}
	return ""
}

func (h Health) isOld(key, text string) bool {
	if slices.ContainsFunc(h.Problems, func(entry string) bool { return keyOfEntry(entry) == key }) {
		return true
	}
	// Release 2.0.0 has stored shortened texts, which may have lost their topic. It has stored no commands.
	isCommand := strings.HasPrefix(key, keyOf(problem.Topic{Kind: problem.Command}))
	return !isCommand && slices.Contains(h.Problems, text)
}

// SetupProblems returns the problems that make the present boot unhealthy, for Health. The list is not for people.
//
// Each problem has two entries. The first is a key, which depends only on the topic, so it remains in the intersection with a list
// in other words. The second is the line of Incomplete, for the message.
func SetupProblems(s NodeState) (entries []string) {
	var topics []problem.Topic
	for _, line := range lines(s.Topics) {
		kind, subject, _ := strings.Cut(line, " ")
		topics = append(topics, problem.Topic{Kind: problem.Kind(kind), Subject: subject})
	}
	failures := map[string]int{}
	for _, p := range problem.Join(lines(s.Incomplete), topics) {
		key := keyOf(p.Topic)
		failures[key]++
		// A script can run one program in many lines, such as chroot. The old failure of one line does not excuse another line.
		if count := failures[key]; p.Kind == problem.Command && count > 1 {
			key += fmt.Sprintf(" (%d times)", count)
		}
		entries = append(entries, key, p.Text)
	}
	return entries
}

// keyMark is in each key. OneLine removes it from texts.
const keyMark = "\t"

func keyOf(t problem.Topic) string { return string(t.Kind) + keyMark + OneLine(t.Subject) }

func isKey(entry string) bool { return strings.Contains(entry, keyMark) }

func keyOfEntry(entry string) string {
	if isKey(entry) {
		return entry
	}
	return keyOf(problem.FromText(entry).Topic)
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// incomplete returns the fields Incomplete and Topics of a NodeState.
func incomplete(s *inventory.Status) (texts, topics string) {
	var textLines, topicLines []string
	for _, p := range problem.Join(s.Problems, s.Topics) {
		text := OneLine(p.Text)
		if text == "" || !p.Kind.IsUnhealthy() {
			continue
		}
		kind := cmp.Or(OneLine(string(p.Kind)), string(problem.Unknown))
		textLines = append(textLines, text)
		topicLines = append(topicLines, strings.TrimSpace(kind+" "+OneLine(p.Subject)))
	}
	return strings.Join(textLines, "\n"), strings.Join(topicLines, "\n")
}

// SSHDelay is the longest time between the first answer to a ping and the start of the SSH server.
const SSHDelay = time.Minute

// hasLostSSH reports whether a node lacks its SSH server, and no redeployment has accepted the node like that since.
func hasLostSSH(inv *inventory.Inventory, s *inventory.Status) bool {
	if s.SSH.Lost.IsZero() || !s.SSH.Reported.Equal(s.Time) {
		return false
	}
	a := inv.Attempt(s.Node)
	return a.SSH || a.IsUnsettled() || a.Seen.Before(s.SSH.Lost)
}

// IsRejected reports whether a redeployment has failed with the present boot of a node. The node may be up.
func IsRejected(inv *inventory.Inventory, n *inventory.Node) bool {
	failure := Failure(inv, n)
	if failure.Reason == "" {
		return false
	}
	boots := history.Boots(StatusOf(inv, n))
	return len(boots) == 0 || !boots[len(boots)-1].Start.After(failure.At)
}
