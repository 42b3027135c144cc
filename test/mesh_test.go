package test

import (
	"fmt"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestMesh verifies that changes on one head reach every head. The cluster must work after the failure of one head, and
// after a restart of all heads.
func TestMesh(t *testing.T) {
	s := newMesh(t, "mesh", 3)
	h := s.Heads
	luna(t, h[0], "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	addGroup(t, h[0], kernelTree(t, s.Lab))

	t.Run("a node added on h2 is visible on every head", func(t *testing.T) {
		luna(t, h[1], "node", "add", "-g", "compute", "-n", "node001")
		if _, err := h[1].Luna(t.Context(), "node", "show", "node001"); err != nil {
			t.Errorf("h2 does not show a node added on h2: %v", err)
		}
		waitForNode(t, h[0], "node001")
		waitForNode(t, h[2], "node001")
	})
	for i, target := range h {
		t.Run("kill -9 of "+target.Name, func(t *testing.T) { killOne(t, s, target, fmt.Sprintf("node%03d", 10*(i+1))) })
	}
	t.Run("kill -9 of all", func(t *testing.T) { killAll(t, s) })
}

// waitForNode waits until the head shows the node. Followers have a delay of some milliseconds.
func waitForNode(t *testing.T, h *site.Head, node string) {
	t.Helper()
	must(t, site.Until(t.Context(), 20*time.Second, h.Name+" shows "+node, func() error {
		_, err := h.Luna(t.Context(), "node", "show", node)
		return err
	}))
}

// killOne kills a head, makes changes on the remaining heads, and starts the head again.
func killOne(t *testing.T, s *site.Site, target *site.Head, node string) {
	ctx := t.Context()
	var list []site.HeadStatus
	must(t, target.JSON(ctx, &list, "head", "list"))
	leads := false
	for _, h := range list {
		leads = leads || h.Leader && h.Name == target.Name
	}
	suspended := suspendedTime(t)
	target.Agent.Kill9()
	killed := time.Now()
	luna(t, s.Other(target), "node", "add", "-g", "compute", "-n", node)
	took := time.Since(killed)
	t.Logf("killed the leader: %t; first successful write %.2f s after the kill", leads, took.Seconds())
	labtest.Outage(t, "interruption of writes", took-suspended(), maxOutage)
	for _, h := range s.Heads {
		if h != target {
			waitForNode(t, h, node)
			luna(t, h, "node", "change", node, "--mac", "52:54:00:00:00:0"+h.Name[1:])
		}
	}
	must(t, target.Start(ctx))
	waitForNode(t, target, node)
	must(t, s.Settle(ctx))
}

// killAll kills every head at the same time and starts the heads again.
func killAll(t *testing.T, s *site.Site) {
	ctx := t.Context()
	luna(t, s.Heads[1], "node", "add", "-g", "compute", "-n", "node[100-199]")
	before, err := readInventory(ctx, s.Heads[1])
	must(t, err)
	for _, h := range s.Heads {
		h.Agent.Kill9()
	}
	for _, h := range s.Heads {
		must(t, h.Start(ctx))
	}
	started := time.Now()
	luna(t, s.Heads[2], "node", "add", "-g", "compute", "-n", "node200")
	t.Logf("first successful write %.2f s after the restart of the last head", time.Since(started).Seconds())
	luna(t, s.Heads[0], "node", "delete", "node200")
	must(t, s.Settle(ctx))
	for _, h := range s.Heads {
		must(t, site.Until(ctx, 5*time.Second, h.Name+" has the complete inventory", func() error {
			after, err := readInventory(ctx, h)
			if err == nil && after != before {
				err = fmt.Errorf("before:\n%s\nafter:\n%s", before, after)
			}
			return err
		}))
	}
}
