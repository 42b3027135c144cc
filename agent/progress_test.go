package agent_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestStatusShowsRollouts: a reader sees the rollouts that talk to another head.
func TestStatusShowsRollouts(t *testing.T) {
	t.Parallel()
	log := &journal{}
	h1 := agenttest.Start(t, "h1", func(c *config.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	h2 := agenttest.Start(t, "h2")
	agenttest.Init(t, h1)
	h2.JoinAt(t, h1)
	issue := func(name, role string) string {
		credential, err := h1.IssueCredential(t.Context(), name, api.CredentialRequest{Role: role})
		noError(t, err)
		return credential
	}
	alicesKey := issue("alice", "operator")
	alice := byTLS(t, h1, alicesKey)
	slurm := byTLS(t, h1, issue("slurm", "operator"))
	reader := byTLS(t, h2, issue("bob", "reader"))
	expect := func(what string, want ...api.RolloutStatus) {
		t.Helper()
		s, err := reader.Status(t.Context())
		noError(t, err)
		if diff := cmp.Diff(want, s.Rollouts, cmpopts.IgnoreFields(api.RolloutStatus{}, "From")); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	start := time.Date(2027, 1, 9, 14, 0, 0, 0, time.UTC)
	versions := []string{"1111111111111111"}
	p := api.RolloutProgress{Nodes: []string{"c9", "c10", "c11"}, Versions: versions, Since: start, Done: 1, Failed: 1}
	ended := p
	ended.Done = 3

	if err := reader.SendProgress(t.Context(), "r", p); !errors.Is(err, &inventory.Error{Kind: inventory.KindDenied}) {
		t.Errorf("a reader sends progress: %v", err)
	}
	noError(t, alice.SendProgress(t.Context(), "r", p))
	ofAlice := api.RolloutStatus{Owner: "alice", Commands: 1, RolloutProgress: p}
	expect("one rollout", ofAlice)

	noError(t, slurm.SendProgress(t.Context(), "r", ended))
	expect("another person has ended a rollout of the same name", ofAlice)

	ofSlurm := api.RolloutStatus{Owner: "slurm", Commands: 100, Versions: versions, Since: start}
	for i := range 100 {
		node := fmt.Sprint("n", i)
		ofSlurm.Nodes = append(ofSlurm.Nodes, node)
		reboot := api.RolloutProgress{Nodes: []string{node}, Versions: versions, Since: start.Add(time.Duration(i) * time.Second)}
		noError(t, slurm.SendProgress(t.Context(), node, reboot))
	}
	ofAlice.Done = 2
	noError(t, byTLS(t, h2, alicesKey).SendProgress(t.Context(), "r", ofAlice.RolloutProgress))
	expect("many reboots, and a command that has changed its head", ofAlice, ofSlurm)

	noError(t, alice.SendProgress(t.Context(), "r", ended))
	expect("the end has reached only one head", ofSlurm)
	if lines := log.lines("msg=audit", api.PathRollouts); lines != nil {
		t.Errorf("the audit log has %d lines about progress", len(lines))
	}
}
