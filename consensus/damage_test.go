package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/internal/soak"
)

// fastDir returns a directory in memory if possible, because the damage tests call fsync
// thousands of times.
func fastDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "luna-consensus-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// contents is everything that raft reads from disk.
type contents struct {
	values map[string][]byte // term and vote
	log    []string
	state  []string // of the state machine after storage.restore
}

func quietLog() *slog.Logger { return slog.New(slog.DiscardHandler) }

func openTestStorage(dir string) (*storage, error) {
	cfg := Config{Name: "h1", Dir: dir, Logger: quietLog()}
	return openStorage(&cfg, newRaftLog(context.Background(), cfg.Logger, new(limiter)))
}

// readContents opens a storage like New and reads everything.
func readContents(dir string) (c contents, err error) {
	disk, err := openTestStorage(dir)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, disk.close()) }()
	state := new(list)
	if err := disk.restore(newMachine(state), quietLog()); err != nil {
		return c, err
	}
	c.values, c.state = disk.store.values, state.all()
	first, _ := disk.store.FirstIndex()
	last, _ := disk.store.LastIndex()
	for i := first; i <= last && i > 0; i++ {
		var log raft.Log
		if err := disk.store.GetLog(i, &log); err != nil {
			return c, err
		}
		c.log = append(c.log, fmt.Sprint(log.Index, log.Term, log.Type, string(log.Data), string(log.Extensions)))
	}
	return c, nil
}

// makeContents writes the storage of a head that has run for a while. There are two snapshots,
// conflicting entries were replaced, and the file contains many free pages.
func makeContents(t testing.TB, dir string) contents {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk, err := openTestStorage(dir)
	must(err)
	m := newMachine(new(list))
	m.file = disk.applied
	_, trans := raft.NewInmemTransport("h1")
	defer trans.Close()
	voters := raft.Configuration{Servers: []raft.Server{{ID: "h1", Address: "127.0.0.1:1"}, {ID: "h2", Address: "127.0.0.1:2"}}}
	store := disk.store
	must(store.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)}))
	replaced := uint64(0)
	for i := uint64(2); i <= 400; {
		term := 1 + i/100
		must(store.SetUint64([]byte(keyTerm), term))
		must(store.SetUint64([]byte(keyVoteTerm), term))
		must(store.Set([]byte(keyVote), []byte("h2")))
		var logs []*raft.Log
		for range 1 + i%7 {
			text := fmt.Sprintf("%d in term %d %s", i, term, strings.Repeat("x", int(i%97)))
			logs = append(logs, &raft.Log{Index: i, Term: term, Data: []byte(text), AppendedAt: time.Unix(1e9, 0)})
			i++
		}
		must(store.StoreLogs(logs))
		if i/50 > replaced { // a new leader has other entries
			replaced = i / 50
			must(store.DeleteRange(i-3, i-1))
			i -= 3
		}
	}
	for i := uint64(2); i <= 390; i++ {
		var log raft.Log
		must(store.GetLog(i, &log))
		m.Apply(&log)
		if i == 180 || i == 260 {
			sink, err := disk.snaps.Create(raft.SnapshotVersionMax, i, log.Term, voters, 1, trans)
			must(err)
			state, err := m.Snapshot()
			must(err)
			must(state.Persist(sink))
			must(store.DeleteRange(1, i-100))
		}
	}
	must(disk.close())
	want, err := readContents(copyTree(t, dir))
	must(err)
	if len(want.log) < 200 || len(want.state) != 389 || len(want.values) != 3 {
		t.Fatalf("created %d entries, %d lines of state and %d values", len(want.log), len(want.state), len(want.values))
	}
	return want
}

