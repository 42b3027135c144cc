package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/site"
)

// Pauses after operations, for the background work of the heads.
const (
	shortPause  = 600 * time.Millisecond  // DNS follows a change within half a second
	reportPause = 1600 * time.Millisecond // a head collects reports for a second
	longPause   = 6 * time.Second         // the pinger and the snapshot follow a change within five seconds
)

// single lists the operations on one object. NN stands for a number that is different in each round.
var single = []struct{ name, command string }{
	{"change localboot", "node set r10000NN localboot=yes"},
	{"change a comment", "node set r10000NN comment=x"},
	{"add a tag", "node set r10000NN tags+=gpu"},
	{"change a MAC address", "node set r10000NN mac=52:54:00:00:00:NN"},
	{"change an address", "node set r10000NN BOOTIF=10.66.0.NN"},
	{"undo", "undo"},
	{"`why NODE`", "why r10000NN"},
	{"rename a node", "node rename r10000NN otherNN"},
	{"delete a node", "node delete otherNN"},
	{"add a node with an automatic name", "node add -g compute"},
	{"change the large group", "group set compute comment=NN BOOTIF.mtu=15NN"},
	{"undo for the group", "undo"},
	{"change a network", "network set cluster comment=NN"},
	{"add a group", "group add gNN -o compute -N cluster"},
	{"add a switch", "switch add sNN -N heads -i 10.30.1.NN"},
	{"rename a switch", "switch rename sNN tNN"},
	{"delete a switch", "switch delete tNN"},
	{"add an otherdev", "otherdev add dNN -N heads -i 10.30.2.NN"},
	{"undo for the otherdev", "undo"},
	{"status report", "report NN"},
	{"no operation", ""},
}

// operate measures all operations.
func (c *cluster) operate(ctx context.Context, rounds int) error {
	if err := c.setUp(ctx); err != nil {
		return err
	}
	if err := c.whole(ctx, "add all nodes", fmt.Sprintf("node add r1[000001-%06d] -g compute", c.nodes-1), 0, longPause, 1); err != nil {
		return err
	}
	if err := c.singles(ctx, rounds); err != nil {
		return err
	}
	for _, o := range []struct {
		name, command string
		goal          float64
		pause         time.Duration
		runs          int // only an operation that changes nothing can be repeated
	}{
		{"list as JSON", "node list -o json", linear, shortPause, 3},
		{"export as YAML", "export -f all.yaml", linear, shortPause, 3},
		{"export as JSON", "export -o json -f all.json", linear, shortPause, 3},
		{"apply unchanged YAML", "apply -f all.yaml", linear, shortPause, 3},
		{"apply unchanged JSON", "apply -f all.json", linear, shortPause, 3},
		{"backup", "cluster backup all.backup", 0, shortPause, 1},
		{"change all nodes", "node set %compute comment=all", 0, longPause, 1},
		{"apply with all nodes changed", "apply -f all.yaml", linear, longPause, 1},
		{"delete all nodes", "node delete %compute", 0, longPause, 1},
		{"apply with all nodes new", "apply -f all.yaml", linear, longPause, 1},
		{"restart one head", "restart", 0, longPause, 1},
	} {
		if err := c.whole(ctx, o.name, o.command, o.goal, o.pause, o.runs); err != nil {
			return err
		}
	}
	return nil
}

// whole records the median of an operation on all nodes.
func (c *cluster) whole(ctx context.Context, name, command string, goal float64, pause time.Duration, runs int) error {
	var all []result
	for range runs {
		r, err := c.measure(pause, func() error { return c.doEverywhere(ctx, command) })
		if err != nil {
			return err
		}
		all = append(all, r)
	}
	median := medianOf(all)
	for _, r := range all {
		median.headMB, median.cliMB = max(median.headMB, r.headMB), max(median.cliMB, r.cliMB)
	}
	c.record(name, goal, median)
	return nil
}

// doEverywhere runs an operation, and waits until every head has the result.
func (c *cluster) doEverywhere(ctx context.Context, command string) error {
	if err := c.do(ctx, command); err != nil {
		return err
	}
	return site.Until(ctx, 10*time.Minute, "every head is up to date", func() error {
		for _, h := range c.Heads { // a head answers a change after all earlier changes
			if _, err := h.Luna(ctx, "osimage", "set", "compute", "kernver=6.1"); err != nil {
				return err
			}
		}
		return nil
	})
}

// singles records the median of each operation on one object. The mean of all these operations also contains rare work, such as
// garbage collections.
func (c *cluster) singles(ctx context.Context, rounds int) error {
	all, mean := make([][]result, len(single)), result{}
	count := time.Duration(rounds * len(single))
	for round := range rounds {
		for i, o := range single {
			pause := shortPause
			if strings.HasPrefix(o.command, "report") {
				pause = reportPause
			}
			r, err := c.measure(pause, func() error { return c.do(ctx, strings.ReplaceAll(o.command, "NN", fmt.Sprint(10+round))) })
			if err != nil {
				return err
			}
			all[i] = append(all[i], r)
			mean = result{heads: mean.heads + r.heads/count, cli: mean.cli + r.cli/count, headMB: max(mean.headMB, r.headMB), cliMB: max(mean.cliMB, r.cliMB)}
		}
	}
	for i, o := range single {
		slices.SortFunc(all[i], func(a, b result) int { return cmp.Compare(a.heads, b.heads) })
		c.record(o.name, constant, all[i][rounds/2])
	}
	c.record("mean of all runs on one object", constant, mean)
	return nil
}

func (c *cluster) record(name string, goal float64, r result) {
	r.name, r.goal = name, goal
	c.results = append(c.results, r)
	fmt.Fprintf(os.Stderr, "%d nodes, %s: heads %d ms and %d MB, CLI %d ms and %d MB\n", c.nodes, name, r.heads.Milliseconds(), r.headMB, r.cli.Milliseconds(), r.cliMB)
}

// do runs a command of luna, sends a report or restarts a head.
func (c *cluster) do(ctx context.Context, command string) error {
	switch verb, number, _ := strings.Cut(command, " "); verb {
	case "":
		return nil
	case "report":
		return c.reporter.report(ctx, plan.Report{Stage: "job." + number})
	case "why":
		return c.run(ctx, commandLine{command, 1}) // the node has never booted
	case "restart":
		c.Heads[2].Agent.Kill9()
		return c.Heads[2].Launch()
	}
	return c.luna(ctx, command)
}
