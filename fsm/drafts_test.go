package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestDraftsOfFiles compares the files that nodes get after each command.
func TestDraftsOfFiles(t *testing.T) {
	a := newStoryActor(t, inventory.FormatVersion)
	a.tell("accounts")
	apply := func(text string) inventory.Command { return inventory.Apply{Document: kit.Document(text)} }
	expect := func(c inventory.Command, want string) {
		t.Helper()
		if refusal, _, _ := a.site.Preview(inventory.Envelope{Command: c}); refusal.Error != nil {
			t.Fatal(refusal.Error)
		}
		a.send(c)
		var got []string
		for f := range a.site.View().Promoted().Files() {
			if f.Content != "" {
				got = append(got, fmt.Sprint(f.Name, "=", f.Content, " ", *f.Owner))
			}
		}
		if text := strings.Join(got, ", "); text != want {
			t.Fatalf("after %s: nodes get %q, want %q", inventory.Verb(c), text, want)
		}
	}
	undo := func(back int) inventory.Command { return inventory.UndoChange{Entry: a.entries[len(a.entries)-1-back]} }
	promote := func(name string) inventory.Command {
		d, _ := a.site.View().FileDraft(name)
		return inventory.PromoteFiles{Revision: a.site.View().Staging().Revision, Promoted: []inventory.ID{d.ID}}
	}

	expect(apply(`{"files": {"%compute:/x": {"content": "1", "owner": "ann"}}}`), "%compute:/x=1 ann")
	for word := range strings.FieldsSeq("1m address 1s script 1s begin 1s success") {
		a.act(word)
	}
	expect(apply(`{"files": {"%compute:/x": {"content": "2"}, "n1:/x": {"content": "own", "owner": "root"}}}`), "%compute:/x=1 ann, n1:/x=own root")
	expect(inventory.Apply{Document: kit.Document(`{"nodes": {"n1": {}, "n2": {}}}`), Mode: inventory.ModeDelete}, "%compute:/x=1 ann")
	expect(apply(`{"files": {"/new": {"content": "3", "owner": "ann"}}}`), "%compute:/x=1 ann") // the group has had a node
	expect(inventory.Rename{Object: "account", Name: "ann", NewName: "zoe"}, "%compute:/x=1 zoe")
	expect(inventory.Rename{Object: "group", Name: "compute", NewName: "cpu"}, "%cpu:/x=1 zoe")
	expect(inventory.Apply{Document: kit.Document(`{"groups": {"cpu": {}}}`), Mode: inventory.ModeDelete}, "")
	expect(undo(0), "%cpu:/x=1 zoe")
	expect(inventory.Rename{Object: "file", Name: "%cpu:/x", NewName: "%cpu:/y"}, "%cpu:/x=1 zoe")
	expect(promote("%cpu:/y"), "%cpu:/x=1 zoe, %cpu:/y=2 zoe")
	expect(promote("%cpu:/x"), "%cpu:/y=2 zoe")
	expect(apply(`{"files": {"%cpu:/y": {"content": "4"}}}`), "%cpu:/y=2 zoe")
	expect(undo(2), "")
	expect(promote("%cpu:/y"), "%cpu:/y=4 zoe")
	expect(apply(`{"groups": {"new": {"osimage": "compute"}}, "files": {"%new:/z": {"content": "5", "owner": "root"}}}`), "%cpu:/y=4 zoe, %new:/z=5 root")
	expect(apply(`{"files": {"%new:/z": {"content": "6"}}}`), "%cpu:/y=4 zoe, %new:/z=6 root")
}