// copyTree copies a directory to a new directory beside it.
func copyTree(t testing.TB, dir string) string {
	t.Helper()
	to, err := os.MkdirTemp(filepath.Dir(dir), "copy-")
	if err == nil {
		err = os.CopyFS(to, os.DirFS(dir))
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

// pageEntries is more than the number of entries in a page of the log. The check does not detect a page header with a
// smaller number of entries if the page is the last one of the log.
const pageEntries = 64

// checkDamage opens a damaged storage. The storage must be refused as damaged or have the same
// contents as before. Without the applied index, the state may be older.
func checkDamage(dir string, want contents, olderState bool) (refused bool, err error) {
	got, err := readContents(dir)
	var damaged *DamagedError
	switch {
	case errors.As(err, &damaged):
		if !strings.HasPrefix(damaged.Path, dir) || damaged.Reason == "" {
			return true, fmt.Errorf("refused without path or reason: %w", err)
		}
		return true, nil
	case err != nil:
		return true, fmt.Errorf("refused, but not as damaged: %w", err)
	case fmt.Sprint(got.values) != fmt.Sprint(want.values):
		return false, fmt.Errorf("term and vote are %q, want %q", got.values, want.values)
	case len(got.log) < len(want.log)-pageEntries || len(got.log) > len(want.log) || !slices.Equal(got.log, want.log[:len(got.log)]):
		return false, fmt.Errorf("the log has %d entries, want %d", len(got.log), len(want.log))
	case !slices.Equal(got.state, want.state) && !olderState:
		return false, fmt.Errorf("the state has %d lines, want %d", len(got.state), len(want.state))
	}
	return false, nil
}

// damages returns damaged versions of a file. The two meta pages of raft.db stay intact: bbolt
// ignores a damaged meta page and uses the previous transaction. The check cannot detect the loss.
func damages(name string, good []byte, random *rand.Rand) map[string][]byte {
	page, begin, flips := os.Getpagesize(), 0, soak.Rounds(6, 240)
	if name == "raft.db" {
		begin, flips = 2*page, soak.Rounds(30, 1200)
	}
	all := map[string][]byte{
		"empty":       nil,
		"a script":    []byte("#!/bin/sh\nexit 0\n"),
		"zero":        make([]byte, len(good)),
		"cut in half": good[:len(good)/2],
	}
	for range flips {
		at := begin + random.IntN(len(good)-begin)
		if random.IntN(3) == 0 {
			at -= at % page // the page header, on which most depends
			at += random.IntN(16)
		}
		at = max(begin, min(at, len(good)-1))
		bad := slices.Clone(good)
		bad[at] ^= 1 << random.IntN(8)
		all[fmt.Sprintf("flipped at %d", at)] = bad
	}
	for at := begin; at+page < len(good); at += page {
		if random.IntN(4) == 0 {
			bad := slices.Clone(good)
			clear(bad[at : at+page])
			all[fmt.Sprintf("zero for a page at %d", at)] = bad
		}
	}
	return all
}

// TestDamagedFiles damages each file in many ways.
func TestDamagedFiles(t *testing.T) {
	base := filepath.Join(fastDir(t), "store")
	want := makeContents(t, base)
	random := rand.New(rand.NewPCG(1, 2))
	defer checksInChild.Store(true)
	err := fs.WalkDir(os.DirFS(base), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		good, err := os.ReadFile(filepath.Join(base, name))
		if err != nil {
			return err
		}
		checksInChild.Store(name == "raft.db") // an intact log cannot end the process
		refused, accepted := 0, 0
		for damage, bad := range damages(name, good, random) {
			dir := copyTree(t, base)
			if err := os.WriteFile(filepath.Join(dir, name), bad, 0o600); err != nil {
				return err
			}
			if no, err := checkDamage(dir, want, name == "applied"); err != nil {
				t.Errorf("%s is %s: %v", name, damage, err)
			} else if no {
				refused++
			} else {
				accepted++
			}
			if err := os.RemoveAll(dir); err != nil {
				return err
			}
		}
		t.Logf("%s: %d damages refused, %d without effect", name, refused, accepted)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestCheckEndsInChild damages the branch pages of the log so that bbolt's check would end or block the
// process of the head.
func TestCheckEndsInChild(t *testing.T) {
	base := filepath.Join(fastDir(t), "store")
	makeContents(t, base)
	// The layout of a page is defined in go.etcd.io/bbolt/internal/common.
	for name, damage := range map[string]func(page []byte){
		"circular reference": func(page []byte) { copy(page[16+8:16+16], page[:8]) }, // the first child is the page itself
		"wrong length":       func(page []byte) { binary.NativeEndian.PutUint32(page[12:], 1<<31) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyTree(t, base)
			path := filepath.Join(dir, "raft.db")
			file, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			changed := 0
			for at := 2 * os.Getpagesize(); at < len(file); at += os.Getpagesize() {
				if flags := binary.NativeEndian.Uint16(file[at+8:]); flags == 1 { // a branch page
					damage(file[at:])
					changed++
				}
			}
			if err := os.WriteFile(path, file, 0o600); err != nil || changed == 0 {
				t.Fatalf("%d pages changed, %v", changed, err)
			}
			began := time.Now()
			_, err = readContents(dir)
			var damaged *DamagedError
			if !errors.As(err, &damaged) || damaged.Path != path {
				t.Errorf("error %v, want a DamagedError", err)
			}
			t.Logf("after %s: %v", time.Since(began), err)
		})
	}
}

// TestDamagedSnapshot removes or damages snapshots and the log.
func TestDamagedSnapshot(t *testing.T) {
	base := filepath.Join(fastDir(t), "store")
	want := makeContents(t, base)
	snaps, err := os.ReadDir(filepath.Join(base, "snapshots"))
	if err != nil || len(snaps) != 2 {
		t.Fatalf("%d snapshots, %v", len(snaps), err)
	}
	older, newer := filepath.Join("snapshots", snaps[0].Name()), filepath.Join("snapshots", snaps[1].Name())
	if st, err := os.Stat(filepath.Join(base, newer, "state.bin")); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("other users can read a snapshot, which contains keys and passwords: %v, %v", st.Mode(), err)
	}
	for name, test := range map[string]struct {
		damage  func(dir string) error
		refused bool
	}{
		"the newer snapshot": {func(dir string) error {
			return os.Truncate(filepath.Join(dir, newer, "state.bin"), 10)
		}, false},
		"both snapshots": {func(dir string) error {
			return errors.Join(os.Truncate(filepath.Join(dir, older, "state.bin"), 10), os.Truncate(filepath.Join(dir, newer, "state.bin"), 10))
		}, true},
		"both metadata": {func(dir string) error {
			return errors.Join(os.Truncate(filepath.Join(dir, older, "meta.json"), 10), os.Truncate(filepath.Join(dir, newer, "meta.json"), 10))
		}, true},
		"all snapshots are missing": {func(dir string) error { return os.RemoveAll(filepath.Join(dir, "snapshots")) }, true},
		"the log is missing":        {func(dir string) error { return os.Remove(filepath.Join(dir, "raft.db")) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyTree(t, base)
			if err := test.damage(dir); err != nil {
				t.Fatal(err)
			}
			if refused, err := checkDamage(dir, want, false); refused != test.refused || err != nil {
				t.Errorf("refused %t, want %t, %v", refused, test.refused, err)
			}
		})
	}
}
