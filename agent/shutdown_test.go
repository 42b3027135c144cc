package agent_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/agenttest"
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
		return states[0].State == state.Off
	}

	ping := func(up bool) {
		h.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Up: up, UpSince: time.Now()}}})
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

// TestShutdownThenOn verifies that a machine does not stay off if the client ends during the shutdown.
func TestShutdownThenOn(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.86.0/24")
	l, at := login(t, h, "node001")
	sim := bmcsim.Start(t, at, l.User, l.Password)
	sim.SetPower(true)
	request := api.PowerRequest{Do: "shutdown", ThenOn: true}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- h.Client.Power(ctx, "node001", request, func(api.JobEvent) {}) }()
	agenttest.Eventually(t, time.Minute, "the BMC has the request", func() bool { return len(sim.Calls()) == 1 })
	cancel()
	<-done
	sim.SetPower(false)
	agenttest.Eventually(t, time.Minute, "the machine is on again", sim.Power)

	request.Timeout = 5 * time.Second
	results, _ := power(t, h.Client, "node001", request)
	if calls := sim.Calls(); !strings.Contains(results, "still on") || !slices.Equal(calls, []string{"shutdown 1", "power 1", "shutdown 1"}) {
		t.Errorf("a node that ignores the request: %s after the commands %q", results, calls)
	}
}
