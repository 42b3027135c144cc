package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// replay returns a site after applying a log from the beginning.
func replay(log [][]byte) *site {
	s := &site{Machine: fsm.New(), log: log}
	for _, entry := range log {
		s.index++
		s.Apply(&raft.Log{Index: s.index, Data: entry})
	}
	return s
}

// TestReplayLog verifies that a head without a snapshot gets the same state from the log.
func TestReplayLog(t *testing.T) {
	s := completeSite(t)
	if diff := cmp.Diff(dump(t, s.View()), dump(t, replay(s.log).View())); diff != "" {
		t.Errorf("the same log gives another state:\n%s", diff)
	}
}

// TestNewerFormats verifies that a head refuses commands and snapshots of a newer release.
func TestNewerFormats(t *testing.T) {
	newer := fmt.Sprint(inventory.FormatVersion + 1)
	if _, err := inventory.Decode([]byte(`{"v":` + newer + `,"type":"advance","command":{}}`)); err == nil || !strings.Contains(err.Error(), "upgrade luna on this head") {
		t.Errorf("a newer command: %v", err)
	}
	if _, err := inventory.Read(strings.NewReader(`{"format":"luna-inventory","v":` + newer + `,"index":1}`)); err == nil {
		t.Error("a newer snapshot is read")
	}
}

// TestHeadSettings verifies the weight of a head, draining, and the duties of heads for switches.
func TestHeadSettings(t *testing.T) {
	s := completeSite(t)
	h2, _ := s.View().Head("h2")
	if !h2.Drained || h2.Weight != 3 {
		t.Errorf("h2 is %+v", h2)
	}
	s.must(t, inventory.UpdateHead{Name: "h2", Address: h2.Address, Version: "9"}, inventory.ChangeHead{Name: "h2", Weight: new(5)})
	if h, _ := s.View().Head("h2"); !h.Drained || h.Weight != 5 || h.Version != "9" {
		t.Errorf("h2 is %+v", h)
	}
	sw1, _ := s.View().Switch("sw1")
	if sw1.Duty != (inventory.Duty{Holder: h2.ID, Epoch: 1}) {
		t.Errorf("sw1 is polled by %+v", sw1.Duty)
	}
	r := s.do(kit.ChangeSwitches{Names: []string{"sw1"}, Comment: new("x")})
	s.apply(t, inventory.DocumentOf(s.View()), true)
	s.must(t, inventory.UndoChange{Entry: r.Entry})
	if sw, _ := s.View().Switch("sw1"); sw.Duty != sw1.Duty {
		t.Errorf("changed and undone, sw1 is polled by %+v", sw.Duty)
	}
	if r := s.do(inventory.AssignDuties{Polls: map[string]string{"sw1": "h2", "gone": "h1"}}); r.Error != nil || r.Entry != 0 {
		t.Errorf("the same again: %+v", r)
	}
	if sw, _ := s.View().Switch("sw1"); sw.Duty != sw1.Duty {
		t.Errorf("the same again makes it %+v", sw.Duty)
	}
	s.must(t, inventory.RemoveHead{Name: "h2"})
	if sw, _ := s.View().Switch("sw1"); sw.Duty != (inventory.Duty{Epoch: 2}) {
		t.Errorf("without h2, sw1 is polled by %+v", sw.Duty)
	}
	for _, c := range []inventory.Command{
		inventory.ChangeHead{Name: "h1", Weight: new(0)},
		inventory.ChangeHead{Name: "h1", Weight: new(101)},
		inventory.Advance{Elapsed: -1},
		inventory.Advance{Elapsed: inventory.MaxAdvance + 1},
		inventory.ChangeHead{Name: "h9"},
		inventory.AdoptCluster{Head: inventory.Head{Name: "h1"}},
	} {
		if r := s.do(c); r.Error == nil {
			t.Errorf("%s is done", describe(c))
		}
	}
	s.checkState(t)
}

// TestAdoptCluster verifies the state after a recovery with one head, and after restoring a backup.
func TestAdoptCluster(t *testing.T) {
	for _, forget := range []bool{false, true} {
		s := completeSite(t)
		was, _ := s.View().Head("h1")
		cluster, _ := s.View().Cluster()
		document := inventory.DocumentOf(s.View())
		var h inventory.Head
		if err := s.do(inventory.AdoptCluster{Head: inventory.Head{Name: "h1", Key: "new", Address: addr("10.30.255.252")}, Forget: forget}).Into(&h); err != nil {
			t.Fatal(err)
		}
		s.checkState(t)
		if is, _ := s.View().Head("h1"); is.ID != h.ID || is.Key != "new" || (h.ID == was.ID) == forget {
			t.Errorf("forget %t: the head is %+v, was %+v", forget, h, was)
		}
		if _, there := s.View().Head("h2"); there {
			t.Error("h2 is still there")
		}
		v, _ := s.View().Version("0000000000000001")
		if len(v.Holders) > 0 == forget || v.Ready == forget {
			t.Errorf("forget %t: the version is %+v", forget, v)
		}
		n, _ := s.View().Network("cluster")
		sw, _ := s.View().Switch("sw1")
		if n.Duty != (inventory.Duty{Epoch: 2}) || sw.Duty != (inventory.Duty{Epoch: 2}) {
			t.Errorf("the duties are %+v and %+v", n.Duty, sw.Duty)
		}
		if diff := documentDiff(document, inventory.DocumentOf(s.View())); diff != "" {
			t.Errorf("the document is another one:\n%s", diff)
		}
		s.must(t, inventory.DeleteCluster{Force: true}, inventory.SetUpCluster{Cluster: *cluster})
		for e := range s.View().Entries() {
			s.must(t, inventory.UndoChange{Entry: e.ID})
			break
		}
		if c, _ := s.View().Cluster(); c.Generation != cluster.Generation+1 {
			t.Errorf("the cluster was set up anew, and that undone: its generation is %d", c.Generation)
		}
	}
}
