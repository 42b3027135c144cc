package prepare

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
)

// TestTreeIsNotOfTheHead: no name of a directory can make the keys or the system of the head a part of an image.
func TestTreeIsNotOfTheHead(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "lib/luna")
	for _, d := range []string{"lib/luna/raft", "lib/trees/compute", "lib/luna-trees", "bound"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"link": "lib/luna", "up": "lib", "system": "/", "etc": "/etc", "good": "lib/trees/compute"} {
		if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	preparer := New(data, nil)
	check := func(tree string, refused bool) {
		t.Helper()
		if err := preparer.ImageDir("compute", tree); errors.Is(err, inventory.ErrRefused) != refused || err != nil != refused {
			t.Errorf("%s: %v", tree, err)
		}
	}
	for tree, refused := range map[string]bool{
		"/": true, "/.": true, "/tmp/..": true, "/proc/self/root": true, "/proc/1/root/opt": true, "/etc": true, "/etc/luna": true, "/boot": true,
		"/proc/self/root/opt": true, "/root": true, "/var/..": true, "/run/x": true, "/opt/luna/os/compute": false, "/nowhere/at/all": false,
		dir: true, dir + "/lib": true, dir + "/lib/luna": true, dir + "/lib/luna/raft": true, dir + "/lib/luna/new": true,
		dir + "/lib/trees/../luna": true, dir + "/lib/trees/compute": false, dir + "/lib/trees/new": false, dir + "/lib/luna-trees": false,
		dir + "/link": true, dir + "/link/raft": true, dir + "/up": true, dir + "/system": true, dir + "/etc": true, dir + "/etc/new": true, dir + "/good": false,
	} {
		check(tree, refused)
	}
	if os.Geteuid() != 0 {
		t.Skip("bind mounts need root")
	}
	bound := filepath.Join(dir, "bound")
	for from, refused := range map[string]bool{
		"/": true, "/etc": true, data: true, data + "/raft": true, dir + "/lib": true, dir + "/lib/trees": false,
	} {
		if err := unix.Mount(from, bound, "", unix.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s shows %s", bound, from)
		check(bound, refused)
		check(bound+"/new", refused && from != "/" && from != dir+"/lib")
		if err := unix.Unmount(bound, unix.MNT_DETACH); err != nil {
			t.Fatal(err)
		}
	}
}
