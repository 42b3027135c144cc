package agent_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestEarlierAdoptions verifies that a restore or a recovery waits for its earlier attempts, which are in the log but not applied yet.
// A large inventory or a slow disk causes this. An earlier release has then made further attempts, and the head must still finish.
func TestEarlierAdoptions(t *testing.T) {
	t.Parallel()
	for name, attempts := range map[string]uint64{"one": 1, "several": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := agenttest.Mesh(t, 1)[0]
			path := filepath.Join(h.Config.DataDir, identity.RaftDir, "applied")
			applied, err := os.ReadFile(path)
			noError(t, err)
			for range attempts {
				h.Do(t, inventory.AdoptCluster{Head: h.Mesh().Describe()})
			}
			h.Stop(t)
			noError(t, os.WriteFile(path, applied, 0o600))
			changeIdentity(t, h, func(id map[string]any) {
				id["generation"] = 1
				id["adopt"] = map[string]any{}
			})

			h.Run(t)
			agenttest.Eventually(t, timeout, "the adoption has ended", func() bool { return h.Mesh().Keys.File.Get().Adopt == nil })
			h.Do(t, network(1)) // follows all attempts in the log
			if got := generation(h); got != attempts {
				t.Errorf("the cluster has generation %d, want %d", got, attempts)
			}
		})
	}
}
