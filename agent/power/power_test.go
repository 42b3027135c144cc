package power

import (
	"fmt"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

func TestLoginPause(t *testing.T) {
	for refusals, want := range map[int]time.Duration{1: 2 * time.Minute, 2: 8 * time.Minute, 3: 32 * time.Minute, 6: 24 * time.Hour, 1000: 24 * time.Hour} {
		if got := loginPause(refusals); got != want {
			t.Errorf("after %d refusals: %s, want %s", refusals, got, want)
		}
	}
}

// TestInquiries: users wait only for a BMC that has not failed, and repeated commands do not flood the BMCs.
func TestInquiries(t *testing.T) {
	var nodes []*inventory.Node
	for i := range fewNodes + 1 {
		nodes = append(nodes, &inventory.Node{ID: inventory.ID(i), Name: fmt.Sprint("node", i)})
	}
	for _, tt := range []struct {
		name            string
		nodes           int
		age             time.Duration
		answered, again bool
		wait            time.Duration
	}{
		{name: "just answered", nodes: 1, answered: true},
		{name: "answered", nodes: 1, age: askAgain, answered: true, again: true, wait: factsWait},
		{name: "just failed", nodes: 1, age: askAgain},
		{name: "failed", nodes: 1, age: askAgainAfterFailure, again: true},
		{name: "many nodes", nodes: fewNodes + 1, age: askAgainAfterFailure, answered: true},
	} {
		all := inquiries{queue: make(chan *inquiry, 1), last: map[inventory.ID]*inquiry{}}
		all.start(nodes[:tt.nodes])
		first := <-all.queue
		first.start = time.Now().Add(-tt.age)
		for _, n := range first.nodes {
			if tt.answered {
				first.facts[n.Name] = &inventory.BMCFacts{}
			}
		}
		close(first.done)
		if all.start(nodes[:tt.nodes]); (len(all.queue) == 1) != tt.again {
			t.Errorf("%s: %d new inquiries", tt.name, len(all.queue))
		} else if tt.again && (<-all.queue).wait != tt.wait {
			t.Errorf("%s: the wait is not %s", tt.name, tt.wait)
		}
	}
}
