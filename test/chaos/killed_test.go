package chaos

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

const (
	shortKills = 15 // number of killed heads in make test-timing
	longKills  = 60 // number of killed heads in make soak
	writers    = 8
)

// ledger records the answers to a client about the client's own nodes.
type ledger struct {
	acknowledged map[string]state // by node: the last acknowledged state
	unanswered   map[string]bool  // nodes with an unanswered change
	generated    []string         // names chosen by the cluster
	count        map[status]int
}

// note records the result of a call.
func (l *ledger) note(c call, f status) {
	l.count[f]++
	switch f {
	case unknown:
		l.unanswered[c.node] = true
	case done:
		_, l.acknowledged[c.node] = step(l.acknowledged[c.node], c, outcome{status: done})
	}
}

// writer adds, changes and deletes nodes of its own until the context ends, and waits for the last
// answer. Writers with an even number choose the node names, the rest let the cluster choose the
// names.
func writer(ctx context.Context, t *testing.T, id int, endpoints []*endpoint) *ledger {
	l := &ledger{acknowledged: map[string]state{}, unanswered: map[string]bool{}, count: map[status]int{}}
	tell := func(c call) status {
		d := endpoints[rand.N(len(endpoints))]
		o, unexpected := d.do(context.WithoutCancel(ctx), c)
		if l.note(c, o.status); unexpected != nil {
			t.Error(unexpected)
		}
		if o.status == unreachable {
			_ = sleep.For(ctx, 50*time.Millisecond)
		}
		return o.status
	}
	for n := 0; ctx.Err() == nil; n++ {
		name := fmt.Sprintf("w%dn%d", id, n)
		var f status
		if id%2 == 0 {
			f = tell(call{verb: add, node: name})
		} else {
			name, f = l.addUnnamed(ctx, t, endpoints[rand.N(len(endpoints))])
		}
		if f != done {
			continue
		}
		tell(call{verb: comment, node: name, value: fmt.Sprintf("of %d, number %d", id, n)})
		if id%2 == 0 && n%4 == 0 { // the name of a deleted node may be chosen again
			tell(call{verb: remove, node: name})
		}
	}
	return l
}

// addUnnamed adds a node with a name chosen by the cluster.
func (l *ledger) addUnnamed(ctx context.Context, t *testing.T, d *endpoint) (string, status) {
	var answer struct {
		Names []string `json:"names"`
	}
	_, err := d.ask(context.WithoutCancel(ctx), http.MethodPost, "/v1/nodes", map[string]string{"group": group}, &answer)
	f, unexpected := statusOf(err)
	if l.count[f]++; unexpected != nil {
		t.Errorf("%s: add a node without a name: %v", d.head, unexpected)
	}
	switch {
	case f == unreachable:
		_ = sleep.For(ctx, 50*time.Millisecond)
	case f == done && len(answer.Names) != 1:
		t.Errorf("%s: a node was added, with the names %q", d.head, answer.Names)
		return "", unknown
	case f == done:
		l.generated = append(l.generated, answer.Names[0])
		l.acknowledged[answer.Names[0]] = state{exists: true}
		return answer.Names[0], done
	}
	return "", f
}

// TestAcknowledgedChangesSurviveKills verifies that no acknowledged change is lost after SIGKILL.
// The test kills one, two or three heads at the same time, sometimes again during the start. At the
// end, every head must have the same nodes, with unique names and addresses.
func TestAcknowledgedChangesSurviveKills(t *testing.T) {
	s := newMesh(t, "killed")
	ctx, stop := context.WithCancel(t.Context())
	ledgers := make([]*ledger, writers)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range writers {
		clients.Go(func() { ledgers[i] = writer(ctx, t, i, sockets(s)) })
	}
	want := soak.Rounds(shortKills, longKills)
	k := &killer{T: t, site: s, endpoints: sockets(s)}
	k.kill(want)
	stop()
	clients.Wait()
	must(t, settle(t.Context(), s))

	acknowledged, unanswered, generated := map[string]state{}, map[string]bool{}, []string(nil)
	count := map[status]int{}
	for _, l := range ledgers {
		maps.Copy(acknowledged, l.acknowledged)
		maps.Copy(unanswered, l.unanswered)
		generated = append(generated, l.generated...)
		for f, n := range l.count {
			count[f] += n
		}
	}
	t.Logf("%d heads killed in %d rounds; %d times every head at once, %d times during a start; calls %v; %d nodes expected, %d nodes with an unanswered change",
		k.kills, k.rounds, k.all, k.again, count, len(acknowledged), len(unanswered))
	if count[done] < 100 || k.all == 0 {
		t.Errorf("the run has too few calls or kills for a result")
	}
	if slices.Sort(generated); len(slices.Compact(slices.Clone(generated))) != len(generated) {
		t.Errorf("the cluster gave the same name to two clients: %q", generated)
	}
	lists := make([][]node, len(s.Heads))
	for i, d := range sockets(s) {
		must(t, changes(t.Context(), d)) // after a change, the head has every earlier change
		lists[i] = allNodes(t, d)
		audit(t, d.head, lists[i], acknowledged, unanswered)
		if what := difference(lists[0], lists[i]); what != "" {
			t.Errorf("h1 and %s have different nodes: %s", d.head, what)
		}
	}
	t.Logf("each head has %d nodes", len(lists[0]))
}

