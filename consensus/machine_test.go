package consensus

import (
	"errors"
	"slices"
	"testing"
)

const unreadable = "a line of a newer release"

var errUnreadable = errors.New("the list is too old")

// TestUnreadableData: a head stops at an entry or a snapshot that its state machine cannot read, and a newer release continues.
func TestUnreadableData(t *testing.T) {
	for name, inSnapshot := range map[string]bool{"entry": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			c := newCalmCluster(t)
			heads := c.form(3)
			leader := c.leader()
			h := heads[slices.IndexFunc(heads, func(h *head) bool { return h != leader })]
			if err := h.WaitApplied(c.ctx(), c.write("before")); err != nil {
				t.Fatal(err)
			}
			h.shut()
			c.write(unreadable)
			c.write("after")
			if inSnapshot {
				c.lead("a snapshot", func(l *head) error {
					if err := l.raft.Snapshot().Error(); err != nil {
						return err
					}
					return l.store.DeleteRange(0, l.AppliedIndex()-1)
				})
			}

			old := &list{isOld: true}
			peer, err := New(h.cfg, old)
			if err != nil {
				t.Fatal(err)
			}
			if err := peer.Run(c.ctx()); !errors.Is(err, errUnreadable) {
				t.Errorf("Run returns %v", err)
			}
			if got := old.all(); !slices.Equal(got, []string{"before"}) {
				t.Errorf("the old head has %q", got)
			}

			h.restart()
			c.until("the newer release has all lines", func() bool { return len(h.list.all()) == 3 })
			h.shut()
			if _, err := New(h.cfg, &list{isOld: true}); !errors.Is(err, errUnreadable) {
				t.Errorf("New returns %v for the data of the newer release", err)
			}
			h.restart()
			if got := h.list.all(); !slices.Equal(got, []string{"before", unreadable, "after"}) {
				t.Errorf("after the start of an old release, the head has %q", got)
			}
		})
	}
}
