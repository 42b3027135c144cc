package conformance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const clients = 8

// TestConcurrentAutoNames verifies that concurrent clients on all heads never get the same node name or address. The
// clients add nodes without names while heads are killed and restarted. Each acknowledged node must exist on each head.
func TestConcurrentAutoNames(t *testing.T) {
	l := labtest.New(t, "autoname")
	s, err := site.New(t.Context(), l, programs, 3)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Mesh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	d := shellAt(t, l, s.Heads[0]).forTest(t)
	d.ok("luna network add -n cluster -N 10.30.0.0 -P 16", "luna network add -n ipmi -N 10.31.0.0 -P 16", "luna osimage add -n compute -p $IMG",
		"luna group add -n compute -o compute -N cluster -bn ipmi")
	pc, err := l.Host(t.Context(), "pc", netip.PrefixFrom(netip.MustParseAddr("10.30.254.1"), 16))
	if err != nil {
		t.Fatal(err)
	}
	length := soak.Duration(20*time.Second, 10*time.Minute)
	ctx, stop := context.WithTimeout(t.Context(), length)
	defer stop()
	var wg sync.WaitGroup
	acknowledged := make([][]string, clients)
	failures := make([]map[string]int, clients)
	for i := range clients {
		wg.Go(func() { acknowledged[i], failures[i] = addUntil(ctx, t, s, pc, l.Dir()) })
	}
	kills := killHeads(ctx, t, s)
	wg.Wait()
	if err := s.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	all := slices.Concat(acknowledged...)
	t.Logf("%d nodes acknowledged by %d clients in %s, %d heads killed, errors: %v", len(all), clients, length, kills, failures)
	if len(all) < 10*clients || kills < 2 {
		t.Errorf("not enough for a result: %d nodes, %d heads killed", len(all), kills)
	}
	for _, h := range s.Heads {
		checkUnique(t, h, all)
	}
}

// addUntil adds nodes on random heads until ctx ends. addUntil returns the names of the new nodes and the number of
// failures for each error text. Commands fail while a head is killed.
func addUntil(ctx context.Context, t *testing.T, s *site.Site, pc *lab.Host, home string) (names []string, failures map[string]int) {
	failures = map[string]int{}
	for ctx.Err() == nil {
		h := s.Heads[rand.N(len(s.Heads))]
		// The last command can end after ctx, because an interrupted command may have added a node.
		out, err := h.LunaFrom(context.WithoutCancel(ctx), pc, home, "--timeout", "10s", "node", "add", "-g", "compute")
		if err != nil {
			words := err.Error()
			failures[words[max(0, len(words)-60):]]++
			continue
		}
		name := nodeName.FindString(out)
		if name == "" {
			t.Errorf("luna node add printed no name of a node: %q", out)
			return names, failures
		}
		names = append(names, name)
	}
	return names, failures
}

// killHeads kills and restarts random heads until ctx ends. killHeads waits after each restart until all heads are
// ready.
func killHeads(ctx context.Context, t *testing.T, s *site.Site) (kills int) {
	t.Helper()
	for pause := 3 * time.Second; ; kills++ {
		select {
		case <-ctx.Done():
			return kills
		case <-time.After(pause):
		}
		h := s.Heads[rand.N(len(s.Heads))]
		h.Agent.Kill9()
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(rand.IntN(2000)) * time.Millisecond):
		}
		if err := h.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := s.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// checkUnique verifies that the head has the acknowledged nodes, with unique names and addresses.
func checkUnique(t *testing.T, h *site.Head, acknowledged []string) {
	t.Helper()
	var nodes []node
	if err := h.JSON(t.Context(), &nodes, "node", "list"); err != nil {
		t.Fatal(err)
	}
	names, addresses := map[string]bool{}, map[string]string{}
	for _, n := range nodes {
		if names[n.Name] {
			t.Errorf("%s has two nodes %s", h.Name, n.Name)
		}
		names[n.Name] = true
		for iface, of := range n.Interfaces {
			if of["4"] == "" {
				t.Errorf("on %s, %s of %s has no address", h.Name, iface, n.Name)
			}
			if other, taken := addresses[of["4"]]; taken {
				t.Errorf("on %s, %s and %s have the same address %s", h.Name, n.Name, other, of["4"])
			}
			addresses[of["4"]] = n.Name
		}
	}
	told := map[string]bool{}
	for _, name := range acknowledged {
		if told[name] {
			t.Errorf("%s was given to two clients", name)
		}
		if told[name] = true; !names[name] {
			t.Errorf("%s was acknowledged, but is not on %s", name, h.Name)
		}
	}
	t.Logf("%s has %d nodes and %d addresses", h.Name, len(nodes), len(addresses))
}

// TestMinority verifies that a head without quorum refuses changes and answers reads (check 78).
func TestMinority(t *testing.T) {
	l := labtest.New(t, "minority")
	s, err := site.New(t.Context(), l, programs, 3)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Mesh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, h := range s.Heads { // every head accepts changes
		d := shellAt(t, l, h).forTest(t)
		d.ok(fmt.Sprintf("luna network add -n n%d -N 10.%d.0.0 -P 16", i, 40+i), "luna cluster sync")
	}
	for _, h := range s.Heads {
		d := shellAt(t, l, h).forTest(t)
		if err := site.Until(t.Context(), 5*time.Second, "all networks are on "+h.Name, func() error {
			if out := d.ok("luna network list"); strings.Count(out, "/16") != 3 {
				return fmt.Errorf("the networks are\n%s", out)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	}
	last := shellAt(t, l, s.Heads[2]).forTest(t)
	s.Heads[0].Agent.Kill9()
	s.Heads[1].Agent.Kill9()
	r := last.run("", "luna --timeout 15s network add -n late -N 10.60.0.0 -P 16")
	if r.code != 1 || !strings.Contains(r.errs, "h1") || !strings.Contains(r.errs, "h2") {
		t.Errorf("a write without a quorum: exit code %d, want 1 and the names of the missing heads: %s", r.code, r.errs)
	}
	last.has("luna network list", "n0", "n1", "n2")
	last.lacks("luna network list", "late")
}
