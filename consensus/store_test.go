package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

func newTestStore(t testing.TB) *store {
	t.Helper()
	disk, err := openTestStorage(filepath.Join(fastDir(t), "store"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.close(); err != nil {
			t.Error(err)
		}
	})
	return disk.store
}

// entries returns entries with some data, for StoreLogs.
func entries(first, last, term uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term, Data: bytes.Repeat([]byte("x"), 200)})
	}
	return logs
}

func TestLogHasNoGaps(t *testing.T) {
	s := newTestStore(t)
	for _, step := range []struct {
		name        string
		do          func() error
		first, last uint64
	}{
		{"new entries", func() error { return s.StoreLogs(entries(1, 5000, 1)) }, 1, 5000},
		{"removed the beginning", func() error { return s.DeleteRange(1, 2000) }, 2001, 5000},
		{"removed the end", func() error { return s.DeleteRange(3001, 5000) }, 2001, 3000},
		{"continued", func() error { return s.StoreLogs(entries(3001, 3100, 2)) }, 2001, 3100},
		{"continued after a snapshot of another head", func() error { return s.StoreLogs(entries(9001, 9002, 3)) }, 9001, 9002},
	} {
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		first, _ := s.FirstIndex()
		last, _ := s.LastIndex()
		if err := checkEntries(s.bolt); err != nil || first != step.first || last != step.last {
			t.Errorf("%s: the log has entries %d to %d, want %d to %d, %v", step.name, first, last, step.first, step.last, err)
		}
	}
}

func TestWrongChecksum(t *testing.T) {
	s := newTestStore(t)
	good := addChecksum(entries(1, 1, 1)[0])
	good.Data[7] ^= 1
	if err := s.bolt.StoreLog(good); err != nil {
		t.Fatal(err)
	}
	err := s.GetLog(1, new(raft.Log))
	if _, ok := errors.AsType[*DamagedError](err); !ok {
		t.Fatalf("GetLog returned %v, want a DamagedError", err)
	}
	for _, want := range []string{s.path, "entry 1", "'h1'", "join it again"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not contain %q", err, want)
		}
	}
}

// TestVoteIsWrittenFirst checks votes and terms on a broken disk. A vote must be refused. A new term
// stays in memory, and the repair writes the term.
func TestVoteIsWrittenFirst(t *testing.T) {
	s := newTestStore(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func(want string) {
		t.Helper()
		term, _ := s.GetUint64([]byte(keyTerm))
		voteTerm, _ := s.GetUint64([]byte(keyVoteTerm))
		vote, _ := s.Get([]byte(keyVote))
		if got := fmt.Sprintf("term %d, vote for %s in term %d", term, vote, voteTerm); got != want {
			t.Errorf("the store has %s, want %s", got, want)
		}
	}
	must(s.SetUint64([]byte(keyTerm), 3))
	must(s.SetUint64([]byte(keyVoteTerm), 3))
	must(s.Set([]byte(keyVote), []byte("h2")))

	repair := failWrites(s)
	must(s.SetUint64([]byte(keyTerm), 4)) // raft panics after an error
	must(s.SetUint64([]byte(keyVoteTerm), 4))
	if err := s.Set([]byte(keyVote), []byte("h3")); !errors.Is(err, syscall.EIO) {
		t.Errorf("voting without a disk: %v", err)
	}
	check("term 4, vote for h2 in term 3")

	changed := s.disk.DiskChanged()
	repair()
	<-changed
	if err := s.disk.DiskError(); err != nil {
		t.Error(err)
	}
	values, err := readValues(s.bolt)
	must(err)
	s.values = values
	check("term 4, vote for h2 in term 3")
	must(s.SetUint64([]byte(keyVoteTerm), 4))
	must(s.Set([]byte(keyVote), []byte("h3")))
	check("term 4, vote for h3 in term 4")
}

// BenchmarkCheck measures the check at the start of a head. A log has about 20,000 entries at most.
func BenchmarkCheck(b *testing.B) {
	const count = 100_000
	s := newTestStore(b)
	for i := uint64(0); i < count; i += 1000 {
		if err := s.StoreLogs(entries(i+1, i+1000, 1)); err != nil {
			b.Fatal(err)
		}
	}
	if err := s.bolt.Close(); err != nil { // unlocks the file
		b.Fatal(err)
	}
	for b.Loop() {
		if err := checkStore(s.path); err != nil {
			b.Fatal(err)
		}
	}
}
