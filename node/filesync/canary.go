package filesync

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file chooses the nodes that try the drafts of files. Package rollout/drafts decides which node may try a draft.

// tryDrafts gives each draft to one node, and returns the results of these nodes.
func (s Syncer) tryDrafts(ctx context.Context, nodes []NodeSetup) map[string]SyncResult {
	results := map[string]SyncResult{}
	hasPassed, hasFailed := map[inventory.ID]bool{}, map[inventory.ID]bool{}
	isCandidate := func(n NodeSetup) bool { // its other drafts may depend on a failed one
		waiting := lists.Filter(n.Drafts, func(id inventory.ID) bool { return !hasPassed[id] })
		return ctx.Err() == nil && waiting != nil && !slices.ContainsFunc(waiting, func(id inventory.ID) bool { return hasFailed[id] })
	}
	try := func(nodes []NodeSetup, areFit bool) {
		for _, n := range nodes {
			if !isCandidate(n) {
				continue
			}
			results[n.Name] = (&trial{Syncer: s, wasFit: areFit}).run(ctx, n.Name)
			for _, id := range n.Drafts {
				hasPassed[id] = hasPassed[id] || results[n.Name].Promoted != nil
				hasFailed[id] = !hasPassed[id]
			}
		}
	}
	nodes = lists.Filter(nodes, isCandidate)
	slices.SortStableFunc(nodes, func(a, b NodeSetup) int { // a login node would not show what happens on compute nodes
		return cmp.Or(cmp.Compare(len(b.Drafts), len(a.Drafts)), cmp.Compare(b.GroupSize, a.GroupSize))
	})
	var reserve []NodeSetup
	for size := 1; nodes != nil; size = min(8*size, s.Request.Parallel) { // the first node usually does, but all may be off
		size = min(size, len(nodes))
		fit, unfit := s.probe(ctx, nodes[:size])
		try(fit, true)
		nodes, reserve = lists.Filter(nodes[size:], isCandidate), append(reserve, unfit...)
	}
	try(reserve, false) // a draft may be their correction
	return results
}

// probe returns the nodes that admit a login, by the result of their check. The last step of the sync reports the others.
func (s Syncer) probe(ctx context.Context, nodes []NodeSetup) (fit, unfit []NodeSetup) {
	failures, errs := make([]string, len(nodes)), make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() {
			errs[i] = s.on(ctx, n, plan.Setup{}, func(sh *shell) (err error) {
				failures[i], err = sh.examine(n.Check, false)
				return err
			})
		})
	}
	all.Wait()
	for i, n := range nodes {
		if errs[i] == nil && failures[i] == "" {
			fit = append(fit, n)
		} else if errs[i] == nil {
			unfit = append(unfit, n)
		}
	}
	return fit, unfit
}
