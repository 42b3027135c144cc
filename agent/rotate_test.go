package agent_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// rotated waits until a rotation of the keys is complete.
func rotated(t *testing.T, asked *agenttest.Head) (r api.Rotation) {
	t.Helper()
	agenttest.Eventually(t, timeout, "the keys are replaced", func() bool {
		var err error
		r, err = asked.Client.Rotation(t.Context())
		return err == nil && r.Done
	})
	return r
}

func secretsOf(t *testing.T, h *agenttest.Head) inventory.Secrets {
	t.Helper()
	c, ok := h.View().Cluster()
	if !ok {
		t.Fatalf("%s knows no cluster", h.Name)
	}
	return c.Secrets
}

// forge makes the credentials of a head, or of an administrator, with the authority's key from a stolen disk.
func forge(t *testing.T, s inventory.Secrets, name string, role pki.Role) stolen {
	t.Helper()
	ca, err := pki.LoadAuthority(s.CACert, s.CAKey)
	noError(t, err)
	key, err := pki.NewKey()
	noError(t, err)
	text, err := pki.KeyPEM(key)
	noError(t, err)
	_, csr, err := pki.Request(key, name)
	noError(t, err)
	cert, err := ca.Sign(csr, name, role, nil, time.Now(), pki.HeadLife)
	noError(t, err)
	return stolen{Name: name, Key: text, Certificate: cert, CA: s.CACert, GossipKey: s.GossipKey}
}

// hasNoAccess fails the test if a head accepts anything of a stolen disk.
func hasNoAccess(t *testing.T, h *agenttest.Head, disk inventory.Secrets, identities ...stolen) {
	t.Helper()
	for _, id := range append(identities, forge(t, disk, "h9", pki.Head), forge(t, disk, h.Name, pki.Head), forge(t, disk, "admin", pki.Admin)) {
		if _, err := id.client(t, h).Self(t.Context()); err == nil {
			t.Errorf("the API of %s accepts the old certificate of %s", h.Name, id.Name)
		}
		if id.speaksRaft(t, h) {
			t.Errorf("the raft port of %s accepts the old certificate of %s", h.Name, id.Name)
		}
	}
	for _, key := range secretsOf(t, h).BootKeys() {
		if bytes.Equal(key, disk.BootKey) {
			t.Errorf("%s accepts the old boot key", h.Name)
		}
	}
	if gossips(t, h, disk.GossipKey) {
		t.Errorf("%s accepts the old gossip key", h.Name)
	}
	if !gossips(t, h, secretsOf(t, h).GossipKey) {
		t.Errorf("%s does not accept the new gossip key", h.Name)
	}
}

// gossips reports whether a head accepts gossip with the given key.
func gossips(t *testing.T, h *agenttest.Head, key []byte) bool {
	t.Helper()
	self, _ := h.View().Head(h.Name)
	conf := &tls.Config{RootCAs: x509.NewCertPool(), ClientCAs: x509.NewCertPool()} // for raft, which is not tried here
	guest, err := consensus.New(consensus.Config{
		Name: "guest", Dir: filepath.Join(t.TempDir(), "guest"), Bind: self.Address, Advertise: self.Address, GossipKey: key,
		TLS: func() *tls.Config { return conf }, Authorize: func(*x509.Certificate) error { return nil },
		Timing: consensus.TestTiming(), Logger: slog.New(slog.DiscardHandler),
	}, fsm.New())
	noError(t, err)
	_, refusal := guest.Join(t.Context(), []string{netip.AddrPortFrom(self.Address, uint16(self.GossipPort)).String()})
	noError(t, guest.Close())
	return refusal == nil
}

