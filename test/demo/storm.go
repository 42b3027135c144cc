package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
)

const (
	stormNodes = 12
	stormRate  = 40 // rate of each link in Mbit/s, also of the head
)

// storm boots simulated nodes from a single head over slow links, and prints the time of the last node.
func (d *demo) storm(ctx context.Context) error {
	if err := d.Heads[0].Limit(ctx, stormRate); err != nil {
		return err
	}
	var (
		mu     sync.Mutex
		kernel time.Duration
	)
	power := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	for i := range stormNodes {
		all.Go(func() error {
			name := nodeName(i)
			n, err := d.Lab.Node(ctx, lab.NodeConfig{Name: name, MAC: nodeMAC(i), RateMbit: stormRate})
			if err != nil {
				return err
			}
			booted, err := n.Boot(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			mu.Lock()
			kernel = max(kernel, time.Since(power))
			mu.Unlock()
			root := filepath.Join(d.Lab.Dir(), name+"-root")
			if err := os.Mkdir(root, 0o755); err != nil {
				return err
			}
			p, err := n.Install(booted, filepath.Join(d.Bin, "luna-install"), root, "--once")
			if err != nil {
				return err
			}
			if err := p.Wait(ctx); err != nil {
				return fmt.Errorf("%s: %w: see %s", name, err, p.Log())
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	fmt.Printf("%d nodes, one head, %d Mbit/s: all nodes have kernel and initrd after %.0f s, and the image after %.0f s\n",
		stormNodes, stormRate, kernel.Seconds(), time.Since(power).Seconds())
	return nil
}
