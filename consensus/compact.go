package consensus

import (
	"context"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
)

// A start checks the whole log, and applies the entries after the newest snapshot. raft limits only the number of these entries,
// but one entry can have the reports of thousands of nodes, or change all nodes with a few bytes.

const (
	// A snapshot is due when its entries have taken longer than minReplay. While more entries arrive, they must also have taken longer than
	// the previous snapshot, so that snapshots at most double the work.
	minReplay = 250 * time.Millisecond
	// quietTime is the time without entries after which no more are expected.
	quietTime = 3 * time.Second
	// trailingBytes limits the entries that stay in the log for absent heads.
	trailingBytes = 8 << 20

	compactInterval = time.Second
)

// compact takes the snapshots that keep a start short, until the replica is closed.
func (r *replica) compact(log *slog.Logger) {
	limit := minReplay
	applied, lastEntry := r.AppliedIndex(), time.Now()
	for {
		select {
		case <-r.closed:
			return
		case <-time.After(compactInterval):
		}
		if index := r.AppliedIndex(); index != applied {
			applied, lastEntry = index, time.Now()
		} else if time.Since(lastEntry) >= quietTime {
			limit = minReplay
		}
		isDue := time.Duration(r.machine.replay.Load()) > limit
		isConfirmed := r.CommitIndex() >= r.AppliedIndex() // after a start, raft takes no snapshot until it knows a leader
		if !isDue || !isConfirmed {
			continue
		}
		start := time.Now()
		err := r.await(context.Background(), func(time.Duration) raft.Future { return r.raft.Snapshot() })
		limit = max(minReplay, time.Since(start))
		if err == nil {
			err = r.shortenLog(trailingBytes)
		}
		if err != nil {
			log.Debug("the log was not shortened", "err", err) // raft and disk report their errors
		}
	}
}

// RequestSnapshot makes a snapshot due, however short the entries since the last one have taken.
func (r *replica) RequestSnapshot() { r.machine.replay.Add(int64(24 * time.Hour)) }

// shortenLog removes the entries before the last bytes of the log. The entries after the older snapshot stay, because they replace a
// damaged newer snapshot.
func (s *storage) shortenLog(bytes int) error {
	kept, err := s.snaps.List()
	if err != nil || len(kept) < snapshotsKept {
		return err
	}
	first, err := s.store.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	end, err := s.store.LastIndex()
	if err != nil {
		return err
	}
	for ; bytes > 0 && end >= first; end-- {
		var entry raft.Log
		if err := s.store.GetLog(end, &entry); err != nil {
			return err
		}
		bytes -= len(entry.Data)
	}
	end = min(end, kept[len(kept)-1].Index)
	if end < first {
		return nil
	}
	return s.store.DeleteRange(first, end)
}
