// Command scalebench compares the CPU time and the memory of heads in a small and in a large cluster. The heads are
// real programs in network namespaces, so the command needs root. docs/reference/inventory-cost.md describes the method.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

// The goals for a cluster with ten times as many nodes.
const (
	constant = 2  // highest ratio for an operation on one object
	linear   = 12 // highest ratio for an operation on all nodes
)

// maxMemory returns the limit for a head in MB: 1 GB up to 20,000 nodes, and for each further 20,000.
func maxMemory(nodes int) int { return max(1000, nodes/20) }

// result is the cost of an operation.
type result struct {
	name          string
	goal          float64       // highest ratio; 0 without a goal
	heads, cli    time.Duration // CPU time
	headMB, cliMB int           // peak of the resident memory
}

func (r result) total() time.Duration { return r.heads + r.cli }

func (r result) times() string {
	return fmt.Sprintf("%d + %d ms", r.heads.Milliseconds(), r.cli.Milliseconds())
}

// part is a series of measurements with its own clusters.
type part struct {
	heads   int
	nodes   int // of the large cluster
	measure func(*cluster) error
	// limitsHeads means that the goals also apply to the heads without the CLI.
	limitsHeads bool
}

// options are the flags of the command.
type options struct {
	luna, part, only string
	nodes, rounds    int
}

func main() {
	var o options
	flag.StringVar(&o.luna, "luna", "bin/luna", "path of the program luna")
	flag.StringVar(&o.part, "part", "", "inventory, selections or booted; all by default")
	flag.StringVar(&o.only, "only", "", "regular expression for the commands of the part selections, or for the series daily and start of the part booted")
	flag.IntVar(&o.nodes, "nodes", 0, "nodes of the large cluster, by default 100000 for inventory and 10000 for the other parts; the small cluster has a tenth")
	flag.IntVar(&o.rounds, "rounds", 7, "repetitions of each operation on one object in the part inventory")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "scalebench:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	hasValidSize := o.nodes == 0 || o.nodes >= 1000 && o.nodes <= 100_000
	if !hasValidSize || o.rounds < 1 || o.rounds > 50 {
		return errors.New("1000 to 100000 nodes and 1 to 50 rounds are possible")
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	bin, err := filepath.Abs(filepath.Dir(o.luna))
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	objects := part{heads: 3, nodes: cmp.Or(o.nodes, 100_000), limitsHeads: true}
	objects.measure = func(c *cluster) error { return c.operate(ctx, o.rounds) }
	selections := part{heads: 1, nodes: cmp.Or(o.nodes, 10_000)}
	selections.measure = func(c *cluster) error { return c.measureSelections(ctx, only) }
	switch o.part {
	case "":
		return errors.Join(objects.compare(ctx, bin), selections.compare(ctx, bin), compareWork(ctx, bin, selections.nodes, only))
	case "inventory":
		return objects.compare(ctx, bin)
	case "selections":
		return selections.compare(ctx, bin)
	case "booted":
		return compareWork(ctx, bin, selections.nodes, only)
	}
	return fmt.Errorf("there is no part %q: use inventory, selections or booted", o.part)
}

// compare measures a small and a large cluster, prints a table, and returns the missed goals.
func (p part) compare(ctx context.Context, bin string) error {
	small, large, err := measureInTurns(ctx, bin, p)
	if err != nil {
		return err
	}
	fmt.Printf("| operation | heads + CLI, %d nodes | heads + CLI, %d nodes | ratio of heads | ratio with CLI | head, MB | CLI, MB |\n|---|--:|--:|--:|--:|--:|--:|\n", p.nodes/10, p.nodes)
	for i, l := range large {
		s := small[i]
		ofHeads := float64(l.heads) / float64(s.heads)
		withCLI := float64(l.total()) / float64(s.total())
		fmt.Printf("| %s | %s | %s | %.1f | %.1f | %d | %d |\n", l.name, s.times(), l.times(), ofHeads, withCLI, l.headMB, l.cliMB)
		isAbove := withCLI > l.goal || p.limitsHeads && ofHeads > l.goal
		if l.goal > 0 && isAbove {
			err = errors.Join(err, fmt.Errorf("%s: the ratio is above %g", l.name, l.goal))
		}
		for nodes, r := range map[int]result{p.nodes / 10: s, p.nodes: l} {
			if r.headMB >= maxMemory(nodes) {
				err = errors.Join(err, fmt.Errorf("%s: a head needs %d MB for %d nodes", r.name, r.headMB, nodes))
			}
		}
	}
	return err
}
