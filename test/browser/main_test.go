package browser

import (
	"log"
	"os"
	"syscall"
	"testing"
)

// TestMain moves the tests of root into a network namespace, because heads ping the invented addresses of their nodes.
func TestMain(m *testing.M) {
	const inside = "LUNA_BROWSER_NAMESPACE"
	if os.Geteuid() == 0 && os.Getenv(inside) == "" {
		args := []string{"env", inside + "=1", "unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
		log.Fatal(syscall.Exec("/usr/bin/env", append(args, os.Args...), os.Environ()))
	}
	m.Run()
}
