package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/node/state"
)

// outageGap is the longest time between the silences of two nodes with a common cause. The heads need up to a minute to notice each.
const outageGap = 2 * time.Minute

// bmcSilent is the power state of a machine whose BMC does not answer.
const bmcSilent = "silent"

// outageRules come before the rules for the console, whose lines are older than an outage.
var outageRules = []rule{{
	name: "no-power", system: true, node: lacksPower,
	heading: "no power or no network",
	cause:   "the machines were up, and have fallen silent: a fuse, a power strip, a switch or a cable has failed, or somebody has unplugged them",
	remedies: remedies{
		try("lpower {nodes} status", "check whether the BMCs answer again. If those of working nodes are silent too, the network of the BMCs has failed", needsBMC),
		try("luna status", "check the heads, which may have lost their own link"),
		try("lpower {nodes} on", "once the power is back: switch on the machines that have stayed off", restarts, needsBMC),
	},
}}

// outage describes nodes that have fallen silent at about the same time. Only some of their BMCs may have been asked.
type outage struct {
	start   time.Time
	nodes   int
	asked   int
	answers map[string]int // by the result of askedPower
}

// findOutages gives an outage to each node in service that has fallen silent.
func (s *site) findOutages() {
	silent := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.silentSince().IsZero() || n.InMaintenance() })
	slices.SortFunc(silent, func(a, b *node) int { return a.silentSince().Compare(b.silentSince()) })
	var o *outage
	for i, n := range silent {
		if i == 0 || n.silentSince().Sub(silent[i-1].silentSince()) > outageGap {
			o = &outage{start: n.silentSince(), answers: map[string]int{}}
		}
		n.outage = o
		o.nodes++
		if power, isAsked := n.askedPower(); isAsked {
			o.asked++
			o.answers[power]++
		}
	}
}

// silentSince returns when a system has stopped answering, or else the zero time. A loop counts if the BMC is silent too, because
// somebody may have restarted the machine a few times, and then unplugged it.
func (n *node) silentSince() time.Time {
	power, _ := n.askedPower()
	hasLoopEnded := n.state.State == state.Looping && !n.status.Up && power == bmcSilent
	switch {
	case n.hasFallenSilent():
		return n.state.Since
	case hasLoopEnded:
		return n.status.UpSince
	}
	return time.Time{}
}

// askedPower returns "on", "off" or bmcSilent, and "" for a BMC that is slow or refuses the request.
func (n *node) askedPower() (power string, isAsked bool) {
	answer, isAsked := n.site.Power[n.Name]
	if answer.Silent && !answer.Slow {
		return bmcSilent, true
	}
	return answer.Power, isAsked
}

// probablyHas reports whether a machine has a power state. Without an answer of its own, most answers of its outage decide.
func (n *node) probablyHas(power string) bool {
	own, isAsked := n.askedPower()
	if isAsked || n.outage == nil {
		return own == power
	}
	return 2*n.outage.answers[power] > n.outage.asked
}

// lacksPower needs no BMC if several systems that ran well fall silent together.
func lacksPower(n *node) *match {
	o := n.outage
	if o == nil {
		return nil
	}
	m := n.withGroup(&match{outage: o})
	if n.probablyHas(bmcSilent) {
		m.evidence = []string{fmt.Sprintf("the BMCs are silent too: %d of %d that were asked", o.answers[bmcSilent], o.asked)}
		return m
	}
	suggestsOutage := o.asked == 0 && o.nodes >= several
	if !suggestsOutage || n.stoppedAtStart() || networkIsSilent(n) != nil {
		return nil
	}
	m.evidence = []string{fmt.Sprintf("%d nodes have fallen silent together", o.nodes)}
	m.fields = networkFields
	return m
}
