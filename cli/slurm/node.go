package slurm

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// node is a node as Slurm sees it.
type node struct {
	states []string // the base state and the flags
	next   string   // nextstate of scontrol reboot
	reason string
	slurmd string // start time of the last slurmd that has registered; empty if slurmctld knows none
}

// author is the user and the time after a reason.
var author = regexp.MustCompile(` \[[^\[]*@[^\[]*\]$`)

// parseNodes reads the output of scontrol show node.
func parseNodes(text string) map[string]node {
	nodes := map[string]node{}
	name := ""
	for line := range strings.SplitSeq(text, "\n") {
		key, value, _ := strings.Cut(line, "=")
		word, _, _ := strings.Cut(value, " ")
		if key == "NodeName" {
			name = word
		}
		n := nodes[name]
		switch key {
		case "   State":
			n.states = strings.Split(word, "+")
		case "   NextState":
			n.next = word
		case "   BootTime":
			_, start, _ := strings.Cut(value, "SlurmdStartTime=")
			n.slurmd = strings.TrimSuffix(start, "None")
		case "   Reason":
			n.reason = author.ReplaceAllString(value, "")
		}
		nodes[name] = n
	}
	return nodes
}

// is reports whether the node has one of the states or flags.
func (n node) is(states ...string) bool {
	return slices.ContainsFunc(states, func(s string) bool { return slices.Contains(n.states, s) })
}

// bootsForJob reports whether a job waits for the boot of the node. Since Slurm 26.05, such a node also has REBOOT_ISSUED.
func (n node) bootsForJob() bool { return n.is("POWERING_UP") && !n.is("DOWN") }

// bootsOnRequest reports whether Slurm waits for a boot after scontrol reboot.
func (n node) bootsOnRequest() bool { return n.is("REBOOT_ISSUED") && !n.bootsForJob() }

// isDownForBoot reports whether slurmctld has not yet seen the boot that it has asked for. REBOOT_ISSUED alone does not show this:
// a late answer of the old slurmd can make the node idle, and then only RESUME removes the flag.
func (n node) isDownForBoot() bool { return n.is("DOWN") && n.is("REBOOT_ISSUED") }

const (
	// lunaPrefix begins the part of a reason that Luna has written. It is the last part.
	lunaPrefix = released.SlurmPrefix
	// resumed replaces the reason at a RESUME. Without accounting, Slurm 24.11 keeps the reason until the next job.
	resumed = released.SlurmResumed
	// issued is the text that slurmctld appends to the reason before it calls the RebootProgram.
	issued = "reboot issued"
)

// reasons returns why the site and why Luna keep the node out of service. Only the reason shows a drain by the site, because
// scontrol reboot ASAP drains each node.
func (n node) reasons() (site, luna string) {
	text, _, _ := strings.Cut(n.reason, " : "+issued)
	text = strings.TrimSuffix(text, lunaPrefix+resumed)
	site, luna, _ = strings.Cut(text, lunaPrefix)
	site = strings.TrimSuffix(site, "; ")
	bySlurm := []string{"reboot requested", "Not responding", "Node unexpectedly rebooted"}
	if strings.HasPrefix(site, "Reboot ASAP") || slices.Contains(bySlurm, site) || site == issued && !n.is("DRAIN", "FAIL") {
		return "", luna
	}
	return site, luna
}

// joinReasons is the reverse of reasons.
func joinReasons(site, luna string) string {
	switch {
	case luna == "":
		return site
	case site == "":
		return lunaPrefix + luna
	}
	return site + "; " + lunaPrefix + luna
}
