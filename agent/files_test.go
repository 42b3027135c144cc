package agent_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
)

// TestFilesInThePlan verifies who gets a secret file, and that a head without a quorum renders the files.
func TestFilesInThePlan(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.luna("file add /etc/key content=hunter2{{.Node.Name}} --secret --template")
	s.luna("account add ann uid=2000 password=$6$salt$hash")
	for _, line := range []string{"node show n1 --script install", "file list -o json", "account show ann -o json", "export", "log --diff", "cluster status"} {
		if out, _ := s.try(line); strings.Contains(out, "hunter2") || strings.Contains(out, "aHVudGVy") || strings.Contains(out, "salt") || strings.Contains(out, "usage") {
			t.Errorf("luna %s prints a secret, or is unknown:\n%s", line, out)
		}
	}

	alone := s.heads[1]
	s.fetch(alone, "n2", "plan") // waits for the newest state
	s.head.Kill(t)
	agenttest.Eventually(t, timeout, "the head refuses changes", func() bool {
		_, err := alone.Delete(t.Context(), "file", "/etc/none")
		return inventory.AsError(err).Kind == inventory.KindUnavailable
	})
	var plan plan.Plan
	agenttest.Eventually(t, timeout, "the head gives the plan", func() bool { return json.Unmarshal([]byte(s.fetch(alone, "n2", "plan")), &plan) == nil })
	if got := plan.Setup; got == nil || len(got.Files) != 1 || string(got.Files[0].Content) != "hunter2n2" || got.Files[0].Mode != 0o600 || got.Accounts[0].Password != "$6$salt$hash" {
		t.Errorf("the setup from a head without a quorum is %+v", got)
	}
}
