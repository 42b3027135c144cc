package state

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// The state machine keeps some records when a node gets another MAC address (see fsm/survival.go). So whoever shows them or decides
// by them reads them through this file, which returns only those of the present machine.

// Hardware returns the hardware that the present machine of a node has reported.
func Hardware(inv *inventory.Inventory, n *inventory.Node) (*inventory.HardwareRecord, bool) {
	r, ok := inv.Hardware(n.ID)
	if !ok {
		return nil, false
	}
	isPresent := r.MAC == n.MAC
	if r.MAC == "" { // from before format 9, or from a node without a MAC address
		isPresent = !PrecedesMachine(inv, n, r.Since)
	}
	if !isPresent {
		return nil, false
	}
	return r, true
}

// Failure returns the failure of the present machine of a node in a rollout, or the zero value. Rollouts themselves read the stored
// failure, because what it says about a version or about settings holds for any machine.
func Failure(inv *inventory.Inventory, n *inventory.Node) inventory.Failure {
	f := inv.Attempt(n.ID).Failure
	if f.Reason != "" && PrecedesMachine(inv, n, f.At) {
		return inventory.Failure{}
	}
	return f
}

// BMCFacts returns facts from the BMC of a node, or nil if they are from an earlier machine. Facts from before the first MAC
// address stay, because luna node assign --bmc reads them just before it sets that address.
func BMCFacts(inv *inventory.Inventory, n *inventory.Node, facts *inventory.BMCFacts) *inventory.BMCFacts {
	if facts != nil && PrecedesMachine(inv, n, facts.Time) && HadOtherMachine(inv, n) {
		return nil
	}
	return facts
}

// HadOtherMachine reports whether a node has finished more installations than the boots of its present machine show.
func HadOtherMachine(inv *inventory.Inventory, n *inventory.Node) bool {
	s := inv.StoredStatus(n.ID)
	var own uint64
	for _, b := range s.Boots {
		if _, hasFinished := b.At(plan.StageSuccess); hasFinished {
			own++
		}
	}
	return s.FinishedBoots > own
}

// PrecedesMachine reports whether a record without a MAC address was made before the last change of the MAC address. The number of
// the machine is the time of this change, unless a head has once had a clock that was ahead. So the boots, which are all of the
// present machine, count more.
func PrecedesMachine(inv *inventory.Inventory, n *inventory.Node, at time.Time) bool {
	s := inv.StoredStatus(n.ID)
	hadBegun := func(b inventory.Boot) bool { return !b.Start.After(at) }
	isBeforeChange := s.Machine != 0 && at.Before(time.UnixMilli(int64(s.Machine)))
	return isBeforeChange && !slices.ContainsFunc(s.Boots, hadBegun)
}
