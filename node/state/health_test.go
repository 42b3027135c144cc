package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/problem"
)

// stateWithProblems returns the state of a node that is up.
func stateWithProblems(texts []string, topics []problem.Topic) NodeState {
	s := NodeState{Up: true}
	s.Incomplete, s.Topics = incomplete(&inventory.Status{Problems: texts, Topics: topics})
	return s
}

func TestProblemsOfOlderInstallers(t *testing.T) {
	const (
		chroot  = "postscript: line 3: chroot: exit 1"
		moved   = "postscript: line 9: chroot: exit 1"
		other   = "prescript: line 3: chroot: exit 1"
		option  = "interface bond0: the option 'miimon=1s' is invalid: write a number. The option is left out"
		primary = "interface bond0: the option 'primary=eno1' needs mode=active-backup. The option is left out"
		tmpfs   = "the root is a tmpfs, and not compressed: no module loop"
	)
	for name, c := range map[string]struct {
		before, after []string
		want          string
	}{
		"failed command":      {nil, []string{chroot}, chroot},
		"dropped option":      {nil, []string{option}, option},
		"tmpfs":               {nil, []string{tmpfs}, tmpfs},
		"unknown text":        {nil, []string{"something"}, "something"},
		"BMC":                 {nil, []string{"cannot configure the BMC: timeout"}, ""},
		"other line":          {[]string{chroot}, []string{moved}, ""},
		"other script":        {[]string{chroot}, []string{other}, other},
		"further line":        {[]string{moved}, []string{chroot, moved}, moved},
		"two old lines":       {[]string{chroot, moved}, []string{chroot, moved}, ""},
		"one line less":       {[]string{chroot, moved}, []string{moved}, ""},
		"other option":        {[]string{option}, []string{option, primary}, primary},
		"more hidden":         {[]string{"and 2 more"}, []string{"and 3 more"}, "and 3 more"},
		"other reason":        {[]string{"file /a: full"}, []string{"file /a: read-only"}, ""},
		"other path":          {[]string{"file /a: full"}, []string{"file /b: full"}, "file /b: full"},
		"keys, after account": {[]string{"account ann: x"}, []string{"keys of ann: x"}, "keys of ann: x"},
	} {
		h := Health{Problems: SetupProblems(stateWithProblems(c.before, nil))}
		reason, isFinal := h.Lack(stateWithProblems(c.after, nil), true)
		if got := strings.TrimPrefix(reason, "installed, but with a new problem: "); got != c.want || isFinal != (c.want != "") {
			t.Errorf("%s: %q, final %t", name, reason, isFinal)
		}
	}
}

func TestWordingDecidesNothing(t *testing.T) {
	state := func(kind problem.Kind, subject, text string) NodeState {
		return stateWithProblems(problem.Split([]problem.Problem{problem.New(kind, subject, text)}))
	}
	first := SetupProblems(state(problem.File, "/my file", "no space for it"))
	second := SetupProblems(state(problem.File, "/my file", "cannot configure the BMC"))
	common := slices.DeleteFunc(slices.Clone(first), func(entry string) bool { return !slices.Contains(second, entry) })
	for name, old := range map[string][]string{"other words": first, "intersection": common, "release 2.0.0": {"file /my file: full"}} {
		h := Health{Problems: old}
		if got := h.NewProblem(second) + h.NewProblem(common); got != "" {
			t.Errorf("%s: %q is new", name, got)
		}
		if got := h.NewProblem(SetupProblems(state(problem.File, "/my", "its text"))); got != "its text" {
			t.Errorf("%s: the new problem is %q", name, got)
		}
	}
	if (Health{}).NewProblem(common) == "" || (Health{}).NewProblem(second) != "cannot configure the BMC" {
		t.Error("a new problem has passed")
	}
	if s := state(problem.BMC, "", "file /a: full"); s.Incomplete != "" {
		t.Errorf("a BMC causes %q", s.Incomplete)
	}
	if s := state("of-a-later-release", "", "a text"); s.Incomplete != "a text" {
		t.Errorf("an unknown kind causes %q", s.Incomplete)
	}
}

// TestProblemsWithRelease200 verifies both directions. That release compares the lines of Incomplete with Health.Problems.
func TestProblemsWithRelease200(t *testing.T) {
	long := "the installer in osimage 'o' is too old: " + strings.Repeat("x", maxReason) + ", or write files and accounts"
	s := stateWithProblems([]string{"file /a:\tfull", "postscript: line 1: cp: exit 1", long}, nil)
	stored := strings.Split(s.Incomplete, "\n")
	for _, line := range stored {
		if !slices.Contains(SetupProblems(s), line) {
			t.Errorf("the old luna takes %q for new", line)
		}
	}
	if got := (Health{Problems: stored}).NewProblem(SetupProblems(s)); len(stored) != 3 || got != "" {
		t.Errorf("%q is new after %q", got, stored)
	}
	ofOldHead := NodeState{Incomplete: "file /a: read-only\nfile /b: full"}
	if got := (Health{Problems: stored}).NewProblem(SetupProblems(ofOldHead)); got != "file /b: full" {
		t.Errorf("the new problem is %q", got)
	}
}
