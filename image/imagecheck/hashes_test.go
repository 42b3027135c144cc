package imagecheck

import (
	"strings"
	"testing"
)

func TestMissingHashes(t *testing.T) {
	const old = "$2b$\x00$2a$\x00$2y$\x00$6$\x00" // libxcrypt 4.1.1
	debian := imageDir("/").read("/usr/lib/x86_64-linux-gnu/libcrypt.so.1", "/usr/lib/aarch64-linux-gnu/libcrypt.so.1")
	if debian == "" {
		t.Skip("the test needs the libcrypt of Debian")
	}
	const path = "usr/lib/x86_64-linux-gnu/libcrypt.so.1"
	for name, test := range map[string]struct {
		tree files
		want string
	}{
		"RHEL 8":           {files{"usr/lib64/libcrypt.so.1": "-> libcrypt.so.1.1.0", "usr/lib64/libcrypt.so.1.1.0": old}, "$7$ $gy$ $y$"},
		"two libraries":    {files{"usr/lib64/libcrypt.so.1": old, "usr/lib64/libcrypt.so.2": debian}, ""},
		"Debian":           {files{path: debian}, ""},
		"without yescrypt": {files{path: strings.ReplaceAll(debian, "$y$", "")}, "$y$"},
		"unknown library":  {files{path: "other"}, ""},
		"no library":       {files{"etc/passwd": ""}, ""},
	} {
		if got := strings.Join(MissingHashes(test.tree.image(t).ImageDir), " "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
