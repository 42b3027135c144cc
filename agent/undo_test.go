package agent_test

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestPlainUndoSkipsAStartedNetbootEntry(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("node netboot n1 tool")
	s.luna("node set n2 comment=mistake")
	s.restart(startsTool)
	s.prints("log -n 1", "start netboot")
	s.luna("diff", "mistake")
	s.luna("undo", "skipped 1 newer change that Luna has made itself", "node/n2")
	s.restart(bootsOSImage)
}

// The heads delete old versions when they have fetched a new one.
func TestPlainUndoStopsAtABuild(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.luna("node set n2 comment=kept")
	for _, digit := range []string{"a", "b", "c", "d"} {
		s.build("compute", digit)
	}
	s.luna("log -n 1", "record holder")
	s.refused("undo", "that Luna has made itself", "publish-version", "luna osimage rollback compute")
}

func TestNoCommandOfAPersonIsAutomatic(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	noError(t, s.head.Mesh().Do(t.Context(), inventory.Asker{By: s.head.Name}, inventory.ClaimNode{Node: "n1", MAC: "52:54:00:00:01:01", Replaces: "52:54:00:00:00:01"}))
	var verbs []string
	for e := range s.head.View().Entries() {
		if !e.Automatic {
			verbs = append(verbs, e.Verb)
		}
	}
	for _, verb := range []string{"init-cluster", "admit-head", "publish-version", "add node", "claim-node"} {
		if !slices.Contains(verbs, verb) {
			t.Errorf("%s is not among the changes of people: %q", verb, verbs)
		}
	}
}
