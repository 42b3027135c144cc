package consensus

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// newestSnapshot returns the index of the newest snapshot, or 0.
func (h *head) newestSnapshot() uint64 {
	all, _ := h.snaps.List()
	if len(all) == 0 {
		return 0
	}
	return all[0].Index
}

// TestExpensiveEntryCausesASnapshot checks that a start does not repeat an expensive entry, on any head.
func TestExpensiveEntryCausesASnapshot(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.form(2)
	index := c.write(expensive)
	for _, h := range heads {
		c.until("a snapshot of "+h.name, func() bool { return h.newestSnapshot() >= index })
	}
	heads[1].kill()
	heads[1].restart()
	heads[1].has(index, expensive)
	if replay := heads[1].machine.replay.Load(); replay > 0 {
		t.Errorf("the start has applied entries for %d ns", replay)
	}
}

// TestReplayCausesASnapshot checks that a head with a long log, as after an upgrade, replays it only once.
func TestReplayCausesASnapshot(t *testing.T) {
	c := newCalmCluster(t)
	h := c.form(1)[0]
	index := c.write(expensive)
	h.kill()
	if err := os.RemoveAll(h.snaps.dir); err != nil {
		t.Fatal(err)
	}
	h.restart()
	c.until("a snapshot", func() bool { return h.newestSnapshot() >= index })
}

// TestShortenedLog checks what the log keeps, and that it still serves an absent head and replaces a damaged snapshot.
func TestShortenedLog(t *testing.T) {
	c := newCalmCluster(t)
	c.form(3)
	leader := c.leader()
	var absent *head
	for _, h := range c.heads {
		if h != leader {
			absent = h
		}
	}
	absent.kill()
	var lines []string
	var indexes []uint64
	for _, letter := range []string{"a", "b", "c", "d", "e"} {
		lines = append(lines, strings.Repeat(letter, 1000))
		indexes = append(indexes, c.write(lines[len(lines)-1]))
		if letter != "c" && letter != "e" {
			continue
		}
		if err := leader.Snapshot(c.ctx()); err != nil {
			t.Fatal(err)
		}
	}
	for _, limit := range []struct {
		bytes int
		first uint64
	}{{trailingBytes, 1}, {4000, indexes[1]}, {1, indexes[2] + 1}} {
		if err := leader.shortenLog(limit.bytes); err != nil {
			t.Fatal(err)
		}
		if first, _ := leader.store.FirstIndex(); first != limit.first {
			t.Errorf("with %d bytes, the log begins with entry %d, want %d", limit.bytes, first, limit.first)
		}
	}
	absent.restart()
	absent.has(indexes[4], lines...)

	kept, _ := leader.snaps.List()
	leader.kill()
	if err := os.WriteFile(filepath.Join(leader.snaps.dir, kept[0].ID, "state.bin"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	leader.restart()
	leader.has(indexes[4], lines...)
}
