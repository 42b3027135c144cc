package agent_test

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestSlowChange verifies that a client of every head gets the result of a change that takes longer than the timeouts
// between the heads.
func TestSlowChange(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	busy, cancel := context.WithTimeout(t.Context(), 17*time.Second)
	defer cancel()
	for _, h := range heads {
		h.Mesh().BeforeAdmission = func(context.Context) { <-busy.Done() }
	}
	slow := inventory.AdmitHead{Invite: "unknown", Head: inventory.Head{Name: "h4", Key: "k", Address: netip.MustParseAddr("127.0.0.4")}}
	var clients sync.WaitGroup
	for _, h := range heads {
		clients.Go(func() {
			if err := h.Mesh().Do(t.Context(), inventory.Asker{By: "root", From: h.Name}, slow); !errors.Is(err, inventory.ErrDenied) {
				t.Errorf("%s: got %v, want the refusal of the token", h.Name, err)
			}
		})
	}
	clients.Wait()
}
