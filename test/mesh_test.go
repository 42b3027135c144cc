package test

import (
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestKilledLeader measures how long a command waits after the failure of the leader.
func TestKilledLeader(t *testing.T) {
	s := newMesh(t, "leader", 3)
	luna(t, s.Heads[0], "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	addGroup(t, s.Heads[0], kernelTree(t, s.Lab))
	leader := leaderOf(t, s, s.Heads[0])
	if leader == nil {
		t.Fatal("no head leads")
	}
	suspended := suspendedTime(t)
	leader.Agent.Kill9()
	killed := time.Now()
	luna(t, s.Other(leader), "node", "add", "-g", "compute", "-n", "node001")
	labtest.Outage(t, "interruption of writes", time.Since(killed)-suspended(), maxOutage)
	must(t, leader.Start(t.Context()))
	waitForNode(t, leader, "node001")
}

// waitForNode waits until the head shows the node. Followers have a delay of some milliseconds.
func waitForNode(t *testing.T, h *site.Head, node string) {
	t.Helper()
	must(t, site.Until(t.Context(), 20*time.Second, h.Name+" shows "+node, func() error {
		_, err := h.Luna(t.Context(), "node", "show", node)
		return err
	}))
}
