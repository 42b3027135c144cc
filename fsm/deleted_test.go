package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// versionsOf returns the version IDs of an osimage.
func (s *site) versionsOf(t *testing.T, name string) string {
	t.Helper()
	o, ok := s.View().OSImage(name)
	if !ok {
		t.Fatalf("there is no osimage %s", name)
	}
	var ids []string
	for v := range s.View().VersionsOf(o.ID) {
		ids = append(ids, v.ID)
	}
	return strings.Join(ids, " ")
}

// siteWithVersions returns a site with two versions of an osimage without a group.
func siteWithVersions(t *testing.T) *site {
	t.Helper()
	s := basicSite(t)
	s.must(t, kit.AddOSImage{Name: "old", Path: "/images/old", KernVer: "6.1"},
		generator{}.publish("aaaaaaaaaaaaaaaa", "old", epoch), generator{}.publish("bbbbbbbbbbbbbbbb", "old", epoch.Add(time.Hour)))
	return s
}

const bothVersions = "aaaaaaaaaaaaaaaa bbbbbbbbbbbbbbbb"

// TestUndoRestoresBuiltVersions verifies the undo for every command that can delete an osimage.
func TestUndoRestoresBuiltVersions(t *testing.T) {
	for name, c := range map[string]inventory.Command{
		"delete":         kit.Delete("osimage", "old"),
		"prune":          nil, // created from the document below
		"delete cluster": inventory.DeleteCluster{Force: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := siteWithVersions(t)
			if c == nil {
				d := inventory.DocumentOf(s.View())
				delete(d.OSImages, "old")
				c = inventory.Apply{Document: d, Mode: inventory.ModePrune}
			}
			entry := s.do(c).Entry
			s.checkState(t)
			s.advanceClock(t, inventory.DeletedFor-time.Hour)
			for range 3 { // the undo of the undo deletes the osimage again
				undone := s.do(inventory.UndoChange{Entry: entry})
				if undone.Error != nil {
					t.Fatal(undone.Error)
				}
				s.checkState(t)
				if got := s.versionsOf(t, "old"); got != bothVersions {
					t.Errorf("after the undo it has versions %q", got)
				}
				deleted := s.do(inventory.UndoChange{Entry: undone.Entry})
				if deleted.Error != nil {
					t.Fatal(deleted.Error)
				}
				s.checkState(t)
				entry = deleted.Entry
			}
		})
	}
}

func TestBuiltVersionsAreForgotten(t *testing.T) {
	for name, forget := range map[string]func(s *site){
		"after seven days": func(s *site) { s.advanceClock(t, inventory.DeletedFor+2*inventory.MaxAdvance) },
		"where no head holds them": func(s *site) {
			s.must(t, inventory.RecordHolder{Version: "aaaaaaaaaaaaaaaa", Head: "h1"}, inventory.RecordHolder{Version: "bbbbbbbbbbbbbbbb", Head: "h1"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := siteWithVersions(t)
			deleted := s.do(kit.Delete("osimage", "old"))
			forget(s)
			for v := range s.View().DeletedVersions() {
				t.Errorf("version %s is still kept until %v", v.ID, v.Until)
			}
			undo := inventory.UndoChange{Entry: deleted.Entry}
			r := s.do(undo)
			if r.Error != nil {
				t.Fatal(r.Error)
			}
			s.checkState(t)
			if got := s.versionsOf(t, "old"); got != "" {
				t.Errorf("it has versions %q", got)
			}
			e, _ := s.View().Entry(r.Entry)
			if losses := strings.Join(inventory.Losses(undo, e.Changes, s.View()), "\n"); !strings.Contains(losses, "nodes cannot boot osimage 'old' yet") || !strings.Contains(losses, "`luna osimage build old`") {
				t.Errorf("it says %q", losses)
			}
		})
	}
}

// TestUndoBesideNewOSImage verifies the undo after a new osimage with the same name was built from the same tree. The
// versions of both osimages have the same ID.
func TestUndoBesideNewOSImage(t *testing.T) {
	s := siteWithVersions(t)
	deleted := s.do(kit.Delete("osimage", "old"))
	s.must(t, kit.AddOSImage{Name: "old", Path: "/images/new", KernVer: "6.1"}, generator{}.publish("bbbbbbbbbbbbbbbb", "old", epoch))
	if r := s.do(inventory.UndoChange{Entry: deleted.Entry}); r.Error == nil || !strings.Contains(r.Error.Text, "another osimage is called 'old' now") {
		t.Errorf("the undo gives %v", r.Error)
	}
	s.must(t, inventory.Rename{Object: "osimage", Name: "old", NewName: "new"}, inventory.UndoChange{Entry: deleted.Entry})
	s.checkState(t)
	if got := s.versionsOf(t, "old"); got != "aaaaaaaaaaaaaaaa" {
		t.Errorf("the restored osimage has versions %q", got)
	}
	if got := s.versionsOf(t, "new"); got != "bbbbbbbbbbbbbbbb" {
		t.Errorf("the new osimage has versions %q", got)
	}
}
