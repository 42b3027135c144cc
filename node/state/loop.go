package state

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

const (
	// A loop has at least loopBoots boots within loopTime.
	loopBoots = 3
	loopTime  = time.Hour
	// Stable is the time after which a running system counts as good.
	Stable = 10 * time.Minute
	// FirmwareTime is the longest time for all network entries of a firmware before a local boot.
	FirmwareTime = 10 * time.Minute
)

// Loops finds the nodes that restart without an intention. A Loops is not safe for concurrent use.
type Loops struct {
	inv *inventory.Inventory
	now time.Time
}

// NewLoops returns a Loops for a state of the inventory.
func NewLoops(inv *inventory.Inventory, now time.Time) *Loops {
	return &Loops{inv: inv, now: now}
}

// Of returns the boots of the present loop of a node, or nil. The count begins again with each intended boot: after lpower, with a
// new image version, after a change of the settings, and after a netboot entry.
func (l *Loops) Of(n *inventory.Node, s *inventory.Status) []inventory.Boot {
	boots := history.Boots(s)
	first := len(boots)
	end := l.now
	for first > 0 && end.Sub(boots[first-1].Start) <= loopTime && UpTime(boots[first-1], end) < Stable {
		first--
		end = boots[first].Start
	}
	loop := boots[first:]
	if len(loop) < loopBoots || l.now.Sub(loop[len(loop)-loopBoots].Start) > loopTime {
		return nil
	}
	loop = l.unintended(n, s, loop)
	if len(loop) < loopBoots || l.hasEnded(loop) || mayBeByHand(loop) {
		return nil
	}
	return loop
}

// mayBeByHand reports whether a person may have caused the boots: the system still comes up, and has ended at most loopBoots times
// since it first did. The heads cannot tell the command reboot from a crash.
func mayBeByHand(boots []inventory.Boot) bool {
	isUp := func(b inventory.Boot) bool { return history.Reached(b, inventory.StageUp) }
	if !slices.ContainsFunc(boots[len(boots)-loopBoots:], isUp) {
		return false
	}
	last := len(boots) - 1
	ends := last - slices.IndexFunc(boots, isUp)
	if boots[last].Last() == inventory.StageDown {
		ends++
	}
	return ends <= loopBoots
}

// unintended returns the last intended boot and the boots after it.
func (l *Loops) unintended(n *inventory.Node, s *inventory.Status, boots []inventory.Boot) []inventory.Boot {
	turn := l.inv.Attempt(n.ID)
	for i := len(boots) - 1; i > 0; i-- {
		b := boots[i]
		before := boots[i-1]
		isNewVersion := b.Version != "" && before.Version != "" && b.Version != before.Version
		// The record of a restart is lost if its head fails.
		isRedeployed := turn.Restart && b.Start.After(turn.Reported) && !before.Start.After(turn.Reported)
		hasNewSettings := slices.ContainsFunc(s.Sent, func(sent inventory.Sent) bool { return !sent.Since.Before(b.Start) })
		if b.Ordered || isRedeployed || isNewVersion || hasNewSettings || history.IsNetboot(before) {
			return boots[i:]
		}
	}
	return boots
}

// Configured returns the time at which a boot has received its boot script, or the start of a boot without one.
func Configured(b inventory.Boot) time.Time {
	if at, ok := b.At(inventory.StageRequest); ok {
		return at
	}
	return b.Start
}

// hasEnded reports whether the system of the present boot has run clearly longer than the systems of the earlier boots.
func (l *Loops) hasEnded(loop []inventory.Boot) bool {
	present := loop[len(loop)-1]
	if history.Reached(present, inventory.StageDown) && present.Last() != inventory.StageUp {
		return false
	}
	runTime := func(b inventory.Boot, end time.Time) time.Duration {
		if at, ok := b.At(plan.StageSuccess); ok {
			return end.Sub(at)
		}
		return 0
	}
	if history.Reached(present, inventory.StageUp) {
		runTime = UpTime
	}
	var longest time.Duration
	for i, b := range loop[:len(loop)-1] {
		longest = max(longest, runTime(b, loop[i+1].Start))
	}
	return runTime(present, l.now) > min(2*longest, Stable)
}

// UpTime returns the longest time for which a node has answered pings after a boot. The argument end is the start of the next boot.
func UpTime(b inventory.Boot, end time.Time) (longest time.Duration) {
	for _, s := range slices.Backward(b.Stages) {
		switch at := b.Start.Add(time.Duration(s.After * float64(time.Second))); s.Stage {
		case inventory.StageDown:
			end = at
		case inventory.StageUp:
			longest = max(longest, end.Sub(at))
		}
	}
	return longest
}

// LastStage returns the last stage of a boot without the answers to pings: some nodes restart before the first ping.
func LastStage(b inventory.Boot) string {
	for _, s := range slices.Backward(b.Stages) {
		if s.Stage != inventory.StageUp && s.Stage != inventory.StageDown {
			return s.Stage
		}
	}
	return b.Last()
}
