package bootserver

import (
	"testing"

	"github.com/clustervision/luna/agent/mesh"
)

func TestDNSTTL(t *testing.T) {
	for state, want := range map[mesh.State]uint32{
		mesh.CatchingUp: 0, mesh.Current: 30, mesh.LeaderSilent: 30, mesh.CutOff: 5, mesh.Returned: 5, mesh.Expired: 5, mesh.KeysReplaced: 5, mesh.DiskFailed: 5,
		mesh.Removed: 0, mesh.Superseded: 0,
	} {
		if got := ttlOf(state); got != want {
			t.Errorf("state %d: TTL %d, want %d", state, got, want)
		}
	}
}
