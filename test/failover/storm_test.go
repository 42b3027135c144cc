package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

// Parameters of the boot storm.
const (
	stormNodes    = 900
	stormUnknown  = 100
	stormTime     = 10 * time.Second
	stormQueries  = 20_000          // DNS queries per second to the leader
	maxStormWrite = 2 * time.Second // 99th percentile of the writes, verified in a soak
	firmwareRetry = 4 * time.Second // retry time of a PXE ROM (PXE 2.1 §2.2.4)
)

// TestBootStorm switches on a thousand machines within ten seconds, while the leader answers many DNS queries. Each machine must
// get the correct address, writes must continue, and the leader must stay the same.
func TestBootStorm(t *testing.T) {
	m := newMesh(t, "storm", false)
	var csv strings.Builder
	csv.WriteString("name,mac,ip\n")
	addresses := map[string]netip.Addr{}
	for i := range stormNodes {
		mac, address := macFor(fmt.Sprintf("storm%d", i)), netip.AddrFrom4([4]byte{10, 30, 4 + byte(i/200), byte(1 + i%200)})
		addresses[mac.String()] = address
		fmt.Fprintf(&csv, "storm%04d,%s,%s\n", i, mac, address)
	}
	importNodes(t, m, csv.String())
	var wires []*wire
	for i := range 8 {
		wires = append(wires, m.newWire(t, "", fmt.Sprintf("wire%d", i)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	checkStable := m.watchStability(t)
	stop := m.startWrites(t)
	leader, err := m.leader(t.Context(), m.Heads[0])
	must(t, err)
	stopQueries := m.startQueries(t, leader, "storm0001", stormQueries)

	var mu sync.Mutex
	var took sample
	machines, ctx := errgroup.WithContext(ctx)
	for n, i := range rand.Perm(stormNodes + stormUnknown) {
		on := time.After(stormTime * time.Duration(n) / (stormNodes + stormUnknown))
		c := wires[i%len(wires)].machine(fmt.Sprintf("storm%d", i))
		machines.Go(func() error {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-on:
			}
			began := time.Now()
			a, err := c.exchange(ctx, firmwareRetry)
			if err != nil {
				return err
			}
			if want, known := addresses[a.mac]; known && a.address != want || !known && !pool.Contains(a.address) {
				return fmt.Errorf("wrong address: %s", a)
			}
			mu.Lock()
			defer mu.Unlock()
			took.add(time.Since(began))
			return nil
		})
	}
	must(t, machines.Wait())
	queries, answers := stopQueries()
	writes := stop()
	checkStable(t)
	for _, duplicate := range m.offerLog.duplicates() {
		t.Error(duplicate)
	}
	t.Logf("%.0f DNS queries/s, %.0f answers/s", queries, answers)
	t.Run("99th percentile", func(t *testing.T) {
		soak.Only(t, "the limit needs an idle machine")
		if writes.at(0.99) > maxStormWrite {
			t.Errorf("99 %% of the writes take up to %s, want at most %s", writes.at(0.99), maxStormWrite)
		}
	})
	t.Logf("\n%s", durationTable(map[string]sample{"machine has an address": took, "write is done": writes}))
}

// watchStability records the leader and the DHCP holder. The returned function verifies that both
// stayed the same and that every agent is running. A change is permitted if the test machine was
// suspended in the meantime.
func (m *mesh) watchStability(t *testing.T) (checkStable func(t *testing.T)) {
	t.Helper()
	must(t, m.Settle(t.Context()))
	leader, err := m.leader(t.Context(), m.Heads[0])
	must(t, err)
	holder, err := m.holder(t.Context(), nil)
	must(t, err)
	leaderChanges, err := m.leaderChanges()
	must(t, err)
	suspended := newSuspension()
	return func(t *testing.T) {
		t.Helper()
		suspendedTime := suspended.end()
		for _, h := range m.Heads {
			if !h.Agent.Running() {
				t.Errorf("the agent of %s is not running", h.Name)
			}
		}
		must(t, m.Settle(t.Context()))
		now, err := m.leader(t.Context(), m.Heads[0])
		must(t, err)
		holds, err := m.holder(t.Context(), nil)
		must(t, err)
		again, err := m.leaderChanges()
		must(t, err)
		t.Logf("leader before and after: %s, %s; DHCP holder before and after: %s, %s; %d leader changes; test machine suspended for %.2f s",
			leader.Name, now.Name, holder.Name, holds.Name, again-leaderChanges, suspendedTime.Seconds())
		// Heads cannot send heartbeats while the test machine is suspended.
		if moved := now != leader || holds != holder || again != leaderChanges; moved && suspendedTime < 200*time.Millisecond {
			t.Error("the leader or the DHCP holder has changed")
		}
	}
}

// startWrites adds a node and changes the node until stop is called, like repeatWrites.
func (m *mesh) startWrites(t *testing.T) (stop func() sample) {
	t.Helper()
	luna(t, m.Heads[0], "node", "add", "-g", "compute", "-n", "written")
	return m.repeatWrites(t)
}

// repeatWrites changes a node repeatedly, on each head in turn, until stop is called. stop returns
// the duration of each change.
func (m *mesh) repeatWrites(t *testing.T) (stop func() sample) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var took sample
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			began := time.Now()
			h := m.Heads[i%len(m.Heads)]
			// Wait for the result of the last write.
			if _, err := h.Luna(context.WithoutCancel(ctx), "node", "change", "written", "--tag", fmt.Sprintf("t%d", i%7)); err != nil {
				t.Errorf("write on %s: %v", h.Name, err)
				return
			}
			took.add(time.Since(began))
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	stop = func() sample {
		cancel()
		<-done
		return took
	}
	t.Cleanup(func() { stop() })
	return stop
}

// waitForAnswer waits until the machine gets a new answer.
func waitForAnswer(t *testing.T, c *client) {
	t.Helper()
	c.begin()
	must(t, site.Until(t.Context(), time.Minute, "the machine gets an answer", func() error { return c.checkOtherServer(netip.Addr{}) }))
}
