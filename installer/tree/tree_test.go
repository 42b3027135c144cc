package tree

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/nodetest"
)

// TestTreeLabels: a file gets the SELinux label of the old file or of the directory.
func TestTreeLabels(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("labels are set by root")
	}
	dir := t.TempDir()
	nodetest.Plant(t, dir, []string{"etc/hostname = old\n"})
	const folder, file = "system_u:object_r:etc_t:s0\x00", "system_u:object_r:hostname_etc_t:s0\x00"
	for path, label := range map[string]string{"etc": folder, "etc/hostname": file} {
		if err := unix.Setxattr(filepath.Join(dir, path), selinux, []byte(label), 0); err != nil {
			t.Fatalf("this file system holds no labels: %v", err)
		}
	}
	tr, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	for path, want := range map[string]string{"etc/hostname": file, "etc/new": folder} {
		if err := tr.Write(path, "text\n", 0o600); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 100)
		n, err := unix.Getxattr(filepath.Join(dir, path), selinux, buf)
		if err != nil || string(buf[:n]) != want {
			t.Errorf("%s has the label %q (%v), want %q", path, buf[:max(n, 0)], err, want)
		}
	}
}
