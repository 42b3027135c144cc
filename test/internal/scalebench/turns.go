package main

import (
	"context"
	"errors"
	"iter"
)

// measureInTurns measures the small and the large cluster of a part. Only one of them works at a time, until it calls passTurn.
func measureInTurns(ctx context.Context, bin string, p part) (small, large []result, err error) {
	resumeSmall, stopSmall := iter.Pull(turnsOf(ctx, bin, p, p.nodes/10, &small))
	defer stopSmall()
	resumeLarge, stopLarge := iter.Pull(turnsOf(ctx, bin, p, p.nodes, &large))
	defer stopLarge()
	for isRunning := true; isRunning && err == nil; {
		if err, _ = resumeSmall(); err == nil {
			err, isRunning = resumeLarge() // both have the same number of turns
		}
	}
	return small, large, err
}

// turnsOf measures a cluster, and yields the outcome of each turn.
func turnsOf(ctx context.Context, bin string, p part, nodes int, results *[]result) iter.Seq[error] {
	return func(yield func(error) bool) {
		c := &cluster{nodes: nodes}
		c.passTurn = func() error {
			if !yield(nil) {
				return errors.New("the other cluster has failed")
			}
			return nil
		}
		err := c.measurePart(ctx, bin, p)
		*results = c.results
		yield(err)
	}
}
