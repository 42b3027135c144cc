package agent_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/agenttest"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

func TestShutdown(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.45.0/24")
	var sims []*bmcsim.Sim
	for _, node := range []string{"node001", "node002"} {
		l, at := login(t, h, node)
		sim := bmcsim.Start(t, at, l.User, l.Password)
		sim.SetPower(true)
		sims = append(sims, sim)
	}
	isOff := func(node string) bool {
		states, err := h.Client.States(t.Context(), node)
		noError(t, err)
		return states[0].State == api.NodeOff
	}

	ping := func(up bool) {
		h.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: inventory.Status{Up: up, UpSince: time.Now()}}}})
	}

	ping(true)
	results, _ := power(t, h.Client, "node001", api.PowerRequest{Do: "shutdown", Timeout: 5 * time.Second})
	if !strings.Contains(results, "still on after 5s") || isOff("node001") {
		t.Errorf("a node that ignores the request: %s", results)
	}
	ping(false)
	if !isOff("node001") {
		t.Error("a node that stops after the timeout is not off")
	}

	done := make(chan error, 1)
	go func() {
		done <- h.Client.Power(t.Context(), "%compute", api.PowerRequest{Do: "shutdown", Parallel: 1}, func(api.JobEvent) {})
	}()
	agenttest.Eventually(t, time.Minute, "node002 has the request while node001 runs", func() bool { return len(sims[1].Calls()) > 0 })
	sims[1].SetPower(false)
	agenttest.Eventually(t, time.Minute, "node002 is off while node001 runs", func() bool { return isOff("node002") })
	sims[0].SetPower(false)
	noError(t, <-done)

	results, _ = power(t, h.Client, "node002", api.PowerRequest{Do: "shutdown"})
	if calls := sims[1].Calls(); results != "node002 off" || !slices.Equal(calls, []string{"shutdown 1"}) {
		t.Errorf("a node that is off: %s after the commands %q", results, calls)
	}

	sims[1].Stop()
	power(t, h.Client, "node002", api.PowerRequest{Do: "on", Timeout: time.Second})
	if isOff("node002") {
		t.Error("the state off hides a failed start")
	}
}
