package agent_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestDivergence alters the state of one head. Every head must name only this head, and the remedy must work.
func TestDivergence(t *testing.T) {
	t.Parallel()
	for name, alter := range map[string]func(*testing.T, *agenttest.Head){
		"snapshot": alterSnapshot,
		"memory": func(_ *testing.T, h *agenttest.Head) {
			e, _ := h.View().Entry(1)
			e.By = "nobody"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			heads := agenttest.Mesh(t, 3)
			wrong := heads[0]
			alter(t, wrong)
			// The setting forbids a removal of h1, but must not forbid the repair.
			h1, _ := wrong.View().Head("h1")
			heads[1].Do(t, network(1), inventory.Apply{Document: kit.Document(fmt.Sprintf(`{"networks": {"net1": {"nameservers": [%q]}}}`, h1.Address))})
			agenttest.Eventually(t, time.Minute, "every head names h1", func() bool {
				return !slices.ContainsFunc(heads, func(h *agenttest.Head) bool {
					list := divergenceWarnings(t, h)
					return len(list) != 1 || !strings.HasPrefix(list[0], "h1: ") || !strings.Contains(list[0], ": run `luna leave` on 'h1'")
				})
			})
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, api.SocketBase+"/metrics", nil)
			noError(t, err)
			r, err := wrong.HTTP.Do(req)
			noError(t, err)
			defer r.Body.Close()
			if text, _ := io.ReadAll(r.Body); !strings.Contains(string(text), "\nluna_state_diverged 1\n") {
				t.Error("the metrics of h1 do not show the difference")
			}
			if _, err := wrong.Client.Backup(t.Context()); err == nil || !strings.Contains(err.Error(), "no backup before its repair") {
				t.Errorf("backup on h1: %v", err)
			}
			_, err = heads[1].Client.Backup(t.Context())
			noError(t, err)
			agenttest.Eventually(t, time.Minute, "another head leads", func() bool {
				return heads[1].Mesh().Peer.IsLeader() || heads[2].Mesh().Peer.IsLeader()
			})
			for _, h := range heads {
				s, err := heads[1].Client.Safe(t.Context(), h.Name)
				noError(t, err)
				if counted := strings.Contains(strings.Join(s.Reasons, "\n"), "h1 has diverged"); counted == (h == wrong) {
					t.Errorf("the reasons against a stop of %s: %q", h.Name, s.Reasons)
				}
			}

			noError(t, wrong.Client.Leave(t.Context(), "h1", api.LeaveRequest{}, func(api.JobEvent) {}))
			voters(t, heads[1:], "h2", "h3")
			wrong.JoinAt(t, heads[1])
			agenttest.Eventually(t, time.Minute, "the states are equal", func() bool {
				return wrong.View().Checksum() == heads[1].View().Checksum() && len(divergenceWarnings(t, wrong)) == 0
			})
		})
	}
}

// TestOutvotedAfterFailures verifies that the heads still know the wrong state after a head of the majority has failed.
func TestOutvotedAfterFailures(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	wrong := heads[0]
	alterSnapshot(t, wrong)
	isBarred := func(m consensus.Member) bool { return m.Name == wrong.Name && m.Barred }
	for _, h := range heads[1:] {
		agenttest.Eventually(t, time.Minute, h.Name+" knows that h1 is outvoted", func() bool { return slices.ContainsFunc(h.Mesh().Peer.Members(), isBarred) })
	}
	agenttest.Eventually(t, time.Minute, "h1 hands over", func() bool { return !wrong.Mesh().Peer.IsLeader() })
	leader, others := leaderOf(t, heads[1:])
	right := others[0]
	leader.Kill(t)
	right.Do(t, network(1))
	if got := right.Mesh().Leader(); got != right.Name {
		t.Errorf("%s leads", got)
	}
	killed := time.Now()
	agenttest.Eventually(t, time.Minute, "the two heads are compared", func() bool { return right.Mesh().LastAnswers()["h1"].Time.After(killed) })
	_, err := right.Client.Backup(t.Context())
	noError(t, err)

	right.Kill(t)
	wrong.Kill(t)
	wrong.Run(t)
	if wrong.Mesh().Diverged() == nil {
		t.Error("h1 trusts its state after a restart, without a comparison")
	}
	right.Run(t)
	agenttest.Eventually(t, time.Minute, "the replay of the log has repaired h1", func() bool { return wrong.Mesh().Diverged() == nil })
}

// TestNoJoinAtDivergedLeader verifies that a third head cannot turn one of two different states into the majority, and
// can join directly after the repair.
func TestNoJoinAtDivergedLeader(t *testing.T) {
	t.Parallel()
	heads, h3 := agenttest.Mesh(t, 2), agenttest.Start(t, "h3")
	alterSnapshot(t, heads[0])
	agenttest.Eventually(t, time.Minute, "both heads are named", func() bool { return len(divergenceWarnings(t, heads[1])) == 2 })
	token, err := heads[1].Client.Invite(t.Context(), api.InviteRequest{})
	noError(t, err)
	join := api.JoinRequest{Address: heads[1].API(), Token: token.Token}
	if err := h3.Client.Join(t.Context(), join); err == nil || !strings.Contains(err.Error(), "which has diverged") {
		t.Fatalf("join: %v", err)
	}
	noError(t, heads[0].Client.Leave(t.Context(), "h1", api.LeaveRequest{}, func(api.JobEvent) {}))
	noError(t, h3.Client.Join(t.Context(), join))
	if c, _ := h3.View().Cluster(); c.NodeDigits != 3 {
		t.Error("h3 has the altered state")
	}
}

// alterSnapshot replaces the state of a head by a state with a different setting.
func alterSnapshot(t *testing.T, h *agenttest.Head) {
	var snapshot strings.Builder
	_, err := h.View().WriteTo(&snapshot)
	noError(t, err)
	altered := strings.Replace(snapshot.String(), `"nodedigits":3`, `"nodedigits":4`, 1)
	noError(t, h.StateMachine().Restore(io.NopCloser(strings.NewReader(altered))))
}

// divergenceWarnings returns the warnings about different states in the status of the cluster.
func divergenceWarnings(t *testing.T, asked *agenttest.Head) []string {
	time.Sleep(100 * time.Millisecond) // limits the requests of a caller that polls
	s, err := asked.Client.Status(t.Context())
	noError(t, err)
	return slices.DeleteFunc(s.Warnings, func(w string) bool { return !strings.Contains(w, "diverged") })
}
