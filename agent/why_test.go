package agent_test

import (
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestWhyExplainsHeads verifies that each head explains a wrong clock, a full disk, a failed head and the loss of the majority.
func TestWhyExplainsHeads(t *testing.T) {
	t.Parallel()
	small := onSmallDisk(t)
	heads := agenttest.Mesh(t, 2)
	third := agenttest.Start(t, "h3", func(c *config.Config) {
		small(c)
		c.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }
	})
	third.JoinAt(t, heads[0])
	finds := func(h *agenttest.Head, rule string) {
		t.Helper()
		agenttest.Eventually(t, timeout, h.Name+" finds "+rule, func() bool {
			findings, err := h.Client.Why(t.Context(), "")
			noError(t, err)
			return slices.ContainsFunc(findings, func(f api.Finding) bool { return f.Rule == rule && f.Cause != "" })
		})
	}
	for _, h := range heads {
		finds(h, "head-clock")
	}
	free := fillDisk(t, third)
	finds(heads[1], "head-disk")
	free()
	third.Kill(t)
	finds(heads[0], "head-failed")
	heads[1].Kill(t)
	finds(heads[0], "no-quorum")
}

// TestWhyExplainsNodes verifies that heads explain a failed node, and name the change before the failure.
func TestWhyExplainsNodes(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	script := "exit 7"
	heads[0].Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name}, kit.AddNodes{Names: []string{"node001", "node002"}, Group: "compute"},
		kit.ChangeGroup{Name: "compute", PostScript: &script})
	heads[0].Do(t, // after the change
		inventory.RecordStatus{Statuses: []inventory.NodeStatus{{
			Name:  "node001",
			Stage: "install.postscript", Time: time.Now(), Head: "h1", Failed: true, Message: "the postscript failed: exit status 7",
		}}})
	for _, h := range heads {
		findings, err := h.Client.Why(t.Context(), "node001")
		noError(t, err)
		if len(findings) != 1 || findings[0].Rule != "script-failed" || findings[0].Change == nil || !slices.Equal(findings[0].Change.Fields, []string{"postscript"}) {
			t.Errorf("%s: %+v", h.Name, findings)
		}
	}
	if _, err := heads[0].Client.Why(t.Context(), "node003"); inventory.AsError(err).Kind != inventory.KindNotFound {
		t.Errorf("a missing node: %v", err)
	}
}