// TestRotate replaces the keys under load. No change fails. Afterwards a stolen disk is useless, from
// a removed head or from a present head.
func TestRotate(t *testing.T) {
	heads := agenttest.Mesh(t, 4)
	gone := heads[3]
	disk, before := secretsOf(t, gone), secretsOf(t, gone)
	var identities []stolen
	for _, h := range heads {
		identities = append(identities, steal(t, h))
	}
	gone.Kill(t)
	heads = heads[:3]
	noError(t, heads[0].Client.RemoveHead(t.Context(), gone.Name, true))

	stop, longest := make(chan struct{}), make([]time.Duration, len(heads))
	var writers sync.WaitGroup
	for i, h := range heads {
		writers.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				began, comment := time.Now(), time.Now().String()
				if _, err := h.TryDo(kit.ChangeCluster{Comment: &comment}); err != nil {
					t.Errorf("write %d at %s: %v", n, h.Name, err)
				}
				longest[i] = max(longest[i], time.Since(began))
			}
		})
	}
	_, err := heads[1].Client.Rotate(t.Context())
	noError(t, err)
	r := rotated(t, heads[2])
	close(stop)
	writers.Wait()
	t.Logf("longest write at each head: %v", longest)
	if len(r.Away) != 0 {
		t.Errorf("heads are said to be away: %v", r.Away)
	}
	for _, h := range heads {
		hasNoAccess(t, h, disk, identities...)
		after := secretsOf(t, h)
		if !bytes.Equal(after.NodeKey(), before.NodeKey()) {
			t.Error("the nodes have another identity")
		}
		if len(after.Trust.Revoked) != 0 {
			t.Errorf("keys of the old authority are still listed as revoked: %v", after.Trust.Revoked)
		}
		if now := steal(t, h); now.CA != after.CACert || !bytes.Equal(now.GossipKey, after.GossipKey) {
			t.Errorf("%s would start with old keys", h.Name)
		}
	}

	// The heads start again with the keys on disk, and a new head joins.
	for _, h := range heads {
		h.Kill(t)
	}
	for _, h := range heads {
		h.Run(t)
	}
	heads[0].Do(t, network(1))
	agenttest.Start(t, "h5").JoinAt(t, heads[1])
}

// TestRotateWithoutAHead: a head misses two rotations, and receives the new keys after the next start.
func TestRotateWithoutAHead(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	away := heads[2]
	disk, id := secretsOf(t, away), steal(t, away)
	away.Stop(t)
	for range 2 {
		_, err := heads[0].Client.Rotate(t.Context())
		noError(t, err)
		if r := rotated(t, heads[1]); !slices.Equal(r.Away, []string{"h3"}) {
			t.Errorf("away are %v, want h3", r.Away)
		}
	}
	for _, h := range heads[:2] {
		hasNoAccess(t, h, disk, id)
	}
	away.Run(t)
	agenttest.Eventually(t, timeout, "h3 has the new keys", func() bool {
		r, err := heads[0].Client.Rotation(t.Context())
		return err == nil && r.Done && len(r.Away) == 0 && secretsOf(t, away).CACert == secretsOf(t, heads[0]).CACert
	})
	away.Do(t, network(1))
	hasNoAccess(t, away, disk, id)
}

// TestRemovedHeadLeavesAfterARotation: a head removed before a rotation never gets the news of the removal.
// With --force, the head can still leave and join again.
func TestRemovedHeadLeavesAfterARotation(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	gone, rest := heads[2], heads[:2]
	gone.Stop(t)
	noError(t, rest[0].Client.RemoveHead(t.Context(), gone.Name, true))
	_, err := rest[0].Client.Rotate(t.Context())
	noError(t, err)
	rotated(t, rest[1])
	gone.Run(t)
	agenttest.Eventually(t, timeout, "h3 says how it can forget the cluster", func() bool {
		_, err := leave(t, gone, false)
		return err != nil && strings.Contains(err.Error(), "luna leave --force")
	})
	agenttest.Eventually(t, timeout, "h3 serves nobody", func() bool {
		_, words := gone.Readiness()
		return strings.Contains(words, "serves nobody")
	})
	_, err = leave(t, gone, true)
	noError(t, err)
	gone.JoinAt(t, rest[1])
	voters(t, heads, names(heads)...)
}

