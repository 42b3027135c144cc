// Command scalebench compares the CPU time and the memory of three heads in a small and in a large cluster. The heads are
// real programs in network namespaces, so the command needs root. docs/reference/inventory-cost.md describes the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

// The goals for a cluster with ten times as many nodes.
const (
	constant  = 2    // highest ratio for an operation on one object
	linear    = 12   // highest ratio for an operation on all nodes
	maxMemory = 1000 // of a head, in MB
)

// result is the cost of an operation.
type result struct {
	name          string
	goal          float64       // highest ratio; 0 without a goal
	heads, cli    time.Duration // CPU time
	headMB, cliMB int           // peak of the resident memory
}

func main() {
	luna := flag.String("luna", "bin/luna", "path of the program luna")
	nodes := flag.Int("nodes", 100_000, "nodes of the large cluster; the small cluster has a tenth")
	rounds := flag.Int("rounds", 7, "repetitions of each operation on one object")
	flag.Parse()
	if err := run(*luna, *nodes, *rounds); err != nil {
		fmt.Fprintln(os.Stderr, "scalebench:", err)
		os.Exit(1)
	}
}

func run(luna string, nodes, rounds int) error {
	if nodes < 1000 || nodes > 100_000 || rounds < 1 || rounds > 50 {
		return errors.New("1000 to 100000 nodes and 1 to 50 rounds are possible")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	bin, err := filepath.Abs(filepath.Dir(luna))
	if err != nil {
		return err
	}
	small, err := measureCluster(ctx, bin, nodes/10, rounds)
	if err != nil {
		return err
	}
	large, err := measureCluster(ctx, bin, nodes, rounds)
	if err != nil {
		return err
	}
	fmt.Printf("| operation | heads, %d nodes | heads, %d nodes | ratio | ratio with CLI | head, MB | CLI, MB |\n|---|--:|--:|--:|--:|--:|--:|\n", nodes/10, nodes)
	for i, l := range large {
		s := small[i]
		ratio, withCLI := float64(l.heads)/float64(s.heads), float64(l.heads+l.cli)/float64(s.heads+s.cli)
		fmt.Printf("| %s | %d ms | %d ms | %.1f | %.1f | %d | %d |\n", l.name, s.heads.Milliseconds(), l.heads.Milliseconds(), ratio, withCLI, l.headMB, l.cliMB)
		if l.goal > 0 && max(ratio, withCLI) > l.goal {
			err = errors.Join(err, fmt.Errorf("%s: the ratio is above %g", l.name, l.goal))
		}
		if l.headMB >= maxMemory {
			err = errors.Join(err, fmt.Errorf("%s: a head needs %d MB", l.name, l.headMB))
		}
	}
	return err
}
