package diagnosis

import (
	"cmp"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// The history does not show whether an earlier system that answered pings had a problem, such as a missing SSH server. Such a system
// was probably good if it ran for probablyGood. If nothing has changed since, the system needs surelyGood.
const (
	probablyGood = time.Hour
	surelyGood   = 24 * time.Hour
)

// onset describes the beginning of a problem.
type onset struct {
	from, to time.Time       // period in which a change can be the cause; from is zero without a good boot
	first    int             // index of the first boot with the problem
	bad      inventory.Boot  // this boot; zero if the problem has not begun with a boot
	worked   map[string]bool // versions of the good boots, and the version that other nodes run well
	others   int             // number of these nodes
}

// onset finds the beginning of the present problem. An earlier system is good after the time stable.
func (n *node) onset(stable time.Duration) onset {
	o := onset{to: cmp.Or(n.state.Since, n.site.Now), worked: map[string]bool{}}
	if len(n.boots) == 0 || n.status.Stage == "" {
		return o
	}
	if n.state.State == state.Down && !n.stoppedAtStart() {
		present := n.boots[len(n.boots)-1]
		o.from = present.Start
		o.worked[present.Version] = true
		return o
	}
	o.first = n.firstBadBoot()
	o.bad = n.boots[o.first]
	o.to = state.LastSettings(o.bad)
	for i, b := range n.boots[:o.first] {
		if n.state.State == state.Up || n.state.State == state.Booted { // only a redeployment has tested these systems
			if n.wasRejected(i) {
				continue
			}
			o.worked[b.Version] = o.worked[b.Version] || n.hasProvenVersion(b)
		}
		if !n.wasGood(i, n.example(), stable) {
			continue
		}
		if history.IsLocal(b) && !n.isLocal { // the disk had the settings of its installation
			b, _ = state.LastInstallation(n.boots[:i])
		}
		o.from = state.Configured(b)
		o.worked[b.Version] = b.Version != ""
	}
	o.others = n.othersRunning(o.bad.Version)
	if o.others > 0 {
		o.worked[o.bad.Version] = true
	}
	return o
}

// example returns a boot that shows the problem. The present boot of a loop may not be complete.
func (n *node) example() inventory.Boot {
	if loop := n.loop(); len(loop) >= 2 {
		return loop[len(loop)-2]
	}
	return n.boots[len(n.boots)-1]
}

func (n *node) firstBadBoot() int {
	example := n.example()
	first := len(n.boots) - max(1, len(n.loop()))
	for !endsLike(n.boots[first], example) {
		first++
	}
	// An attempt to repair the problem is not the cause. So the problem begins with the first boot that has the same end.
	// But a short boot that has started its system looks the same with and without the problem.
	started := n.hasStarted() || history.Reached(example, inventory.StageUp) || history.Reached(example, plan.StageSuccess) && n.pingEvidence() == nil
	for !started && first > 0 && endsLike(n.boots[first-1], example) && !n.wasGood(first-1, example, state.Stable) {
		first--
	}
	return first
}

// endsLike reports whether two boots have ended in the same way.
func endsLike(a, b inventory.Boot) bool {
	return state.LastStage(a) == state.LastStage(b) && a.Failed == b.Failed &&
		api.Pattern(inventory.LastLine(a.Message)) == api.Pattern(inventory.LastLine(b.Message))
}

// wasGood reports whether an earlier boot has come further than the boot with the problem, or has led to a stable system.
func (n *node) wasGood(i int, bad inventory.Boot, stable time.Duration) bool {
	b := n.boots[i]
	end := n.boots[i+1].Start
	if n.wasAccepted(i) {
		return true
	}
	if history.Reached(b, inventory.StageUp) {
		return !history.Reached(bad, inventory.StageUp) && !n.hasStarted() || state.UpTime(b, end) >= stable
	}
	installed, ok := b.At(plan.StageSuccess)
	if !ok || !history.Reached(bad, plan.StageSuccess) {
		return ok
	}
	// Without answers to pings in any boot, the time is the only sign of a working system.
	return n.pingEvidence() == nil && end.Sub(installed) >= stable
}
