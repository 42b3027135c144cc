package agenttest

import (
	"context"
	"errors"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/pki"
)

// Quiet returns a head h1 that does nothing by itself: it has Raft and all parts, but runs no service. So the inventory can
// describe any site, and only the test changes it. The inventory is empty until the test proposes [inventory.InitCluster].
//
// The head has no client. Send requests to ServeHTTP, after setting Identify of its server.
func Quiet(tb testing.TB, as ...func(*config.Config)) *Head {
	tb.Helper()
	must := func(err error) {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
	}
	c := configure(tb, "h1", as)
	const election = 20 * time.Millisecond // a single voter loses none
	c.Timing.Heartbeat, c.Timing.Election, c.Timing.Lease = election, election, election
	a, err := agent.New(c)
	must(err)
	ca, err := pki.NewAuthority("quiet", time.Now())
	must(err)
	id := &identity.Identity{Cluster: "quiet", Name: c.Name, Address: c.Bind, CA: ca.CertPEM(), GossipKey: make([]byte, 32)}
	must(id.NewKey(ca))
	m, err := a.Open(id)
	must(err)

	ctx, stop := context.WithCancel(context.Background())
	var parts errgroup.Group
	parts.Go(func() error { return m.Peer.Run(ctx) })
	parts.Go(func() error { return a.Server().Images.RunSwarm(ctx) })
	tb.Cleanup(func() {
		stop()
		must(errors.Join(parts.Wait(), a.Close()))
	})
	must(m.Peer.Bootstrap(ctx))
	Eventually(tb, 20*time.Second, "the head leads", func() bool { return m.HasLeader(ctx) })

	// The inventory keeps its addresses of the head.
	a.Server().Prepare = a.Server().Preparer.Prepare
	return &Head{Agent: a, Name: c.Name, Config: c}
}
