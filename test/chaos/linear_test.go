package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

const (
	nodesAtOnce = 4   // number of nodes used by every client at the same time
	callsOfNode = 150 // calls per node before a new node is used; a longer history takes longer to check
	perHead     = 3   // number of clients at the socket of each head
	fromOutside = 3   // number of clients with TLS connections to every head
)

// load runs clients to read and write the same few nodes.
type load struct {
	*testing.T
	history *history
	calls   [nodesAtOnce]atomic.Int64
	values  atomic.Int64
}

// nodeInUse returns a random node from the nodes in use.
func (l *load) nodeInUse() string {
	i := rand.N(nodesAtOnce)
	return nodeName(i, l.calls[i].Add(1)/callsOfNode)
}

func nodeName(place int, turn int64) string { return fmt.Sprintf("n%dt%d", place, turn) }

// allNames returns the names of every node since the start.
func (l *load) allNames() (names []string) {
	for i := range l.calls {
		for turn := range l.calls[i].Load()/callsOfNode + 1 {
			names = append(names, nodeName(i, turn))
		}
	}
	return names
}

// call returns a random request.
func (l *load) call() call {
	c := call{verb: read, node: l.nodeInUse()}
	switch n := rand.N(100); {
	case n < 15:
		c.verb = add
	case n < 22:
		c.verb = remove
	case n < 50:
		c.verb, c.value = comment, fmt.Sprintf("v%d", l.values.Add(1))
	}
	return c
}

// client sends requests until the context ends, and waits for the last answer.
func (l *load) client(ctx context.Context, id int, endpoints []*endpoint) {
	for ctx.Err() == nil {
		d, c := endpoints[rand.N(len(endpoints))], l.call()
		if rand.N(200) == 0 {
			l.list(ctx, id, d)
			continue
		}
		c.head = d.head
		o := l.record(ctx, id, d, c)
		wait := time.Duration(rand.N(20)) * time.Millisecond
		if o.status == unreachable {
			wait = 50 * time.Millisecond // a connection to a dead head fails immediately
		}
		_ = sleep.For(ctx, wait)
	}
}

// record sends a call and adds the call to the history.
func (l *load) record(ctx context.Context, id int, d *endpoint, c call) outcome {
	began := l.history.now()
	o, unexpected := d.do(context.WithoutCancel(ctx), c)
	l.history.record(id, began, c, o)
	if unexpected != nil {
		l.Error(unexpected)
	}
	return o
}

// list reads the list of nodes, and records a read for each node in use.
func (l *load) list(ctx context.Context, id int, d *endpoint) {
	var names []string
	for i := range l.calls {
		names = append(names, nodeName(i, l.calls[i].Load()/callsOfNode))
	}
	began := l.history.now()
	var nodes []node
	old, err := d.ask(context.WithoutCancel(ctx), http.MethodGet, "/v1/nodes", nil, &nodes)
	if err != nil {
		return
	}
	o := outcome{status: done}
	if old != "" {
		o.status = stale
	}
	seen := map[string]state{}
	for _, n := range nodes {
		seen[n.Name] = n.state()
	}
	for _, name := range names {
		o.seen = seen[name]
		l.history.record(id, began, call{verb: read, node: name, head: d.head}, o)
	}
}

// begin starts the clients for every head. The clients stop when the context ends.
func (l *load) begin(ctx context.Context, s *site.Site, wg *sync.WaitGroup) {
	from, trust := workstation(l.T, s), credential(l.T, s.Lab.Dir())
	var remotes []*endpoint
	for _, h := range s.Heads {
		remotes = append(remotes, remote(from, h, trust))
	}
	id := 0
	begin := func(endpoints []*endpoint) {
		id++
		me := id
		wg.Go(func() { l.client(ctx, me, endpoints) })
	}
	for _, h := range s.Heads {
		for range perHead {
			begin([]*endpoint{socket(h)})
		}
	}
	for range fromOutside {
		begin(remotes)
	}
}

// readAll reads every node on each head. Every head is healthy at the end of the test and must
// answer.
func (l *load) readAll(s *site.Site) {
	for _, d := range sockets(s) {
		for _, name := range l.allNames() {
			c := call{verb: read, node: name, head: d.head}
			if o := l.record(l.Context(), lastClient, d, c); o.status != done {
				l.Errorf("%s returns no fresh answer about %s after the repair: %s", d.head, name, o.status)
			}
		}
	}
}

// TestLinearizable verifies that the history of the clients is linearizable during random faults of
// heads and links. Answers with the Luna-Stale header are excluded. The run continues until the
// history has enough calls and faults for a result, because a long fault can fill a short run.
func TestLinearizable(t *testing.T) {
	s := newMesh(t, "linear")
	h := newHistory()
	l := &load{T: t, history: h}
	long := soak.Duration(20*time.Second, 4*time.Minute)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	clients.Go(func() {
		defer stop()
		_ = sleep.For(ctx, long)
		if err := site.Until(ctx, 2*time.Minute, "the history is sufficient", h.sufficient); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	})
	l.begin(ctx, s, &clients)
	tr := &faultInjector{T: t, site: s, endpoints: sockets(s), history: h}
	tr.run(ctx)
	clients.Wait()
	must(t, settle(t.Context(), s))
	l.readAll(s)
	t.Logf("%d calls on %d nodes: %s", h.total(), len(l.allNames()), h.summary())
	h.mustBeLinearizable(t)
}
