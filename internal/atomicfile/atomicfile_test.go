package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestReplace(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	want := func(path, content string, mode fs.FileMode) {
		t.Helper()
		got, errRead := os.ReadFile(path)
		info, errStat := os.Lstat(path)
		if err := errors.Join(errRead, errStat); err != nil {
			t.Fatal(err)
		}
		if string(got) != content || info.Mode() != mode {
			t.Errorf("%s has %q and %v, want %q and %v", path, got, info.Mode(), content, mode)
		}
	}
	if err := errors.Join(Replace(file, []byte("public"), 0o644), os.Symlink(file, link), Save(link, []byte("link"))); err != nil {
		t.Fatal(err)
	}
	want(file, "public", 0o644)
	want(link, "link", 0o600)

	err := SaveWith(file, func(f *os.File) error {
		if filepath.Dir(f.Name()) != dir {
			t.Errorf("the temporary file is %s", f.Name())
		}
		return syscall.ENOSPC
	})
	if entries, _ := os.ReadDir(dir); !errors.Is(err, syscall.ENOSPC) || len(entries) != 2 {
		t.Errorf("a failed write returns %v, and leaves %v", err, entries)
	}
	want(file, "public", 0o644)

	if err := Save(file, []byte("secret")); err != nil {
		t.Fatal(err)
	}
	want(file, "secret", 0o600)
}
