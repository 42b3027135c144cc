package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
)

// installer downloads the image and unpacks it to root.
type installer func(ctx context.Context, m machine, booted lab.Booted, root string) error

// startOf returns the seconds after which the node with the turn starts.
func (o options) startOf(turn int) float64 {
	return o.spread * float64(turn) / float64(max(1, o.nodes-1))
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// measure boots all nodes, and then verifies their files.
func (c *cluster) measure(ctx context.Context, s sizes, install installer) (result, error) {
	oneByOne := duration(c.options.ideal(s) * float64(c.options.nodes))
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute+2*oneByOne)
	defer cancel()
	roots, err := os.MkdirTemp("/dev/shm", "luna-bootbench-") // a tmpfs, as on a diskless node
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(roots)
	before, err := c.uplinkBytes(ctx)
	if err != nil {
		return result{}, err
	}
	r, err := c.bootAll(ctx, install, roots)
	if err != nil {
		return r, err
	}
	after, err := c.uplinkBytes(ctx)
	if err != nil {
		return r, err
	}
	for i := range after {
		r.uplink = max(r.uplink, after[i]-before[i])
	}
	for _, m := range c.machines {
		if err := c.tree.verify(filepath.Join(roots, m.Name())); err != nil {
			return r, err
		}
	}
	return r, nil
}

// bootAll starts the nodes at the times of startOf, and waits for all installers.
func (c *cluster) bootAll(ctx context.Context, install installer, roots string) (result, error) {
	cpuBefore, err := cpuTime()
	if err != nil {
		return result{}, err
	}
	kernels := make([]float64, len(c.machines))
	all, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for i, m := range c.machines {
		all.Go(func() error {
			select {
			case <-time.After(duration(c.options.startOf(m.turn))):
			case <-ctx.Done():
				return ctx.Err()
			}
			booted, err := m.Boot(ctx)
			if err != nil {
				return err
			}
			kernels[i] = time.Since(began).Seconds()
			root := filepath.Join(roots, m.Name())
			if err := os.Mkdir(root, 0o755); err != nil {
				return err
			}
			return install(ctx, m, booted, root)
		})
	}
	if err := all.Wait(); err != nil {
		return result{}, err
	}
	total := time.Since(began).Seconds()
	cpuAfter, err := cpuTime()
	return result{kernels: slices.Max(kernels), total: total, cores: (cpuAfter - cpuBefore) / total}, err
}

// uplinkBytes returns the counters of both directions of all uplinks.
func (c *cluster) uplinkBytes(ctx context.Context) (counters []int64, err error) {
	for _, u := range c.uplinks {
		in, out, err := u.Bytes(ctx)
		if err != nil {
			return nil, err
		}
		counters = append(counters, in, out)
	}
	return counters, nil
}
