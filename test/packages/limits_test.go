package packages

import (
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
)

// printLimits prints gc_thresh2 and gc_thresh3 of IPv4, and then of IPv6.
const printLimits = "cat /proc/sys/net/ipv[46]/neigh/default/gc_thresh[23] | xargs"

// fakeLimits puts files in the place of the limits, which a network namespace lacks. They have the defaults of Linux, except for a
// higher gc_thresh3 of the site for IPv6.
const fakeLimits = `for family in ipv4 ipv6; do
		mount -t tmpfs limits /proc/sys/net/$family/neigh
		mkdir /proc/sys/net/$family/neigh/default
		echo 512 >/proc/sys/net/$family/neigh/default/gc_thresh2
	done
	echo 1024 >/proc/sys/net/ipv4/neigh/default/gc_thresh3
	echo 500000 >/proc/sys/net/ipv6/neigh/default/gc_thresh3
`

// The output of printLimits after fakeLimits, and after raise-limits.
const (
	siteLimits   = "512 1024 512 500000"
	raisedLimits = "131072 262144 131072 500000"
)

// TestRaiseLimits runs the script in namespaces of its own. It must succeed, and print nothing.
func TestRaiseLimits(t *testing.T) {
	labtest.RequireRoot(t)
	for name, c := range map[string]struct{ prepare, want string }{
		"defaults":            {"", raisedLimits},
		"a low limit":         {"echo 4096 >/proc/sys/net/ipv4/neigh/default/gc_thresh3", raisedLimits},
		"a high soft limit":   {"echo 200000 >/proc/sys/net/ipv4/neigh/default/gc_thresh2", "200000 262144 131072 500000"},
		"without IPv6":        {"umount /proc/sys/net/ipv6/neigh", "131072 262144"},
		"read-only":           {"mount -o remount,ro /proc/sys/net/ipv4/neigh", "512 1024 131072 500000"},
		"the site keeps them": {"mkdir /etc/luna; touch /etc/luna/keep-limits", siteLimits},
	} {
		script := fakeLimits + "mount -t tmpfs etc /etc\n" + c.prepare + "\n" + `"$0" 2>&1; ` + printLimits
		if got := shell(t, `unshare --mount --net sh -ec "$1" "$2"`, script, source+"/packaging/raise-limits"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// expectRaise verifies that a step raises the limits in a container.
func (h head) expectRaise(step string, do func()) {
	h.t.Helper()
	h.run("sh", "-ec", fakeLimits)
	do()
	if got := h.run("sh", "-c", printLimits); got != raisedLimits {
		h.t.Errorf("after %s, the limits are %s, want %s", step, got, raisedLimits)
	}
	h.run("umount", "/proc/sys/net/ipv4/neigh", "/proc/sys/net/ipv6/neigh")
}
