package agent_test

import (
	"context"
	"testing"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/test/agenttest"
)

// TestStopDuringStart verifies that Run releases the ports, also with a cancelled context.
func TestStopDuringStart(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	h.Stop(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 10 {
		a, err := agent.New(h.Config)
		noError(t, err)
		noError(t, a.Run(ctx))
	}
}
