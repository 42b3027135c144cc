package diagnosis

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// rule describes a cause and the commands against the cause. The texts contain names in braces, such as {group}. A match has the
// values. {node} is the first node of the finding, and {nodes} has all nodes.
type rule struct {
	name     string
	heading  string // names the cause in a few words
	cause    string
	remedies remedies

	// node returns a match if a node has the problem.
	node func(*node) *match
	// further marks a rule for problems that do not stop a boot. Explain also checks running nodes.
	further bool
	// alone marks a rule that applies in each state of a node, and hides all later rules, because their commands would reach another
	// machine or none.
	alone bool
	// system marks a rule that applies to a node with a local boot, and to a node that answers pings. The remaining causes are in the
	// network boot and in the installation.
	system bool
	// manual is the first step for a node without a BMC.
	manual string
	// apart marks a rule whose commands are different for each node. Each node has a separate finding.
	apart bool
	// fields lists the settings whose change can have this cause, separated by blanks. Explain proposes luna undo only for a
	// change of these fields, because the undo of an unrelated change would do harm.
	fields string
}

// about completes a rule for a problem that can also be a warning of the cluster.
func about(k *finding.Kind, r rule) rule {
	r.name, r.heading, r.cause, r.remedies = k.Code, k.Heading, k.Cause, k.Remedies
	return r
}

// match has the result of a rule that applies.
type match struct {
	values   finding.Subjects // for the names in braces
	evidence []string
	output   []string        // last lines of a script or of the console, which may contain passwords
	machines []inventory.MAC // unknown machines that belong to the finding
	fields   string          // in addition to rule.fields
	paths    []string        // if set, only the changes of these files can be the cause
	useless  string          // command of the rule that does not help in this case
	outage   *outage         // if set, its nodes share the finding, however they differ
}

// Settings that determine the same part of a boot: see rule.fields.
const (
	scriptFields   = "group osimage version root prescript partscript postscript"
	setupFields    = "files accounts vars"
	softwareFields = scriptFields + " " + setupFields + " interfaces kernver kernopts kernmodules dracutmodules"
	networkFields  = "group interfaces network gateway mtu"
	addressFields  = "interfaces network" // the only settings that matter for a system on a disk
)

// because returns a match with evidence.
func because(evidence ...string) *match { return &match{evidence: evidence} }

// with returns a copy of the match with a further value.
func (m *match) with(name, value string) *match {
	c := *m
	c.values = m.values.With(name, value)
	return &c
}

// named returns a match with the named groups of a regular expression, or nil if the text does not match.
func named(re *regexp.Regexp, text string) *match {
	found := re.FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	groups := map[string]string{}
	for i, name := range re.SubexpNames() {
		if name != "" {
			groups[name] = found[i]
		}
	}
	return &match{values: groups}
}

const (
	// shownLines is the number of observations of a kind in the evidence.
	shownLines = 3
	// outputLines is the number of lines from a failed stage that can have the cause. An earlier error did not stop the script.
	outputLines = 5
	// freshLines is the number of console lines that can belong to the present problem.
	freshLines = 30
)

// says returns a function that looks for a regular expression or a phrase in the message of a failed stage, and in the last lines of
// the console. Luna's own words must come from package released.
func says(pattern string, phrases ...string) func(*node) *match {
	for _, phrase := range phrases {
		pattern += "|" + regexp.QuoteMeta(phrase)
	}
	re := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) }) // not at the start of each command
	return func(n *node) *match {
		if n.status.Failed {
			output := lines(n.status.Message, outputLines)
			if m := named(re(), strings.Join(output, "\n")); m != nil {
				m.output = output
				return n.withGroup(m)
			}
		}
		console := n.site.Console[n.Name]
		console = console[max(0, len(console)-freshLines):] // earlier lines are from earlier problems
		for _, c := range slices.Backward(console) {
			if n.isLocal && strings.Contains(c, inventory.MessageLocalBoot) { // iPXE prints this line before the disk boots
				break
			}
			if m := named(re(), c); m != nil {
				m.output = []string{"console: " + strings.TrimSpace(c)}
				return n.withGroup(m)
			}
		}
		return nil
	}
}

// withGroup adds the names of the group, the osimage and the boot network to the values of a match.
func (n *node) withGroup(m *match) *match {
	if n.group != nil {
		m = m.with("group", n.group.Name)
	}
	if n.image != nil {
		m = m.with("image", n.image.Name)
	}
	if n.network != nil {
		m = m.with("network", n.network.Name)
	}
	return m.with("stage", n.status.Stage)
}
