package agent_test

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestOSImageSync: the command waits for the newest version that is not rolled back, and not for a witness.
func TestOSImageSync(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	agenttest.Start(t, "w", agenttest.Witness).JoinAt(t, s.head)
	if out, code := s.try("osimage sync compute --timeout 10s"); code != 0 {
		t.Errorf("with a witness:\n%s", out)
	}

	stuck := s.first.ImageVersion // no head has its root, so the replication does not end
	stuck.ID = "1111111111111111"
	stuck.Root.SHA256 = strings.Repeat("1", 64)
	s.head.Do(t, inventory.PublishVersion{OSImage: "compute", Version: stuck, Head: s.head.Name})
	s.refused("osimage sync compute --timeout 3s", stuck.ID, "not every head holds the version")

	s.luna("osimage rollback compute --to " + firstVersion)
	s.luna("osimage sync compute --timeout 10s", firstVersion)
}
