package packages

import (
	"os"
	"strings"
	"testing"
)

// TestUnknownSystemCalls guards the builds of newer distributions on a head with an old systemd. The systemd of the lab knows all
// system calls of its images, so no build would show the fault.
func TestUnknownSystemCalls(t *testing.T) {
	unit, err := os.ReadFile(source + "/packaging/systemd/luna.service")
	must(t, err)
	if !strings.Contains(string(unit), "\nSystemCallErrorNumber=ENOSYS\n") {
		t.Error("the unit does not answer unlisted system calls with ENOSYS")
	}
}
