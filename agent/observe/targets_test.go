package observe

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestTargetsFollowChanges verifies that exactly the running nodes get pings after random changes, also if nodes
// exchange their addresses.
func TestTargetsFollowChanges(t *testing.T) {
	random, n := rand.New(rand.NewPCG(1, 2)), newNetwork(inventory.Status{})
	for step := range 300 {
		tx := n.inv.Begin()
		for range 4 {
			id, a := inventory.ID(10+random.IntN(6)), inventory.After(addr("10.30.1.0"), random.IntN(6))
			for other := range tx.Nodes() {
				if other.Interfaces[1].V4 == a {
					tx.Delete(other)
				}
			}
			tx.Put(&inventory.Node{ID: id, Name: fmt.Sprint("n", id, "-", step), Group: 2, Interfaces: map[inventory.ID]inventory.Addresses{1: {V4: a}}})
			tx.Put(&inventory.Status{Node: inventory.ID(10 + random.IntN(6)), Stage: []string{plan.StageUnpack, plan.StageSuccess}[random.IntN(2)]})
		}
		n.inv = tx.Commit(1)
		responsible := random.IntN(10) > 0
		n.responsible = func(*inventory.Network) bool { return responsible }
		got, want := map[netip.Addr]string{}, map[netip.Addr]string{}
		for node := range n.inv.Nodes() {
			if s, ok := n.inv.Status(node.ID); responsible && (!ok || s.MayRun()) {
				want[node.Interfaces[1].V4] = node.Name
			}
		}
		n.send = func(a netip.Addr) error {
			got[a] = n.targets[a].node
			return nil
		}
		if n.run(pingInterval + time.Second); !maps.Equal(got, want) {
			t.Fatalf("step %d: pinged %v, want %v", step, got, want)
		}
	}
}

// TestIntervalInLargeCluster verifies that only the nodes that never answered get fewer pings.
func TestIntervalInLargeCluster(t *testing.T) {
	tx := inventory.Empty().Begin()
	for i := range 2 * maxSilent {
		tx.Put(&inventory.Node{ID: inventory.ID(i + 1)})
	}
	p, now := &pinger{inv: &tx.Inventory}, time.Now()
	for of, want := range map[*target]time.Duration{
		{silent: true}: 2 * pingInterval, {silent: true, installed: now}: installedInterval, {up: true}: pingInterval, {}: pingInterval,
	} {
		if got := p.interval(of, now); got != want {
			t.Errorf("%+v: got %s, want %s", of, got, want)
		}
	}
}
