package agent_test

import (
	"strings"
	"testing"
)

// Only localboot keeps the partscript from the system of a node, so each command that leads to its next boot names the loss.
func TestEndOfLocalBootIsAnnounced(t *testing.T) {
	t.Parallel()
	const erases = "erases whatever the partscript erases"
	a := newSmallSite(t, nil)
	a.luna("group set g partscript=mkfs")
	a.luna("node set n1 mac=52:54:00:00:00:01 localboot=yes")
	if out := a.luna("status"); strings.Contains(out, erases) {
		t.Errorf("with localboot:\n%s", out)
	}
	a.luna("node set n1 localboot=no --dry-run", "the next boot of n1 "+erases)
	a.luna("node set n1 localboot=no", "the next boot of n1 "+erases, "luna node set n1 localboot=yes")
	a.luna("status", "n1: the next boot "+erases)
	a.refused("why n1", "pending wipe", "luna node set n1 localboot=yes")
	a.luna("node redeploy %g --dry-run", "warning: the next boot of n1 "+erases)
	a.luna("undo", "the next boot of n1 no longer "+erases)
}
