package fsm_test

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestEachMachineHasItsNumber: no number returns, so no token of an earlier machine becomes valid again.
func TestEachMachineHasItsNumber(t *testing.T) {
	t.Parallel()
	a := newStoryActor(t, inventory.FormatVersion)
	a.tell("")
	seen := map[uint64]bool{0: true}
	for word := range strings.FieldsSeq("card undo claim no-card undo undo:3 -1h card no-card add give-card") {
		was, _ := a.site.View().Node("n1")
		before := a.site.View().StoredStatus(was.ID).Machine
		a.act(word)
		a.act("up")
		is, _ := a.site.View().Node("n1")
		machine := a.site.View().StoredStatus(is.ID).Machine
		if was.MAC == is.MAC && machine != before || was.MAC != is.MAC && seen[machine] {
			t.Errorf("after %s, MAC %q has machine %d. Before, MAC %q had machine %d", word, is.MAC, machine, was.MAC, before)
		}
		seen[machine] = true
	}
}

// TestMachineSurvivesDeletion: with the number of its first machine, the node would get tokens that an older backup accepts.
func TestMachineSurvivesDeletion(t *testing.T) {
	t.Parallel()
	for _, story := range []string{"delete undo", "disk reinstall delete undo", "delete undo undo undo"} {
		a := newStoryActor(t, inventory.FormatVersion)
		a.tell("card")
		was, _ := a.site.View().Node("n1")
		want := a.site.View().StoredStatus(was.ID).Machine
		for word := range strings.FieldsSeq(story) {
			a.act(word)
		}
		if _, exists := a.site.View().NodeByID(was.ID); !exists {
			t.Fatalf("%s: the node is not back", story)
		}
		if got := a.site.View().StoredStatus(was.ID).Machine; got != want || got == 0 {
			t.Errorf("%s: the node has machine %d, and had %d", story, got, want)
		}
	}
}

func TestResultsStayWithTheirMachine(t *testing.T) {
	t.Parallel()
	type facts struct{ hasBoots, isInstalled, hasOrder, isUnsure bool }
	for story, want := range map[string]facts{
		"disk begin write installed":                           {hasBoots: true, isInstalled: true},
		"disk begin write installed card":                      {},
		"disk begin write installed card undo":                 {isInstalled: true},
		"disk begin fail card":                                 {},
		"disk wipe begin write first-installed":                {hasBoots: true, isInstalled: true},
		"disk wipe begin write card":                           {hasOrder: true, isUnsure: true},
		"disk begin fail card wipe first-installed":            {hasOrder: true, isUnsure: true},
		"disk wipe begin write card undo first-installed":      {hasOrder: true, isUnsure: true},
		"disk card wipe begin write installed first-installed": {hasBoots: true, isInstalled: true},
	} {
		a := newStoryActor(t, inventory.FormatVersion)
		a.tell(story)
		inv := a.site.View()
		n, _ := inv.Node("n1")
		s := inv.StoredStatus(n.ID)
		got := facts{s.Stage != "" || s.Boots != nil, inv.IsInstalled(n), inv.PendingReinstallation(n).Request > 0, s.Disks.Unsure}
		if got != want {
			t.Errorf("after %q: %+v, want %+v", story, got, want)
		}
	}
}
