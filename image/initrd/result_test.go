package initrd_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/initrd"
)

// TestResultOfBuildIsNoLink: the result of a build must be a regular file, and not a link to a file of the
// machine.
func TestResultOfBuildIsNoLink(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "identity.json")
	must(t, os.WriteFile(secret, []byte("the key of a head"), 0o600))
	for name, make := range map[string]func(dir string) error{
		"link":              func(dir string) error { return os.Symlink(secret, filepath.Join(dir, "initrd")) },
		"link to directory": func(dir string) error { return errors.Join(os.Remove(dir), os.Symlink(filepath.Dir(secret), dir)) },
		"pipe":              func(dir string) error { return unix.Mkfifo(filepath.Join(dir, "initrd"), 0o600) },
		"directory":         func(dir string) error { return os.Mkdir(filepath.Join(dir, "initrd"), 0o700) },
	} {
		upper, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
		dir, file := filepath.Join(upper, "result"), "result/initrd"
		must(t, os.Mkdir(dir, 0o700))
		must(t, make(dir))
		if name == "link to directory" {
			file = "result/identity.json"
		}
		if err := initrd.JoinResult(nil, upper, file, "cat", out); err == nil {
			t.Errorf("%s: accepted", name)
		}
		if _, err := os.Stat(out); err == nil {
			t.Errorf("%s: there is a result", name)
		}
	}
}
