package agent_test

import (
	"os/exec"
	"strings"
	"testing"
)

// TestBootRightAfterAPause stops the heads as a stalled virtual machine would. A head then doubts its inventory, but a
// machine that asks at this moment gets its script. The test is not parallel, because it stops the whole process.
func TestBootRightAfterAPause(t *testing.T) {
	s := newVersionSite(t)
	for _, h := range s.heads {
		noError(t, exec.CommandContext(t.Context(), "sh", "-c", "kill -STOP $PPID; sleep 0.7; kill -CONT $PPID").Run())
		if got := s.fetch(h, "n1", "ipxe"); !strings.Contains(got, bootsOSImage) {
			t.Errorf("head %s answers: %s", h.Name, got)
		}
	}
}
