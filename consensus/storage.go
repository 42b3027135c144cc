package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// storage is the state of a head on disk.
type storage struct {
	*disk
	store   *store
	snaps   *snapshots
	applied *appliedFile
}

// openStorage opens the files in Config.Dir and creates missing files. For a damaged file, the
// error is a [DamagedError].
func openStorage(cfg *Config, logger hclog.Logger) (*storage, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the directory of the raft log: %w", err)
	}
	s := &storage{disk: newDisk(filepath.Join(cfg.Dir, "raft.db"), cfg.Logger)}
	var err error
	if s.store, err = openStore(cfg.Name, s.disk); err != nil { // and lock the directory
		return nil, err
	}
	if s.snaps, err = openSnapshots(cfg.Dir, logger); err != nil {
		return nil, errors.Join(err, s.store.close())
	}
	if s.applied, err = openApplied(appliedPath(cfg.Dir)); err != nil {
		return nil, errors.Join(err, s.store.close())
	}
	if err := s.store.checkSpace(0); err != nil {
		s.disk.fail(err)
	}
	return s, nil
}

func appliedPath(dir string) string { return filepath.Join(dir, "applied") }

func (s *storage) close() error {
	s.disk.close()
	return errors.Join(s.applied.close(), s.store.close())
}

// restore gives the state machine the state from before the head stopped: the newest snapshot,
// and the later entries up to the last applied entry. raft alone would restore the snapshot and
// wait for a leader, because raft does not store the commit index. But a head without a leader
// must boot nodes too.
//
// raft applies the same entries again when a leader has sent the commit index. machine skips them.
func (s *storage) restore(m *machine, log *slog.Logger) error {
	snapshot, damaged, err := s.restoreSnapshot(m)
	if err != nil {
		return err
	}
	first, err := s.store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.store.LastIndex()
	if err != nil {
		return err
	}
	applied, term := s.applied.read()
	switch {
	case first > snapshot+1:
		return s.incomplete(snapshot, damaged, "the log begins with entry %d", first)
	case applied > max(last, snapshot):
		return s.incomplete(snapshot, damaged, "entry %d was applied, but the log ends with entry %d", applied, last)
	}
	for i := snapshot + 1; i <= applied; i++ {
		var entry raft.Log
		if err := s.store.GetLog(i, &entry); err != nil {
			return err
		}
		if i == applied && entry.Term != term {
			return s.incomplete(snapshot, damaged, "entry %d with term %d was applied, but the entry in the log has term %d", i, term, entry.Term)
		}
		if entry.Type == raft.LogCommand {
			m.Apply(&entry)
		}
	}
	if err := m.halted(); err != nil {
		return err
	}
	m.restored = max(applied, snapshot)
	// raft sends the newest snapshot to remote heads, and must not find a damaged one.
	for _, path := range damaged {
		log.Warn("damaged snapshot removed: an older snapshot and the log replace it", "path", path)
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("removing a damaged snapshot: %w", err)
		}
	}
	return nil
}

// restoreSnapshot restores the newest intact snapshot. The results are the index of the snapshot,
// or 0, and the directories of damaged newer snapshots.
func (s *storage) restoreSnapshot(m *machine) (index uint64, damaged []string, err error) {
	metas, err := s.snaps.List()
	if err != nil {
		return 0, nil, fmt.Errorf("listing the snapshots in %s: %w", s.snaps.dir, err)
	}
	for _, meta := range metas {
		_, state, err := s.snaps.Open(meta.ID)
		if err != nil {
			damaged = append(damaged, filepath.Join(s.snaps.dir, meta.ID))
			continue
		}
		err = m.Restore(state)
		_ = state.Close() // some state machines have already closed the state
		if err != nil {
			return 0, nil, fmt.Errorf("restoring snapshot %s: %w", meta.ID, err)
		}
		return meta.Index, damaged, nil
	}
	return 0, damaged, nil
}

// incomplete returns the error for entries that are neither in the log nor in a snapshot.
func (s *storage) incomplete(snapshot uint64, damaged []string, format string, args ...any) error {
	path := s.store.path
	if len(damaged) > 0 {
		path = damaged[0]
	}
	return &DamagedError{Path: path, Reason: fmt.Sprintf(format, args...) +
		fmt.Sprintf(", and the newest readable snapshot in %s ends with entry %d", s.snaps.dir, snapshot)}
}