// allNodes waits for a fresh answer and returns every node.
func allNodes(t *testing.T, d *endpoint) (nodes []node) {
	t.Helper()
	must(t, site.Until(t.Context(), time.Minute, d.head+" returns a fresh list of nodes", func() error {
		old, err := d.ask(t.Context(), http.MethodGet, "/v1/nodes", nil, &nodes)
		if err == nil && old != "" {
			err = fmt.Errorf("the answer may be stale: %s", old)
		}
		return err
	}))
	return nodes
}

// audit compares the nodes of a head with the acknowledged states, and checks for duplicate names
// and addresses.
func audit(t *testing.T, head string, nodes []node, acknowledged map[string]state, unanswered map[string]bool) {
	t.Helper()
	exists, addresses := map[string]state{}, map[string]string{}
	for _, n := range nodes {
		if _, twice := exists[n.Name]; twice {
			t.Errorf("%s has two nodes %s", head, n.Name)
		}
		exists[n.Name] = n.state()
		if len(n.Interfaces) == 0 {
			t.Errorf("on %s, %s has no address", head, n.Name)
		}
		for _, of := range n.Interfaces {
			for _, address := range of {
				if other, taken := addresses[address]; taken {
					t.Errorf("on %s, nodes %s and %s have the same address %s", head, n.Name, other, address)
				}
				addresses[address] = n.Name
			}
		}
	}
	for name, want := range acknowledged {
		if got := exists[name]; got != want && !unanswered[name] {
			t.Errorf("%s: node %s: acknowledged state is %s, actual state is %s", head, name, want, got)
		}
	}
}

// difference returns the first difference between two lists of nodes, or "".
func difference(a, b []node) string {
	text := func(nodes []node) (lines []string) {
		for _, n := range nodes {
			lines = append(lines, fmt.Sprint(n.Name, n.state(), n.Interfaces))
		}
		slices.Sort(lines)
		return lines
	}
	x, y := text(a), text(b)
	if slices.Equal(x, y) {
		return ""
	}
	i := 0
	for i < min(len(x), len(y)) && x[i] == y[i] {
		i++
	}
	return fmt.Sprintf("%q and %q", strings.Join(x[i:min(i+1, len(x))], ""), strings.Join(y[i:min(i+1, len(y))], ""))
}

// killer kills and restarts heads.
type killer struct {
	*testing.T
	site                      *site.Site
	endpoints                 []*endpoint
	kills, rounds, all, again int
}

// kill kills at least want heads. The second round and every fourth round after the second kill
// three heads at once.
func (k *killer) kill(want int) {
	for ; k.kills < want; k.rounds++ {
		heads := slices.Clone(k.site.Heads)
		rand.Shuffle(len(heads), func(i, j int) { heads[i], heads[j] = heads[j], heads[i] })
		switch {
		case k.rounds%4 == 1:
			k.all++
		case rand.IntN(3) == 0:
			heads = heads[:2]
		default:
			heads = heads[:1]
		}
		for _, h := range heads {
			h.Agent.Kill9()
			k.kills++
		}
		_ = sleep.For(k.Context(), time.Duration(rand.IntN(1500))*time.Millisecond)
		if rand.IntN(4) == 0 { // kill the agent at a random moment of the start
			must(k.T, heads[0].Launch())
			_ = sleep.For(k.Context(), time.Duration(rand.IntN(400))*time.Millisecond)
			heads[0].Agent.Kill9()
			k.kills++
			k.again++
		}
		for _, h := range heads {
			must(k.T, start(k.Context(), h))
		}
		k.wait()
	}
}

// wait waits until changes are accepted again, and then for a random time. In half of the cases,
// wait checks every head, otherwise a single head.
func (k *killer) wait() {
	endpoints := k.endpoints
	if rand.IntN(2) == 0 {
		endpoints = endpoints[rand.N(len(endpoints)):][:1]
	}
	for _, d := range endpoints {
		must(k.T, changes(k.Context(), d))
	}
	_ = sleep.For(k.Context(), time.Duration(rand.IntN(1500))*time.Millisecond)
}

// changes waits until the endpoint accepts a change.
func changes(ctx context.Context, d *endpoint) error {
	return site.Until(ctx, 2*time.Minute, "a change is accepted by "+d.head, func() error {
		_, err := d.ask(ctx, http.MethodPatch, "/v1/groups/"+group, map[string]string{"comment": fmt.Sprint(rand.Int())}, nil)
		return err
	})
}
