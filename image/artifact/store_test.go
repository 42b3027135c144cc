package artifact_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

func TestStoreCommit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a [store]*", "deep")
	s, err := artifact.Open(dir)
	must(t, err)
	content := bytes.Repeat([]byte("artifact "), 300_000)
	want := fmt.Sprintf("%x", sha256.Sum256(content))
	for range 2 { // the second artifact replaces the first
		f, err := s.Create()
		must(t, err)
		// A swarm writes the pieces in any order.
		_, err = f.WriteAt(content[1000:], 1000)
		must(t, err)
		_, err = f.WriteAt(content[:1000], 0)
		must(t, err)
		if got, err := s.Commit(t.Context(), f); err != nil || got != want {
			t.Fatalf("committed as %s, %v; want %s", got, err, want)
		}
		must(t, s.Discard(f))
	}
	if !s.Has(want) || s.Path(want) != filepath.Join(dir, want) {
		t.Errorf("Has %v, Path %s", s.Has(want), s.Path(want))
	}
	if info, err := os.Stat(s.Path(want)); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v: an artifact holds secrets", info.Mode(), err)
	}
	must(t, s.Scrub(t.Context(), want, free))
	if all, err := s.List(); err != nil || fmt.Sprint(all) != "["+want+"]" {
		t.Errorf("List %v, %v", all, err)
	}

	must(t, os.WriteFile(s.Path(want), append(content, 'x'), 0o600))
	if err := s.Scrub(t.Context(), want, free); !errors.Is(err, artifact.ErrMismatch) || !strings.Contains(err.Error(), want) {
		t.Errorf("a changed file: %v", err)
	}
	must(t, s.Remove(want))
	must(t, s.Remove(want))
	if s.Has(want) {
		t.Error("the store has a removed artifact")
	}
	if err := s.Scrub(t.Context(), want, free); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

func TestStoreRemovesDrafts(t *testing.T) {
	dir := t.TempDir()
	s, err := artifact.Open(dir)
	must(t, err)
	f, err := s.Create()
	must(t, err)
	if all, err := s.List(); err != nil || len(all) != 0 {
		t.Errorf("a draft is listed: %v, %v", all, err)
	}
	must(t, s.Discard(f))
	if left := imagetest.List(t, dir); len(left) != 0 {
		t.Errorf("discarded, and left: %v", left)
	}
	_, err = s.Create() // as before a crash
	must(t, err)
	_, err = artifact.Open(dir)
	must(t, err)
	if left := imagetest.List(t, dir); len(left) != 0 {
		t.Errorf("after the restart: %v", left)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	f, err = s.Create()
	must(t, err)
	if _, err := s.Commit(ctx, f); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	if left := imagetest.List(t, dir); len(left) != 0 {
		t.Errorf("after a failed commit there is %v", left)
	}
}

func TestStoreAcceptsOnlyHashes(t *testing.T) {
	s, err := artifact.Open(filepath.Join(t.TempDir(), "store"))
	must(t, err)
	secret := filepath.Join(filepath.Dir(s.Path("")), "..", "secret")
	must(t, os.WriteFile(secret, nil, 0o600))
	for _, name := range []string{"", "../secret", strings.Repeat("A", 64), strings.Repeat("0", 63), "."} {
		if s.Has(name) {
			t.Errorf("has %q", name)
		}
		must(t, s.Remove(name))
	}
	_, err = os.Stat(secret)
	must(t, err)
}

func TestStorePacks(t *testing.T) {
	s, err := artifact.Open(t.TempDir())
	must(t, err)
	sum, err := s.Pack(t.Context(), "compute", randomTree(t), nil)
	must(t, err)
	must(t, s.Scrub(t.Context(), sum.SHA256, free))
	if _, err := s.Pack(t.Context(), "compute", "/nonexistent", nil); err == nil || !strings.Contains(err.Error(), "/nonexistent") {
		t.Errorf("got %v", err)
	}
	if all := imagetest.List(t, filepath.Dir(s.Path(sum.SHA256))); len(all) != 1 {
		t.Errorf("the store has %v", all)
	}
}

func TestStoreOnAFullDisk(t *testing.T) {
	needRoot(t)
	dir, tree := t.TempDir(), randomTree(t)
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=4m"))
	t.Cleanup(func() { must(t, unix.Unmount(dir, 0)) })
	s, err := artifact.Open(dir)
	must(t, err)
	_, err = s.Pack(t.Context(), "compute", tree, nil)
	if err == nil || !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("got %v, want no space", err)
	}
	if want := "no space left in " + dir + ": "; !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %q, want %q", err, want)
	}
	if left := imagetest.List(t, dir); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
}
