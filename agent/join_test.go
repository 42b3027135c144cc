package agent_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/agenttest"
)

// TestLeaderDiesAfterJoin kills the leader as soon as the join of the third head has returned. A seed selects the
// head that admits, the number of earlier changes, and whether the third head is a witness.
func TestLeaderDiesAfterJoin(t *testing.T) {
	t.Parallel()
	runs := soak.Rounds[uint64](6, 50)
	for seed := range runs {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			heads := agenttest.Mesh(t, 2)
			for i := range random.IntN(4) {
				heads[0].Do(t, network(i))
			}
			var third *agenttest.Head
			if random.IntN(3) == 0 {
				third = agenttest.Start(t, "h3", agenttest.Witness)
			} else {
				third = agenttest.Start(t, "h3")
			}
			third.JoinAt(t, heads[random.IntN(2)])
			for _, h := range heads {
				if known := h.Mesh().Voters(); !slices.Contains(known, "h3") {
					t.Errorf("%s knows only the voters %q", h.Name, known)
				}
			}
			if heads[1].Mesh().Peer.IsLeader() {
				slices.Reverse(heads)
			}
			heads[0].Kill(t)
			heads[1].Do(t, network(10))
			third.Do(t, network(11))
		})
	}
}
