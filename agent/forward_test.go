package agent_test

import (
	"errors"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestLateForward: a forwarded command arrives after its term, when the sender may have reported a refusal by another leader.
func TestLateForward(t *testing.T) {
	t.Parallel()
	leader, others := leaderOf(t, agenttest.Mesh(t, 2))
	sender := others[0].Mesh()
	head, _ := sender.View().Head(leader.Name)
	leader.Do(t, network(1))
	rename := inventory.Rename{Object: "network", Name: network(1).Name, NewName: "renamed"}
	data, err := inventory.Envelope{Version: inventory.FormatVersion, At: time.Now().UTC(), By: "test", Command: rename}.Encode()
	noError(t, err)
	client := *sender.ClientOf(head)
	client.Term = leader.Mesh().Peer.Term() - 1
	if _, err := client.Forward(t.Context(), data); !errors.Is(err, inventory.ErrUnavailable) {
		t.Errorf("a command for the term %d gets %v, want a refusal without effect", client.Term, err)
	}
	others[0].Do(t, rename) // fails if the late command has renamed the network
}
