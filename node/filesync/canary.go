package filesync

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file chooses the nodes that try the drafts of files. Package rollout/drafts decides which node may try a draft.

// SetupDraft is the draft of a file.
type SetupDraft struct {
	ID     inventory.ID `json:"id"`
	Name   string       `json:"name"`
	Reload string       `json:"reload,omitempty" doc:"command that a sync runs for the draft"`
}

func (d SetupDraft) path() string {
	_, path := inventory.SplitFileName(d.Name)
	return path
}

func (d SetupDraft) isForSSHD() bool { return strings.HasPrefix(d.path(), "/etc/ssh/sshd_config") }

// canaries has the state of the trials of one sync.
type canaries struct {
	Syncer
	setups   Setups
	promoted map[inventory.ID]bool
	given    map[inventory.ID]bool // to a canary, with any result
	fitness  map[string]fitness
}

// fitness is the result of a login before any change. A higher value makes a better canary.
type fitness int

const (
	unreachable fitness = iota
	failsCheck          // a draft may be the correction
	fit
)

// tryDrafts gives each draft to one node, and returns the results of these nodes.
func (s Syncer) tryDrafts(ctx context.Context, setups Setups) map[string]SyncResult {
	c := canaries{s, setups, map[inventory.ID]bool{}, map[inventory.ID]bool{}, map[string]fitness{}}
	results := map[string]SyncResult{}
	for ctx.Err() == nil {
		n, exists := c.choose(ctx)
		if !exists {
			break
		}
		drafts := c.waiting(n)
		results[n.Name] = c.try(ctx, n, drafts)
		for _, d := range drafts {
			c.given[d.ID] = true
			c.promoted[d.ID] = results[n.Name].Promoted != nil
		}
	}
	return results
}

// waiting returns the drafts of a node that are not promoted yet, or nil if one of them has not passed in this sync.
func (c *canaries) waiting(n NodeSetup) (drafts []SetupDraft) {
	for _, i := range n.Drafts {
		switch d := c.setups.Drafts[i]; {
		case !c.given[d.ID]:
			drafts = append(drafts, d)
		case !c.promoted[d.ID]:
			return nil
		}
	}
	return drafts
}

// choose returns the fittest of the nodes with the most drafts. It asks more and more nodes at a time, until one is fit.
func (c *canaries) choose(ctx context.Context) (best NodeSetup, exists bool) {
	counts := map[string]int{}
	nodes := lists.Filter(c.setups.Nodes, func(n NodeSetup) bool {
		counts[n.Name] = len(c.waiting(n))
		return counts[n.Name] > 0
	})
	slices.SortStableFunc(nodes, func(a, b NodeSetup) int { // a login node would not show what happens on compute nodes
		return cmp.Or(cmp.Compare(counts[b.Name], counts[a.Name]), cmp.Compare(b.GroupSize, a.GroupSize))
	})
	for size := 1; len(nodes) > 0 && c.fitness[best.Name] != fit; size *= 8 {
		wave := nodes[:min(size, len(nodes))]
		nodes = nodes[len(wave):]
		c.probe(ctx, wave)
		for _, n := range wave {
			if c.fitness[n.Name] > c.fitness[best.Name] {
				best = n
			}
		}
	}
	return best, best.Name != ""
}

func (c *canaries) probe(ctx context.Context, nodes []NodeSetup) {
	nodes = lists.Filter(nodes, func(n NodeSetup) bool {
		_, isKnown := c.fitness[n.Name]
		return !isKnown
	})
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(c.Request.Parallel)
	for _, n := range nodes {
		all.Go(func() error {
			found := unreachable
			_ = c.on(ctx, n, plan.Setup{}, func(sh *shell) error { // the last step of the sync reports the error
				found = failsCheck
				if failure, err := sh.check(n.Check, 1); failure == "" && err == nil {
					found = fit
				}
				return nil
			})
			mu.Lock()
			defer mu.Unlock()
			c.fitness[n.Name] = found
			return nil
		})
	}
	_ = all.Wait()
}

// try gives a node drafts, and records the result. An interruption does not leave the node with them.
func (c *canaries) try(interrupt context.Context, n NodeSetup, drafts []SetupDraft) SyncResult {
	ctx := context.WithoutCancel(interrupt)
	t := &trial{Syncer: c.Syncer, node: n, drafts: drafts, wasFit: c.fitness[n.Name] == fit}
	err := t.begin(ctx, c.setups)
	if err == nil {
		t.run(ctx, interrupt.Err)
		err = t.end(ctx)
	}
	names := lists.Map(drafts, func(d SetupDraft) string { return d.Name })
	if err == nil {
		t.result.Promoted = names
	} else {
		t.result.Problems = slices.Insert(t.result.Problems, 0, "not promoted: "+plural.List(names)+": "+err.Error())
	}
	return t.result
}
