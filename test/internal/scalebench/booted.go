package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/clustervision/luna/test/site"
)

// This file compares kinds of work in a cluster whose nodes have booted.

const (
	manyBoots = 10
	// pairRounds is the number of runs of each command in a pair.
	pairRounds = 7
)

// pair is the cost of some work, and of the work with which it is compared.
type pair struct {
	name, baseName string
	goal           float64 // highest ratio; 0 without a goal
	work, base     result
}

// allPairs has the series of pairs. Each gets a new cluster, because nodes count as looping after many quick boots.
var allPairs = []struct {
	name    string
	measure func(*cluster, context.Context) ([]pair, error)
}{{"daily", (*cluster).dailyWork}, {"start", (*cluster).starts}}

// compareWork prints a table of the pairs, and returns the missed goals.
func compareWork(ctx context.Context, bin string, nodes int, only *regexp.Regexp) error {
	var pairs []pair
	for _, series := range allPairs {
		if !only.MatchString(series.name) {
			continue
		}
		measure := func(c *cluster) error {
			found, err := series.measure(c, ctx)
			pairs = append(pairs, found...)
			return err
		}
		c := &cluster{nodes: nodes}
		if err := c.measurePart(ctx, bin, part{heads: 1, measure: measure}); err != nil {
			return err
		}
	}
	var missed error
	fmt.Println("| work | head + CLI | compared with | head + CLI | ratio | head, MB |\n|---|--:|---|--:|--:|--:|")
	for _, p := range pairs {
		ratio := float64(p.work.total()) / float64(p.base.total())
		peak := max(p.work.headMB, p.base.headMB)
		fmt.Printf("| %s | %s | %s | %s | %.1f | %d |\n", p.name, p.work.times(), p.baseName, p.base.times(), ratio, peak)
		if p.goal > 0 && ratio > p.goal {
			missed = errors.Join(missed, fmt.Errorf("%s: the ratio is above %g", p.name, p.goal))
		}
	}
	return missed
}

func (c *cluster) dailyWork(ctx context.Context) ([]pair, error) {
	f, err := c.addFleet(ctx)
	if err != nil {
		return nil, err
	}
	before, err := c.afterChanges(ctx, withoutLists)
	if err != nil {
		return nil, err
	}
	if err := c.use(ctx, f); err != nil {
		return nil, err
	}
	after, err := c.afterChanges(ctx, withLists)
	if err != nil {
		return nil, err
	}
	page, err := c.openPage(ctx)
	return slices.Concat(before, after, page), err
}

func (c *cluster) starts(ctx context.Context) ([]pair, error) {
	f, err := c.addFleet(ctx)
	if err != nil {
		return nil, err
	}
	p := pair{name: fmt.Sprintf("a start after %d boots of all nodes", manyBoots), baseName: "a start after one", goal: 1.5}
	if p.base, err = c.start(ctx); err != nil {
		return nil, err
	}
	for boots := 2; boots <= manyBoots; boots++ {
		fmt.Fprintf(os.Stderr, "boot %d of %d\n", boots, manyBoots)
		if err := c.install(ctx, f); err != nil {
			return nil, err
		}
		if err := c.awaitState(ctx, len(f.good), "up", "looping"); err != nil {
			return nil, err
		}
	}
	p.work, err = c.start(ctx)
	return []pair{p}, err
}

// start kills the agent, and measures the new one until it has accepted a change. The result is the median of three starts.
func (c *cluster) start(ctx context.Context) (result, error) {
	change := func() error {
		_, err := c.asked.Luna(ctx, "osimage", "set", "compute", "kernver=6.1.0")
		return err
	}
	restart := func() error {
		c.asked.Agent.Kill9()
		if err := c.asked.Start(ctx); err != nil {
			return err
		}
		return site.Until(ctx, 10*time.Minute, "the head accepts a change", change)
	}
	time.Sleep(longPause) // the head may still be writing a snapshot
	var runs []result
	for range selectionRounds {
		r, err := c.measure(0, restart)
		if err != nil {
			return r, err
		}
		runs = append(runs, r)
	}
	return medianOf(runs), nil
}

// afterChange is a pair of commands. In each round, they follow a change that gets the number of the round.
type afterChange struct {
	name, baseName     string
	goal               float64
	change, work, base string
}

const repeated = "a repeated `status`"

// The pairs before and after the cluster has templates that list all nodes.
var (
	withoutLists = []afterChange{
		{"`status` after a change of one node's file", repeated, 2, "node set n000005 vars.serial=a%d", "status", "status"},
	}
	withLists = []afterChange{
		{"`status` after a comment on one node", repeated, 2, "node set n000005 comment=a%d", "status", "status"},
		{"`status` after a change that all nodes' files list", repeated, 0, "node set n000005 vars.serial=b%d", "status", "status"},
		{"TAB that matches all nodes", "`node show` of one node", 2, "node set n000005 comment=b%d", "__complete node show n", "node show n000005"},
	}
)

func (c *cluster) afterChanges(ctx context.Context, all []afterChange) (pairs []pair, err error) {
	for _, a := range all {
		runs := map[string][]result{}
		for round := range pairRounds {
			if err := c.luna(ctx, fmt.Sprintf(a.change, round)); err != nil {
				return nil, err
			}
			for _, step := range []struct{ name, line string }{{a.name, a.work}, {a.baseName, a.base}} {
				r, err := c.measure(0, func() error { return c.luna(ctx, step.line) })
				if err != nil {
					return nil, err
				}
				runs[step.name] = append(runs[step.name], r)
			}
		}
		pairs = append(pairs, pair{a.name, a.baseName, a.goal, medianOf(runs[a.name]), medianOf(runs[a.baseName])})
	}
	return pairs, nil
}

// openPage measures periods of two minutes, because Go collects garbage so often. In the first period, the head also searches its log
// for the causes of the failures, and tries to undo the last changes.
func (c *cluster) openPage(ctx context.Context) ([]pair, error) {
	const period = 2 * time.Minute
	idle, err := c.measure(period, func() error { return nil })
	if err != nil {
		return nil, err
	}
	pairs := []pair{{name: "the first two minutes with the web page open"}, {name: "two further minutes", goal: 3}}
	for i := range pairs {
		pairs[i].baseName = "two idle minutes"
		pairs[i].base = idle
		if pairs[i].work, err = c.measure(0, func() error { return c.watchPage(ctx, period) }); err != nil {
			return nil, err
		}
	}
	return pairs, nil
}
