package canary

import (
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// State is the state of the last restart of a node by a rollout.
type State string

// The states of a node.
const (
	Fresh       State = "fresh"       // no rollout has restarted the node
	Healthy     State = "healthy"     // the node has returned from its last turn
	Restarting  State = "restarting"  // a running rollout has the turn of the node
	Interrupted State = "interrupted" // the rollout has ended, and the node may or may not have restarted
	Unverified  State = "unverified"  // the same, but the node has begun to boot its target system, so only the result is missing
	Failed      State = "failed"      // the node has not returned, and a restart would give it the same system
	Retryable   State = "retryable"   // the node has not returned, but a restart may have another result

	// asBefore is Healthy, unless the node had failed before its turn.
	asBefore State = "as before the turn"
)

// event changes the state of a node.
type event string

// The events. The first five come from the rollout that has the turn.
const (
	renew     event = "renew"     // the rollout still waits for the node
	succeed   event = "succeed"   // the node has returned
	fail      event = "fail"      // the node has not returned
	cancel    event = "cancel"    // the node has certainly not restarted
	interrupt event = "interrupt" // the rollout no longer waits

	grant    event = "grant"     // a rollout gets the turn
	passTest event = "pass test" // a failed node passes the test for current nodes
	overrule event = "overrule"  // an administrator accepts the node as it is

	// No request causes these events. The heads see them in the clock, the reports and the settings.
	lapse      event = "lapse"       // the rollout has not renewed the turn for busyTime
	bootBegins event = "boot begins" // the node has begun to boot its target system
	correct    event = "correct"     // the target system is not the failed one, or the node has never loaded it
)

// transitions has the next state for each event. An event without an entry changes nothing. A rollout renews only the turns of its
// canaries, so its results also count after a lapse.
var transitions = map[State]map[event]State{
	Fresh:   {grant: Restarting, overrule: Healthy},
	Healthy: {grant: Restarting, overrule: Healthy},
	Restarting: {
		renew: Restarting, succeed: Healthy, fail: Failed, cancel: asBefore, interrupt: Interrupted,
		lapse: Interrupted,
	},
	Interrupted: {
		renew: Restarting, succeed: Healthy, fail: Failed, cancel: asBefore, interrupt: Interrupted,
		grant: Restarting, overrule: Healthy, bootBegins: Unverified,
	},
	Unverified: {
		renew: Restarting, succeed: Healthy, fail: Failed, cancel: asBefore, interrupt: Interrupted,
		grant: Restarting, overrule: Healthy,
	},
	Failed:    {grant: Restarting, passTest: Healthy, overrule: Healthy, correct: Retryable},
	Retryable: {grant: Restarting, passTest: Healthy, overrule: Healthy},
}

// after returns the state after an event, if the event has happened.
func (s State) after(e event, hasHappened bool) State {
	if next, ok := transitions[s][e]; ok && hasHappened {
		return next
	}
	return s
}

// IsOpen reports whether the last turn has no result.
func (s State) IsOpen() bool { return s == Restarting || s == Interrupted || s == Unverified }

// MayBeBroken reports whether the last turn may have damaged the node. Such a node does not show what a healthy node has.
func (s State) MayBeBroken() bool { return s != Fresh && s != Healthy }

// storedState returns the state that a record has by itself.
func storedState(a inventory.Attempt) State {
	switch {
	case a.Rollout != "":
		return Restarting
	case a.Open:
		return Interrupted
	case a.Failure.Reason != "":
		return Failed
	case a.Seen.IsZero():
		return Fresh
	}
	return Healthy
}

// IsBusy reports whether the turn of a node belongs to a running rollout.
func IsBusy(a inventory.Attempt, now time.Time) bool { return wasSeen(a, now, busyTime) }

// wasSeen reports whether a rollout has asked about an open turn within a time.
func wasSeen(a inventory.Attempt, now time.Time, within time.Duration) bool {
	return a.Rollout != "" && now.Sub(a.Seen).Abs() < within
}

// state returns the present state of a node.
func (l *Ledger) state(f Facts) State {
	a := l.attempt(f.ID)
	s := storedState(a)
	s = s.after(lapse, !IsBusy(a, l.Now))
	s = s.after(bootBegins, bootsTarget(a, f))
	return s.after(correct, isCorrected(a.Failure, f))
}

// bootsTarget reports whether a node has begun the boot of its turn, and the system of the turn is still wanted.
func bootsTarget(a inventory.Attempt, f Facts) bool {
	hasBegun := hasReported(a, f) || f.State.State == state.Booting
	bootsFromDisk := f.Local && a.System == inventory.System{}
	return hasBegun && (a.System == f.Target || bootsFromDisk) && f.Restored == ""
}

// hasReported reports whether a head has heard of a node since the start of its turn. A new MAC address only deletes the last report.
func hasReported(a inventory.Attempt, f Facts) bool {
	return !f.State.Reported.IsZero() && !f.State.Reported.Equal(a.Reported)
}

// isCorrected reports whether a restart may have another result than the failure.
func isCorrected(failure inventory.Failure, f Facts) bool {
	hasOtherValues := failure.Own != "" && failure.Own != f.Own
	return !f.Local && (failure.System != f.Target || hasOtherValues || failure.NoBoot)
}

// move applies an event to a node, and stores its changed record a. The result is false if the state does not accept the event.
// No other function opens or closes a turn.
func (l *Ledger) move(f Facts, e event, a inventory.Attempt) bool {
	next, ok := transitions[l.state(f)][e]
	if !ok {
		return false
	}
	a.Open = next.IsOpen()
	a.Holds = next == Restarting
	if next == Restarting {
		a.Seen = l.Now
	} else {
		a.Rollout = ""
	}
	if next == Healthy {
		a.Failure = inventory.Failure{}
	}
	l.attempts[f.ID] = a
	return true
}
