package source_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/image/source"
)

func unexpected(t *testing.T) func(string) {
	return func(text string) { t.Errorf("unexpected warning: %s", text) }
}

func TestGrabNamesMounts(t *testing.T) {
	h := startNode(t)
	h.write(t, "proc/self/mountinfo", `1 0 8:1 / / rw - xfs /dev/sda1 rw
2 1 8:2 / /boot rw - xfs /dev/sda2 rw
3 2 8:3 / /boot/efi rw - vfat /dev/sda3 rw
4 1 8:4 / /opt rw - ext4 /dev/sda4 rw
5 1 8:1 /srv /export rw - xfs /dev/sda1 rw
6 1 0:20 / /dev/shm rw - tmpfs tmpfs rw
7 1 0:21 / /home/ann rw - nfs4 server:/ann rw
8 1 0:22 / /var/lib/nfs/rpc_pipefs rw - rpc_pipefs sunrpc rw
9 1 0:23 /@var /var rw - btrfs /dev/sdb rw
10 9 0:23 /@lib /var/lib/my\040data rw - btrfs /dev/sdb rw
11 9 8:5 / /var/log rw - xfs /dev/sda5 rw
`)
	spec := h.spec(t.TempDir())
	spec.Filesystems = []string{"/", "/boot"}
	spec.Exclude = source.DefaultGrabExclude
	var named []string
	must(t, source.GrabWithout(t.Context(), spec, source.Secrets{}, func(text string) {
		named = append(named, regexp.MustCompile(`at (.*), so the image directory lacks`).FindStringSubmatch(text)[1])
	}))
	if got := strings.Join(named, ","); got != "/opt,/var,/var/lib/my data" {
		t.Errorf("the warnings name %s", got)
	}
}
