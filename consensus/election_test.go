package consensus

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
)

// TestElectionOfUnknownVoter lets the second head miss the entry with the vote of the third head.
func TestElectionOfUnknownVoter(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.form(2)
	third := c.start(c.config("h3"))
	if err := heads[0].AddNonvoter(c.ctx(), "h3", third.RaftAddr()); err != nil {
		t.Fatal(err)
	}
	third.has(c.write("one"), "one")
	heads[1].kill()
	if err := heads[0].AddVoter(c.ctx(), "h3", third.RaftAddr()); err != nil {
		t.Fatal(err)
	}
	heads[0].kill()
	heads[1].restart()
	heads[1].has(c.write("two"), "one", "two")
}

// TestBarredHeadDoesNotLead bars the leader. Later, the barred head has the only copy of an entry.
func TestBarredHeadDoesNotLead(t *testing.T) {
	c := newCluster(t)
	var barred atomic.Pointer[head]
	heads := c.form(3, func(h *head, _ context.Context) error {
		if h == barred.Load() {
			t.Error("the barred head runs a function of the leader")
		}
		return nil
	})
	wrong := c.leader()
	wrong.SetStanding(Barred)
	if _, _, err := wrong.Apply(c.ctx(), []byte("wrong")); !errors.Is(err, ErrNoLeader) && !errors.Is(err, ErrNotLeader) {
		t.Fatalf("Apply on the barred head: %v", err)
	}
	c.write("one")
	barred.Store(wrong)
	var others []*head
	for _, h := range heads {
		if h != wrong {
			others = append(others, h)
		}
	}
	others[0].kill()
	c.write("two")
	if err := others[1].TransferLeadership(c.ctx()); err == nil {
		t.Error("the barred head has accepted leadership")
	}
	others[1].kill()
	others[0].restart()
	others[0].has(c.write("three"), "one", "two", "three")
}

// TestBarredOnlyVoterLeads verifies that a recovered cluster works with every state.
func TestBarredOnlyVoterLeads(t *testing.T) {
	c := newCluster(t)
	only := c.form(1)[0]
	only.SetStanding(Barred)
	only.has(c.write("one"), "one")
}

func TestDoubtedHeadSendsNoSnapshot(t *testing.T) {
	c := newCluster(t)
	first := c.form(1)[0]
	keep := first.raft.ReloadableConfig()
	keep.TrailingLogs = 0
	index := c.write("one")
	if err := errors.Join(first.raft.ReloadConfig(keep), first.Snapshot(c.ctx())); err != nil {
		t.Fatal(err)
	}
	first.SetStanding(Doubted)
	second := c.start(c.config("h2"))
	c.lead("adding h2", func(l *head) error { return l.AddNonvoter(c.ctx(), "h2", second.RaftAddr()) })
	c.until("the log names the refusal", func() bool { return len(first.log.loud(errDoubted.Error())) > 0 })
	second.has(0)
	first.SetStanding(Trusted)
	second.has(index, "one")
}
