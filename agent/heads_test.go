package agent_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/agenttest"
)

// timeout bounds a wait on a busy machine.
const timeout = 30 * time.Second

// refused fails the test unless the error contains the given texts.
func refused(t *testing.T, what string, err error, says ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("%s: no error", what)
		return
	}
	for _, s := range says {
		if !strings.Contains(err.Error(), s) {
			t.Errorf("%s: got %q, want %q", what, err, s)
		}
	}
	t.Logf("%s: %v", what, err)
}

// voters waits until each head knows exactly the named voters.
func voters(t *testing.T, heads []*agenttest.Head, names ...string) {
	t.Helper()
	for _, h := range heads {
		var have []string
		deadline := time.Now().Add(timeout)
		for {
			s, err := h.Client.Self(t.Context())
			have = slices.Sorted(slices.Values(s.Voters))
			if err == nil && slices.Equal(have, names) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("%s takes %v for the voters, not %v (%v)", h.Name, have, names, err)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// leaderOf waits for a leader, and returns the leader and the followers.
func leaderOf(t *testing.T, heads []*agenttest.Head) (leader *agenttest.Head, others []*agenttest.Head) {
	t.Helper()
	agenttest.Eventually(t, timeout, "a head leads", func() bool {
		s, err := heads[0].Client.Self(t.Context())
		leader, others = nil, nil
		for _, h := range heads {
			if err == nil && h.Name == s.Leader {
				leader = h
			} else {
				others = append(others, h)
			}
		}
		return leader != nil
	})
	return leader, others
}

// entry returns the entry of a head in the list of the asked head, or nil.
func entryOf(t *testing.T, asked *agenttest.Head, name string) *api.Head {
	t.Helper()
	list, err := asked.Client.Heads(t.Context())
	noError(t, err)
	for i := range list {
		if list[i].Name == name {
			return &list[i]
		}
	}
	return nil
}

// unjoined fails the test if the head belongs to a cluster.
func unjoined(t *testing.T, h *agenttest.Head) {
	t.Helper()
	s, err := h.Client.Self(t.Context())
	noError(t, err)
	if s.Member {
		t.Errorf("%s is still a member", h.Name)
	}
	_, err = h.Client.Cluster(t.Context())
	refused(t, "the cluster of an unjoined head", err, "does not exist")
}

// without returns the heads except the given head.
func without(heads []*agenttest.Head, h *agenttest.Head) []*agenttest.Head {
	return slices.DeleteFunc(slices.Clone(heads), func(o *agenttest.Head) bool { return o == h })
}

func names(heads []*agenttest.Head) (list []string) {
	for _, h := range heads {
		list = append(list, h.Name)
	}
	slices.Sort(list)
	return list
}

// leave runs a leave, and returns the messages.
func leave(t *testing.T, h *agenttest.Head, force bool) (said []string, err error) {
	t.Helper()
	err = h.Client.Leave(t.Context(), h.Name, api.LeaveRequest{Force: force, Wait: timeout}, func(e api.JobEvent) {
		said = append(said, e.Message)
	})
	return said, err
}

func TestLeave(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	heads[0].Do(t, network(1))
	err := heads[0].Client.Leave(t.Context(), "h2", api.LeaveRequest{}, func(api.JobEvent) {})
	refused(t, "leave for another head", err, "this is head 'h1'", "luna head remove h2")

	leader, others := leaderOf(t, heads)
	for i, h := range []*agenttest.Head{others[0], leader} {
		said, err := leave(t, h, false)
		noError(t, err)
		if last := said[len(said)-1]; !strings.Contains(last, "head '"+h.Name+"' has left the cluster") {
			t.Errorf("said: %q", said)
		}
		unjoined(t, h)
		rest := without(heads, h)
		voters(t, rest, names(rest)...)
		rest[0].Do(t, network(10+i))
		if entryOf(t, rest[0], h.Name) != nil {
			t.Errorf("%s is still in the list", h.Name)
		}
		h.JoinAt(t, rest[1])
		voters(t, heads, names(heads)...)
		h.Do(t, network(20+i)) // all that there is, it knows again
		if _, ok := h.View().Network("net1"); !ok {
			t.Error("what was there before is not known")
		}
	}
}

// TestLeaveAndStop: after a leave, a head is unjoined, also after a restart.
func TestLeaveAndStop(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	heads[0].Do(t, network(1))
	_, err := leave(t, heads[1], false)
	noError(t, err)
	heads[1].Stop(t)
	heads[1].Run(t)
	unjoined(t, heads[1])
	voters(t, heads[:1], "h1")
	heads[0].Do(t, network(2))
	_, err = leave(t, heads[0], false)
	refused(t, "the only head leaves", err, "the only head")
	heads[0].Do(t, network(3))
}

func TestLeaveIsRefusedWhereItCostsTheQuorum(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	heads[2].Kill(t)
	agenttest.Eventually(t, timeout, "h3 is seen to be away", func() bool {
		return entryOf(t, heads[1], "h3").State == "failed"
	})
	_, err := leave(t, heads[1], false)
	refused(t, "leave", err, "h3 is away", "--force")
	if entryOf(t, heads[0], "h2").Drained {
		t.Error("the head is drained after a refused leave")
	}
	heads[1].Do(t, network(1))
}

func TestRemoveALiveHead(t *testing.T) {
	t.Parallel()
	for _, which := range []string{"a follower", "the leader"} {
		t.Run(which, func(t *testing.T) {
			heads := agenttest.Mesh(t, 3)
			leader, others := leaderOf(t, heads)
			gone := leader
			if which == "a follower" {
				gone = others[0]
			}
			rest := without(heads, gone)
			noError(t, rest[0].Client.RemoveHead(t.Context(), gone.Name, false))
			voters(t, rest, names(rest)...)
			rest[1].Do(t, network(1))
			agenttest.Eventually(t, timeout, "the head has learned of the removal", func() bool {
				s, err := gone.Client.Self(t.Context())
				return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "was removed from the cluster")
			})
			time.Sleep(time.Second) // a time in which it does not disturb the others
			_, err := gone.TryDo(network(2))
			refused(t, "a change at a removed head", err)
			rest[0].Do(t, network(3))
			if _, ok := rest[0].View().Network("net2"); ok {
				t.Error("the change of a removed head was made")
			}
			refused(t, "a join of a removed head", gone.Client.Join(t.Context(), api.JoinRequest{Address: rest[0].API(), Token: "T"}), "head '"+gone.Name+"' was removed", "luna leave")
			said, err := leave(t, gone, false)
			noError(t, err)
			if last := said[len(said)-1]; !strings.Contains(last, "has forgotten the cluster") {
				t.Errorf("said: %q", said)
			}
			unjoined(t, gone)
			gone.JoinAt(t, rest[0])
			voters(t, heads, names(heads)...)
		})
	}
}

func TestReplaceALostHead(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	_, err := heads[0].Client.ReplaceHead(t.Context(), "h3", api.ReplaceRequest{})
	refused(t, "replace of a live head", err, "head 'h3' is alive", "luna leave")
	heads[2].Kill(t)
	agenttest.Eventually(t, timeout, "h3 is seen to be away", func() bool {
		return entryOf(t, heads[0], "h3").State == "failed"
	})
	err = heads[0].Client.RemoveHead(t.Context(), "h3", false)
	refused(t, "removal of a failed head", err, "does not answer", "--force")
	_, err = heads[0].Client.ReplaceHead(t.Context(), "h3", api.ReplaceRequest{Force: true, TTL: time.Millisecond})
	refused(t, "replace with an invalid token lifetime", err, "a token can be valid from one second")
	_, err = heads[0].Client.ReplaceHead(t.Context(), "h3", api.ReplaceRequest{})
	refused(t, "replace of a failed head without force", err, "does not answer", "--force")

	r, err := heads[0].Client.ReplaceHead(t.Context(), "h3", api.ReplaceRequest{Force: true})
	noError(t, err)
	voters(t, heads[:2], "h1", "h2")
	fresh := agenttest.Start(t, "h3")
	noError(t, fresh.Client.Join(t.Context(), api.JoinRequest{Address: heads[1].API(), Token: r.Token}))
	voters(t, []*agenttest.Head{heads[0], heads[1], fresh}, "h1", "h2", "h3")
	fresh.Do(t, network(1))
	heads[0].Kill(t) // its vote counts
	heads[1].Do(t, network(2))
}

func TestRemoveALostHeadByForce(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	heads[2].Kill(t)
	noError(t, heads[0].Client.RemoveHead(t.Context(), "h3", true))
	voters(t, heads[:2], "h1", "h2")
	heads[2].Run(t) // it was cut off only
	agenttest.Eventually(t, timeout, "the removed head has learned of the removal", func() bool {
		s, err := heads[2].Client.Self(t.Context())
		return err == nil && (strings.Contains(strings.Join(s.Warnings, "\n"), "was removed") || s.CutOff > 0)
	})
	s, err := heads[2].Client.Self(t.Context())
	noError(t, err)
	t.Logf("it says: %+v", s)
	_, err = heads[2].TryDo(network(5))
	refused(t, "a change at a head removed while it was off", err)
	heads[0].Do(t, network(6))
}

// TestTokenAtACutOffHead: a head without a leader does not call a new token unknown, because the token may be
// valid.
func TestTokenAtACutOffHead(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	heads[2].Stop(t)
	i, err := heads[0].Client.Invite(t.Context(), api.InviteRequest{})
	noError(t, err)
	heads[0].Kill(t)
	heads[1].Kill(t)
	heads[2].Run(t)
	err = agenttest.Start(t, "h4").Client.Join(t.Context(), api.JoinRequest{Address: heads[2].API(), Token: i.Token})
	refused(t, "join at a head that is cut off", err, "head 'h3' cannot check the token", "2 of 3 heads unreachable")
}

// TestOneOfTwoIsLost: after the loss of a head, the second head accepts changes only after a recovery.
func TestOneOfTwoIsLost(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	heads[0].Do(t, network(1))
	heads[1].Kill(t)
	err := heads[0].Client.RemoveHead(t.Context(), "h2", true)
	refused(t, "remove", err, "1 of 2 heads unreachable: h2 since")
	noError(t, heads[0].Client.Recover(t.Context()))
	voters(t, heads[:1], "h1")
	heads[0].Do(t, network(2))
	agenttest.Start(t, "h2").JoinAt(t, heads[0])
	voters(t, heads[:1], "h1", "h2")
}

// TestFiveOfSevenVote: five heads vote, and the remaining heads replace removed voters.
func TestFiveOfSevenVote(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 7)
	role := func() map[string]string {
		roles := map[string]string{}
		list, err := heads[0].Client.Heads(t.Context())
		noError(t, err)
		for _, h := range list {
			roles[h.Name] = h.Role
		}
		return roles
	}
	voters(t, heads, "h1", "h2", "h3", "h4", "h5")
	if r := role(); r["h6"] != "nonvoter" || r["h7"] != "nonvoter" {
		t.Errorf("roles: %v", r)
	}
	heads[6].Do(t, network(1)) // a head without a vote takes changes
	if _, err := heads[5].Network(t.Context(), "net1"); err != nil {
		t.Errorf("and gives what is newest: %v", err)
	}
	if s, err := heads[0].Client.Safe(t.Context(), "h6"); err != nil || len(s.Reasons) > 0 {
		t.Errorf("one without a vote may go down: %+v, %v", s, err)
	}

	noError(t, heads[0].Client.RemoveHead(t.Context(), "h2", false))
	rest := without(heads, heads[1])
	agenttest.Eventually(t, timeout, "one of the others votes in its place", func() bool {
		return fmt.Sprint(slices.Sorted(maps.Values(role()))) == "[nonvoter voter voter voter voter voter]"
	})
	_, err := leave(t, heads[2], false)
	noError(t, err)
	rest = without(rest, heads[2])
	voters(t, rest, "h1", "h4", "h5", "h6", "h7")
	rest[4].Do(t, network(2))
}
