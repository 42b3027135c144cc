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
)

// IsOpen reports whether the last turn has no result.
func (s State) IsOpen() bool { return s == Restarting || s == Interrupted || s == Unverified }

// MayBeBroken reports whether the last turn may have damaged the node. Such a node does not show what a healthy node has.
func (s State) MayBeBroken() bool { return s != Fresh && s != Healthy }

// isHealthy reports whether a record has the state Healthy.
func isHealthy(a inventory.Attempt) bool { return !a.IsUnsettled() && !a.Seen.IsZero() }

// IsBusy reports whether the turn of a node belongs to a running rollout.
func IsBusy(a inventory.Attempt, now time.Time) bool { return wasSeen(a, now, busyTime) }

// wasSeen reports whether a rollout has asked about an open turn within a time.
func wasSeen(a inventory.Attempt, now time.Time, within time.Duration) bool {
	return a.Rollout != "" && now.Sub(a.Seen).Abs() < within
}

// state returns the present state of a node.
func (l *Ledger) state(f Facts) State {
	switch a := l.attempt(f.ID); {
	case IsBusy(a, l.Now):
		return Restarting
	case a.Open && bootsTarget(a, f):
		return Unverified
	case a.Open:
		return Interrupted
	case a.Failure.Reason != "" && isCorrected(a.Failure, f):
		return Retryable
	case a.Failure.Reason != "":
		return Failed
	case isHealthy(a):
		return Healthy
	}
	return Fresh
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

// hold stores the record of a node for which its rollout waits.
func (l *Ledger) hold(a inventory.Attempt) {
	a.Open, a.Holds, a.Seen = true, true, l.Now
	l.attempts[a.Node] = a
}
