package disks

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
)

// The test of sequences runs the real state machine, tokens, plans, reports, decisions about disks and decisions about packs:
//
//	sequence_heads_test.go    the commands of the administrator
//	sequence_advice_test.go   an administrator who follows the advice of refusals
//	sequence_machine_test.go  model machines: boots, kexec, waiting installers, power cuts, new parts
//	sequence_wire_test.go     their requests to the heads
//	sequence_pack_test.go     model trees and their packs
//	sequence_judge_test.go    the guarantees about disks, from a separate record of all data and orders

var sequenceCount = flag.Int("sequences", 300, "number of sequences in TestSequences; 20 times as many in the soak")

type action struct {
	name   string
	weight int
	run    func(*world)
}

var actions = []action{
	{"boot", 10, func(w *world) { w.machine().boot(never, never) }},
	{"boot with faults", 7, (*world).bootWithFaults},
	{"continue", 2, func(w *world) { w.machine().advance(never) }},
	{"deliver reports", 2, (*world).deliver},
	{"reinstall", 5, (*world).reinstall},
	{"follow advice", 5, func(w *world) { w.machine().followAdvice() }},
	{"adopt", 1, (*world).adopt},
	{"cancel", 1, (*world).cancel},
	{"undo", 4, (*world).undo},
	{"delete node", 2, (*world).deleteNode},
	{"add node", 3, (*world).addNode},
	{"set node", 3, (*world).setNode},
	{"set group", 2, (*world).setGroup},
	{"other command", 1, (*world).otherCommand},
	{"backup and export", 2, (*world).save},
	{"apply", 1, (*world).applyExport},
	{"restore", 2, (*world).restore},
	{"new card", 2, (*world).newCard},
	{"new disk", 2, (*world).newDisk},
	{"used disk", 2, (*world).usedDisk},
	{"replace machine", 3, (*world).replaceMachine},
	{"kexec", 3, func(w *world) { w.machine().kexec() }},
	{"pack", 3, (*world).pack},
	{"change versions", 2, (*world).changeVersions},
}

// TestSequences checks after each step that no data is erased without its request, that each erasure was announced, that an ordered
// installation happens, and that no pack takes a change back in silence.
func TestSequences(t *testing.T) {
	count := *sequenceCount * soak.Rounds(1, 20)
	must(t, flag.Set("rapid.checks", fmt.Sprint(count)))
	must(t, flag.Set("rapid.steps", "50"))
	var weighted []action
	for round := range actions[0].weight {
		for _, a := range actions {
			if a.weight > round {
				weighted = append(weighted, a)
			}
		}
	}
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, seen)
		t.Repeat(map[string]func(*rapid.T){"step": func(*rapid.T) {
			a := pick(w, weighted...)
			t.Logf("== %s", a.name)
			seen["steps"]++
			entry := w.lastEntry()
			a.run(w)
			w.judge.checkStatus()
			if w.lastEntry() > entry && pick(w, false, false, false, true) { // most undos follow their command at once
				t.Log("== undo")
				w.try(inventory.UndoChange{Entry: w.lastEntry()})
				w.judge.checkStatus()
			}
			if pick(w, true, true, false) {
				w.poll()
			}
		}})
	})
	for _, event := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%8d %s", seen[event], event)
	}
	for _, event := range []string{
		"erased system", "erased kept", "erased foreign", "found", "adopted", "refused by the heads", "refused by the installer",
		"installed", "installed by the old installer", "pack refused", "pack with a warning", "packed",
		"followed advice", "erased kept of another node beside own", "token refused", "kexec", "kexec refused", "continued",
	} {
		if seen[event] == 0 && !t.Failed() {
			t.Errorf("no sequence has reached the event %q", event)
		}
	}
}

func pick[T any](w *world, choices ...T) T { return choices[w.below(len(choices))] }

func (w *world) below(n int) int { return rapid.IntRange(0, n-1).Draw(w.t, "choice") }
