// Package checks has the list of all checks of a change. The head that receives a command applies it to a copy of its inventory,
// and runs the checks before the command goes to the leader. The state machine does not run them, so they need no format.
package checks

import (
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/rollout/targets"
)

// Check returns warnings about a command, or an error to refuse it. Every command passes every check, so a check first
// compares the revisions or uses [inventory.ChangedNodes], and reads only what has changed.
type Check func(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error)

// Kind says when a check runs, and where its warnings appear.
type Kind int

const (
	// Hint compares a command with what the local head sees, and gives notices. It runs first and gets no state after the
	// command, because it can be slow, and because the leader may accept a command that the local state refuses.
	Hint Kind = iota
	// Fault refuses a change, or warns about a setting that does not work. These checks also decide whether an undo is offered.
	Fault
	// Effect warns about a consequence of a valid change. A dry run shows it with the words "after this change".
	Effect
)

// Head has what only the head that receives the command knows.
type Head struct {
	Kernels Check           // reads the image directories
	Ports   Check           // reads the tables of the switches
	Role    Check           // knows the caller
	Absent  func() []string // returns the heads that are down
}

type entry struct {
	kind  Kind
	check Check
}

// list has all checks, in the order of their warnings.
func (h Head) list() []entry {
	return []entry{
		{Hint, h.Kernels},
		{Hint, h.Ports},
		{Fault, h.Role},
		{Fault, capacity},
		{Fault, settings.Review},
		{Effect, addresses.Announce},
		{Effect, addresses.WaitForHeads(h.Absent)},
		{Effect, targets.Warnings},
		{Effect, maintenance.Warnings},
		{Effect, lostFiles},
		{Effect, hiddenFiles},
		{Effect, erasure.Warnings},
	}
}

// Run returns the warnings of all checks of a kind, or the first refusal.
func (h Head) Run(kind Kind, c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	for _, e := range h.list() {
		if e.kind != kind {
			continue
		}
		found, err := e.check(c, before, after)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, found...)
	}
	return warnings, nil
}

func capacity(c inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	return nil, inventory.CheckGrowth(c, before, after)
}
