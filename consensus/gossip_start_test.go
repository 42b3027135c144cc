package consensus

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/hashicorp/memberlist"
)

// TestGossipDuringStart restarts a head while a remote head sends member lists with the earlier run of the head.
func TestGossipDuringStart(t *testing.T) {
	c := newCluster(t)
	remote := c.start(c.config("h1"))
	h := c.start(c.config("h2"))
	addr := h.GossipAddr().String()
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	sending.Go(func() {
		for ctx.Err() == nil {
			_ = remote.call(ctx, addr) // fails while the port is closed
		}
	})
	for i := range 30 {
		if err := remote.call(ctx, addr); err != nil {
			t.Fatal(err)
		}
		h.kill()
		h.restart()
		alive := h.gossip.list.Members()
		if !slices.ContainsFunc(alive, func(n *memberlist.Node) bool { return n.Name == h.name }) {
			t.Fatalf("after start %d, memberlist takes the local head for dead", i)
		}
	}
}
