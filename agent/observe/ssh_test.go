package observe

import (
	"net/netip"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// TestLostSSH plays the boots of a node, each with the answer of its SSH port.
func TestLostSSH(t *testing.T) {
	now := time.Now()
	var status inventory.Status
	for i, boot := range []struct {
		reach  filesync.Reach
		isLost bool
	}{
		{filesync.Refuses, false}, // has never had a server
		{filesync.Answers, false},
		{filesync.Refuses, true},
		{filesync.Hangs, true},
		{filesync.Silent, false},
		{filesync.Answers, false},
	} {
		status = inventory.Status{Stage: plan.StageSuccess, Time: now, Up: true, UpSince: now, SSH: status.SSH}
		knocks := 0
		w := sshWatch{knock: func(netip.Addr) filesync.Reach { knocks++; return boot.reach }}
		inv := fixture(status)
		for end := now.Add(10 * time.Minute); now.Before(end); now = now.Add(knockInterval) {
			for _, r := range w.round(inv, map[inventory.ID]inventory.ID{2: 1}, now) {
				status.SSH = r.SSHStatus
				inv = fixture(status)
			}
			n, _ := inv.Node("node001")
			up := now.Sub(status.UpSince)
			isLost := state.NewReview(inv, now, nil).State(n).NoSSH
			if (up < state.SSHDelay && isLost) || (up > 2*state.SSHDelay && isLost != boot.isLost) {
				t.Fatalf("boot %d: after %v, the loss is %t", i, up, isLost)
			}
		}
		if knocks > 50 || (boot.reach == filesync.Answers && knocks != 1) {
			t.Errorf("boot %d: %d connections", i, knocks)
		}
	}
}
