package agent

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/agent/config"
)

// TestRemoveTemporary: only the temporary files of a killed agent are removed.
func TestRemoveTemporary(t *testing.T) {
	dir := t.TempDir()
	kept := []string{"identity.json", "confirmed", "join.key", "restore.snap", "artifacts", "raft", "raft.before2", "identity.json.2026-11-29", "initrd-mine"}
	removed := []string{"initrd-123", "identity.json.42", "addresses.json.42", "join.key.42", "restore.snap.42"}
	for _, name := range append(kept, removed...) {
		if err := os.MkdirAll(filepath.Join(dir, name, "upper"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	removeTemporary(&config.Config{DataDir: dir, Logger: slog.New(slog.DiscardHandler)})
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}
	for _, name := range kept {
		if !exists(name) {
			t.Errorf("%s was removed", name)
		}
	}
	for _, name := range removed {
		if exists(name) {
			t.Errorf("%s was not removed", name)
		}
	}
}
