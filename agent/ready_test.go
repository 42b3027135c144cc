package agent_test

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/agenttest"
)

// TestReadiness: an unjoined head, a current head and a head without a leader are ready, with different texts.
func TestReadiness(t *testing.T) {
	t.Parallel()
	stands := func(h *agenttest.Head, want string) {
		t.Helper()
		agenttest.Eventually(t, 30*time.Second, h.Name+" "+want, func() bool {
			serves, words := h.Readiness()
			return serves && strings.Contains(words, want) && h.Responsive()
		})
	}
	stands(agenttest.Start(t, "nobody"), "belongs to no cluster")
	heads := agenttest.Mesh(t, 3)
	for _, h := range heads {
		stands(h, "has the newest state")
	}
	heads[0].Kill(t)
	heads[1].Kill(t)
	stands(heads[2], "without quorum")
}
