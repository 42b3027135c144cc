package agent_test

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestWrongClock: each head warns of a clock days ahead, and reports of nodes to the head with the wrong clock
// get the right time.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	wrong := agenttest.Start(t, "h3", func(c *config.Config) {
		c.Now = func() time.Time { return time.Now().Add(84 * time.Hour) }
	})
	wrong.JoinAt(t, heads[0])
	heads = append(heads, wrong)
	for _, h := range heads {
		agenttest.Eventually(t, timeout, h.Name+" knows all clocks", func() bool {
			s, err := h.Client.Status(t.Context())
			noError(t, err)
			text := strings.Join(s.Warnings, "\n")
			return strings.Count(text, "clock") == 1 && strings.Contains(text, "h3: its clock is 84h0m0s ahead of the other heads")
		})
	}

	heads[0].Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name}, kit.AddNodes{Names: []string{"node001"}, Group: "compute"})
	url := "http://" + netip.AddrPortFrom(wrong.Config.Bind, uint16(wrong.Config.HTTPPort)).String() + "/luna?step=install&node=node001&status=install.unpack"
	agenttest.Eventually(t, timeout, "the report is stored", func() bool {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		noError(t, err)
		req.Header.Set("Authorization", "Bearer "+wrong.BootToken("node001"))
		r, err := kit.AsInstaller(req) // again each time: a head drops old reports after a pause of the process
		if err != nil {
			return false
		}
		r.Body.Close()
		n, err := heads[0].Client.NodesNamed(t.Context(), "node001")
		noError(t, err)
		return n[0].Status != nil && n[0].Status.Head == "h3" && time.Since(n[0].Status.Time).Abs() < time.Minute
	})
}

// TestStatusListsProblems: the status lists exactly the present problems.
func TestStatusListsProblems(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1", onSmallDisk(t))
	agenttest.Init(t, h)
	status := func() api.ClusterStatus {
		t.Helper()
		s, err := h.Client.Status(t.Context())
		noError(t, err)
		return s
	}
	if s := status(); len(s.Warnings)+len(s.Problems)+len(s.Advice) > 0 || len(s.Heads[0].Disks) != 1 {
		t.Errorf("a new cluster: %+v", s)
	}
	h.Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name}, kit.AddNodes{Names: []string{"node001", "node002"}, Group: "compute"},
		kit.AddSwitches{Names: []string{"sw01"}, Network: network(1).Name, Addr: netip.MustParseAddr("10.1.9.9")},
		inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node002", Stage: "install.partscript", Failed: true, Message: "no disk", Time: time.Now()}}})

	s := status()
	text := strings.Join(s.Warnings, "\n")
	if len(s.Warnings) != 2 || !strings.Contains(text, "osimage 'compute' has no version") || !strings.Contains(text, "gateway=") || len(s.Duties) != 0 {
		t.Errorf("warnings: %q, duties %+v", s.Warnings, s.Duties)
	}
	if len(s.Problems) != 1 || s.Problems[0].Reason != "no disk" || s.Problems[0].Nodes[0] != "node002" {
		t.Errorf("problems: %+v", s.Problems)
	}
	states, err := h.Client.States(t.Context(), "node002")
	noError(t, err)
	if len(states) != 1 || states[0].State != state.Failed || states[0].Reason != "no disk" {
		t.Errorf("states: %+v", states)
	}
	brief, err := h.Client.BriefStates(t.Context(), "")
	noError(t, err)
	if len(brief) != 2 || brief[0].State != state.New || brief[1].State != state.Failed {
		t.Errorf("brief states: %+v", brief)
	}
	n, err := h.Client.Node(t.Context(), "node002")
	noError(t, err)
	if len(n.Boots) != 1 || !n.Boots[0].Failed {
		t.Errorf("boots: %+v", n.Boots)
	}

	if len(s.Advice) != 2 || !strings.Contains(s.Advice[0], "read=COMMUNITY") || !strings.Contains(s.Advice[1], "dns_forwarders=") {
		t.Errorf("without dns_forwarders: %q", s.Advice)
	}
	_, err = h.Client.Apply(t.Context(), json.RawMessage(`{"luna":1,"cluster":{"dns_forwarders":["192.0.2.1"]},
		"networks":{"net1":{"gateway":"10.1.200.1"}}}`), "")
	noError(t, err)
	administrator{t, h}.luna("switch delete sw01")
	if s := status(); len(s.Advice) > 0 {
		t.Errorf("with dns_forwarders: %q", s.Advice)
	}

	// The warning comes before the disk is full.
	disk := s.Heads[0].Disks[0]
	ballast := filepath.Join(h.Config.DataDir, "ballast")
	noError(t, os.WriteFile(ballast, make([]byte, disk.Free-disk.Free/12), 0o600))
	text = strings.Join(status().Warnings, "\n")
	if !strings.Contains(text, "h1: the disk of "+h.Config.DataDir+" is ") || !strings.Contains(text, "% full") {
		t.Errorf("with a nearly full disk: %q", text)
	}
	noError(t, os.Remove(ballast))
	if text := strings.Join(status().Warnings, "\n"); strings.Contains(text, "full") {
		t.Errorf("with room again: %q", text)
	}
}

// TestStatusListsArmedNodes: an order appears in the status until it ends.
func TestStatusListsArmedNodes(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	h.Do(t, inventory.Apply{Document: kit.Document(`{"osimages": {"o": {"path": "/tree"}}, "groups": {"g": {"osimage": "o", "root": "disk"}},
		"nodes": {"n1": {"group": "g"}, "n2": {"group": "g"}, "n3": {"group": "g"}}}`)},
		inventory.ReinstallNodes{Nodes: []string{"n1", "n2"}, Erase: "/data"}, inventory.ReinstallNodes{Nodes: []string{"n1"}, Cancel: true})
	s, err := h.Client.Status(t.Context())
	noError(t, err)
	if len(s.PendingWipes) != 1 || strings.Join(s.PendingWipes[0].Nodes, " ") != "n2" || !strings.HasSuffix(s.PendingWipes[0].Erases, "the node's own preserved /data") {
		t.Errorf("armed nodes: %+v", s.PendingWipes)
	}
}
