package agent_test

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestWaitIsExplained changes the MAC addresses of running nodes.
func TestWaitIsExplained(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	publish(t, h)
	h.Do(t, inventory.Apply{Document: kit.Document(`{
		"networks": {"near": {"network": "127.252.62.0/24"}},
		"groups": {"g": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "near"}}}},
		"nodes": {"n1": {"group": "g", "mac": "52:54:00:00:00:01"}, "n2": {"group": "g", "mac": "52:54:00:00:00:02"}}}`)})
	for n := range h.View().Nodes() {
		report(t, h, n, plan.Report{Stage: plan.StageSuccess})
		h.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: n.Name, Status: state.Ping(true, time.Now().UTC())}}})
	}
	a := administrator{t, h}
	says := func(line, want string) {
		t.Helper()
		out, _ := a.try(line)
		out = strings.Join(strings.Fields(out), " ")
		if !strings.Contains(out, want) || strings.Contains(out, "redeploy") || strings.Contains(out, "nextboot") {
			t.Errorf("luna %s must say %q, and advise no restart: %s", line, want, out)
		}
	}

	a.luna("node set n1 mac=")
	a.luna("node set n2 mac=52:54:00:00:00:01")
	a.luna("node set n1 mac=52:54:00:00:00:02")
	says("why n2", "both machines after an exchange")
	says("why", "both machines after an exchange")
	says("cluster status", "switch off n[1-2]")

	a.luna("node set n2 mac=52:54:00:00:00:77")
	a.luna("node set n1 mac=52:54:00:00:00:01")
	says("why n2", "luna address release 127.252.62.2")
	says("cluster status", "DHCP gives no address to n2")
	a.luna("address release 127.252.62.2")
	if out, _ := a.try("cluster status"); strings.Contains(out, "DHCP gives no address") {
		t.Errorf("the wait continues after the release:\n%s", out)
	}
}
