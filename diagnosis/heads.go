package diagnosis

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/inventory"
)

// warningRules recognize a problem of the heads by a warning of the cluster. The last rule applies to each warning.
var warningRules = []rule{
	{
		name: "no-quorum", warning: lazyregexp.New(`there is no leader, so nothing can be changed: (?P<reason>.*)`),
		heading: "the heads have lost their quorum",
		cause:   "the majority of the heads does not answer. Known nodes still boot, and changes are refused",
		remedies: try(
			"luna head list", "find the heads that do not answer, and start them",
			"luna head connect --help", "if the heads run with new addresses: read how to tell this head where they are",
			"luna cluster recover --help", "only if the heads are lost for ever: read how to continue with this head alone"),
	},
	{
		name: "head-failed", warning: lazyregexp.New(`^(?P<head>\S+): (has not answered|does not answer|its agent was stopped)`),
		heading: "head {head} is down",
		cause:   "head {head} is off, or its agent does not run",
		remedies: try(
			"systemctl start luna", "start the agent, on {head}",
			"luna head connect --help", "if {head} runs with a new address: read how to tell this head where it is",
			"luna head replace --help", "if the machine is lost: read how to replace the head"),
	},
	{
		name: "head-cut-off", warning: lazyregexp.New(`^(?P<head>\S+): (has no contact to a leader|is alive, but has not answered)`),
		heading:  "head {head} cannot reach the other heads",
		cause:    "head {head} has no contact to the other heads. If these heads run, check the network: the ports 7051, 7946 and 8300 must be open",
		remedies: try("luna head show {head}", "show the state of the head"),
	},
	{
		name: "head-address", warning: lazyregexp.New(`^(?P<head>\S+): address: no active interface has the address (?P<address>\S+)`),
		heading: "head {head} has lost its address",
		cause:   "head {head} has lost its address {address}, or the interface is down. The states of nodes can be outdated",
		remedies: try(
			"ip address", "find the interface, on {head}, and restore the address",
			"luna head connect --address ADDRESS", "on {head}, if the head has a new address"),
	},
	{
		name: "head-moved", warning: lazyregexp.New(`^(?P<head>\S+): address: this head has moved from (?P<old>\S+) to (?P<address>\S+),`),
		heading: "the address of head {head} has changed",
		cause:   "head {head} has moved from {old} to {address}, and does not find the other heads from there",
		remedies: try(
			"luna head connect --address ADDRESS", "on {head}, if {address} is the wrong address",
			"luna head connect ADDRESS", "on {head}, if the other heads have new addresses too"),
	},
	{
		name: "head-clock", warning: lazyregexp.New(`^(?P<head>\S+): (its clock is|the clocks of)`),
		heading: "the clock of head {head} is wrong",
		cause:   "the clock of head {head} is wrong",
		remedies: try(
			"chronyc makestep", "correct the clock, on {head}",
			"systemctl enable --now chronyd", "synchronize the clock with NTP, on {head}"),
	},
	{
		name: "head-disk", warning: lazyregexp.New(`^(?P<head>\S+): .*(the disk of (?P<path>\S+) (is|has)|no space left on device)`),
		heading: "a disk of head {head} is full",
		cause:   "a disk of head {head} is full",
		remedies: try(
			"luna osimage versions IMAGE", "find old versions of the osimages",
			"du -xsh /var/lib/luna/* /var/log", "find large files, on {head}"),
	},
	{
		name: "image-lost", warning: lazyregexp.New(`no head holds it any more .*luna osimage pack (?P<image>[\w.-]+)`),
		heading: "no head has a copy of osimage {image}",
		cause:   "all copies of osimage {image} are lost, so nodes cannot boot the osimage",
		remedies: try(
			"luna osimage pack {image}", "make a new version, on the head with the image directory",
			"luna osimage grab {image} --host NODE", "if the image directory is lost too: copy the files of a running node to a new one"),
	},
	{
		name: "pool-full", warning: lazyregexp.New(`every address of the DHCP range (?P<range>\S+) of network '(?P<network>[^']+)' is leased`),
		heading:  "the DHCP range of network {network} is exhausted",
		cause:    "the DHCP range {range} of network {network} has no free address for unknown machines",
		remedies: try("luna network set {network} dhcp_range=START-END", "set a larger range"),
	},
	{
		name: "warning", warning: lazyregexp.New(`^(?P<text>.*)$`),
		heading: "{text}",
		cause:   "{text}",
	},
}

// headFindings returns a finding for each warning of the cluster. With a selection of nodes, only problems of the heads
// are important.
func (s *site) headFindings() []api.Finding {
	var list []api.Finding
	for _, warning := range s.Cluster.Warnings {
		for i := range rules {
			r := &rules[i]
			if r.warning == nil {
				continue
			}
			m := named(r.warning, warning)
			if m == nil {
				continue
			}
			known := slices.ContainsFunc(s.findings, func(f *finding) bool { return f.match.fill(f.rule.cause) == m.fill(r.cause) }) ||
				slices.ContainsFunc(list, func(f api.Finding) bool { return f.Cause == m.fill(r.cause) }) // several heads have the same warning
			// Explain has already compared the rules for nodes with the selected nodes.
			unimportant := s.selected != nil && (r.node != nil || r.cause == "{text}")
			if unimportant || known {
				break
			}
			list = append(list, finish(r, m, warning))
			break
		}
	}
	return list
}

// finish returns the finding for a warning. The text of many warnings ends with a command.
func finish(r *rule, m *match, warning string) api.Finding {
	f := api.Finding{
		Rule: r.name, Nodes: []string{}, Others: []string{}, State: stateHead, Problem: m.fill(r.heading), Cause: m.fill(r.cause),
		Evidence: []string{}, Remedies: m.remedies(r), Machines: []inventory.MAC{},
	}
	if f.Problem != warning {
		f.Evidence = []string{warning}
	}
	if r.name == "no-quorum" {
		f.State = stateNoLeader
	}
	if text, command, ok := strings.Cut(warning, ": luna "); ok && len(f.Remedies) == 0 {
		f.Problem, f.Cause, f.Remedies = text, text, []api.Remedy{{Command: "luna " + command}}
	}
	return f
}
