// Package isolated moves the tests of a package into a network namespace with only the loopback interface. Heads ping their
// nodes and contact their BMCs, and a real machine may have an address that a test has invented. Without root, the tests stay in
// the network of the machine. Only tests import the package.
package isolated

import (
	"log"
	"os"
	"slices"
	"strings"
	"syscall"
)

const inside = "LUNA_TEST_ISOLATED"

func init() {
	// Tests also start their program as a child for other tasks.
	runsTests := slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.") })
	if !runsTests || os.Geteuid() != 0 || os.Getenv(inside) != "" {
		return
	}
	args := []string{"env", inside + "=1", "unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
	log.Fatal(syscall.Exec("/usr/bin/env", append(args, os.Args...), os.Environ()))
}