// TestRotateDuringASlowElection: like every change, a rotation waits for a leader for eight seconds, which is longer than a read does.
func TestRotateDuringASlowElection(t *testing.T) {
	t.Parallel()
	// Gossip is slowed down with Raft, because a head that misses a majority refuses each change at once.
	slow := func(c *config.Config) {
		c.Timing.Heartbeat, c.Timing.Election, c.Timing.Suspicion = 2*time.Second, 2*time.Second, 100
	}
	heads := []*agenttest.Head{agenttest.Start(t, "h1", slow), agenttest.Start(t, "h2", slow), agenttest.Start(t, "h3", slow)}
	agenttest.Init(t, heads[0])
	for _, h := range heads[1:] {
		h.JoinAt(t, heads[0])
	}
	voters(t, heads, names(heads)...)
	leader, others := leaderOf(t, heads)
	leader.Kill(t)
	start := time.Now()
	if _, err := others[0].Client.Rotate(t.Context()); err != nil && time.Since(start) < 8*time.Second {
		t.Errorf("the rotation has failed after %s: %v", time.Since(start), err)
	}
}

// TestRotateGoesOn: after an interruption without a majority, the next leader continues a rotation.
func TestRotateGoesOn(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	disk := secretsOf(t, heads[0])
	leader, others := leaderOf(t, heads)
	_, err := others[0].Client.Rotate(t.Context())
	noError(t, err)
	leader.Kill(t)
	others[0].Kill(t)
	others[0].Run(t)
	agenttest.Eventually(t, timeout, "a head takes the command again", func() bool {
		_, err := others[1].Client.Rotate(t.Context())
		return err == nil
	})
	rotated(t, others[0])
	leader.Run(t)
	agenttest.Eventually(t, timeout, "the head that led is back", func() bool {
		r, err := others[0].Client.Rotation(t.Context())
		return err == nil && r.Done && len(r.Away) == 0
	})
	for _, h := range heads {
		h.Do(t, network(int(h.Name[1])))
		hasNoAccess(t, h, disk)
	}
}

// TestRotateReplay: a head misses a rotation with many changes between the steps. After its start, the head applies the
// second step while the cluster already refuses the old certificate. The head must not wait for long at this step.
func TestRotateReplay(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	leader, others := leaderOf(t, heads)
	away := others[0]
	away.Stop(t)
	_, err := leader.Client.Rotate(t.Context())
	noError(t, err)
	for s := secretsOf(t, leader); s.Rotating(); s = secretsOf(t, leader) {
		leader.Do(t, kit.ChangeCluster{Comment: new(time.Now().String())})
	}
	away.Run(t)
	agenttest.Eventually(t, timeout, "the head applies the second step", func() bool {
		c, ok := away.View().Cluster()
		return ok && c.Secrets.CACert == secretsOf(t, leader).CACert
	})
	agenttest.Eventually(t, 7*time.Second, "the head has a new certificate before a change times out", func() bool {
		return steal(t, away).CA == secretsOf(t, leader).CACert
	})
	away.Do(t, network(1))
}

// TestRotateAfterCrash: a head crashes while it replaces its key, and the rotation ends without the head. The cluster
// recognizes the head with either key.
func TestRotateAfterCrash(t *testing.T) {
	t.Parallel()
	for name, written := range map[string]bool{"before the key is on the disk": false, "after the key is on the disk": true} {
		t.Run(name, func(t *testing.T) {
			heads := agenttest.Mesh(t, 3)
			leader, others := leaderOf(t, heads)
			crashed := others[0]
			crashed.Stop(t)
			h, _ := leader.View().Head(crashed.Name)
			update := inventory.UpdateHead{
				Name: h.Name, Address: h.Address, APIPort: h.APIPort, RaftPort: h.RaftPort, GossipPort: h.GossipPort,
				Key: h.Key, NextKey: "not on the disk",
			}
			if written {
				update.Key, update.NextKey = update.NextKey, update.Key
			}
			leader.Do(t, update)
			_, err := leader.Client.Rotate(t.Context())
			noError(t, err)
			rotated(t, leader)
			crashed.Run(t)
			agenttest.Eventually(t, timeout, "the cluster records the new key", func() bool {
				now, _ := leader.View().Head(crashed.Name)
				return now.OldKey == h.Key && now.NextKey == "" && now.Key == crashed.Mesh().Keys.Trust().Key
			})
			crashed.Do(t, network(1))
		})
	}
}
