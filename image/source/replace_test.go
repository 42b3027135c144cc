package source

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
)

// replaceWith replaces an image directory with one that has a file with the name.
func replaceWith(t *testing.T, tree, name string, record func() error) error {
	t.Helper()
	r, err := Replace(t.Context(), tree, "")
	if err != nil {
		return err
	}
	defer func() { imagetest.Must(t, r.Close()) }()
	imagetest.Write(t, r.Draft, map[string]string{name: "text"})
	return r.Commit(t.Context(), record)
}

func TestReplace(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "os")
	tree, refusal := filepath.Join(dir, "tree"), errors.New("refused")
	accept, refuse := func() error { return nil }, func() error { return refusal }
	if err := replaceWith(t, tree, "refused", refuse); !errors.Is(err, refusal) {
		t.Fatal(err)
	}
	imagetest.OnlyIn(t, dir)
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("other users can enter the new directory: %v, %v", info, err)
	}
	imagetest.Write(t, dir, map[string]string{".tree.new/tree/left": "by a killed process"})
	imagetest.Must(t, replaceWith(t, tree, "first", accept))
	if err := replaceWith(t, tree, "refused", refuse); !errors.Is(err, refusal) {
		t.Fatal(err)
	}
	imagetest.OnlyIn(t, tree, "first")

	imagetest.Must(t, os.Symlink("tree", dir+"/link"))
	imagetest.Must(t, replaceWith(t, dir+"/link", "second", accept))
	imagetest.OnlyIn(t, tree, "second")
	imagetest.OnlyIn(t, dir, ".tree.state", "link", "tree")

	defer func(old []string) { systemDirs = old }(systemDirs)
	systemDirs = []string{dir}
	if err := replaceWith(t, tree, "third", accept); err == nil || !strings.Contains(err.Error(), "is a system directory of this head") {
		t.Errorf("a directory of the system: %v", err)
	}
	imagetest.Must(t, os.Mkdir(tree+"/usr", 0o755))
	imagetest.Must(t, replaceWith(t, tree, "third", accept))
}

// TestReplaceNoticesChanges: a change before a replacement ends Untouched, and a change during it ends the replacement.
func TestReplaceNoticesChanges(t *testing.T) {
	for _, change := range []string{"echo more >>etc/file", "chmod 600 etc/file", "chmod 700 etc", "mkdir new", "rm etc/file", "mv etc/file etc/other"} {
		tree := filepath.Join(t.TempDir(), "tree")
		imagetest.Must(t, replaceWith(t, tree, "etc/file", func() error { return nil }))
		r, err := Replace(t.Context(), tree, "")
		imagetest.Must(t, err)
		if !r.Untouched() {
			t.Error("a new tree counts as changed")
		}
		imagetest.Run(t, "sh", "-ec", `cd "$0"; `+change, tree)
		if err := r.Commit(t.Context(), func() error { return nil }); err == nil || !strings.Contains(err.Error(), "has changed meanwhile") {
			t.Errorf("%s: %v", change, err)
		}
		imagetest.Must(t, r.Close())
		r, err = Replace(t.Context(), tree, "")
		imagetest.Must(t, err)
		if r.Untouched() {
			t.Errorf("%s is not noticed", change)
		}
		imagetest.Must(t, r.Close())
	}
}
