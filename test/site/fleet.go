package site

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/test/lab"
)

// BootOnce boots a simulated node, installs the image and deletes the installed files. bin is the directory of
// luna-install.
func BootOnce(ctx context.Context, l *lab.Lab, bin string, n *lab.Node) error {
	booted, err := n.Boot(ctx)
	if err != nil {
		return err
	}
	root := filepath.Join(l.Dir(), n.Name()+"-root")
	defer os.RemoveAll(root)
	if err := os.Mkdir(root, 0o755); err != nil {
		return err
	}
	p, err := n.Install(booted, filepath.Join(bin, "luna-install"), root, "--once")
	if err != nil {
		return err
	}
	// The installer runs with a low priority, because a real node would not use the CPU of the heads.
	if err := unix.Setpriority(unix.PRIO_PGRP, p.Pid(), 15); err != nil && !errors.Is(err, unix.ESRCH) {
		return err
	}
	if err := p.Wait(ctx); err != nil {
		return fmt.Errorf("%s: %w", n.Name(), err)
	}
	return nil
}

// Fleet is a set of simulated nodes that boot again and again while heads stop and start.
type Fleet struct {
	nodes  *errgroup.Group
	over   chan struct{}
	boots  atomic.Int64
	failed atomic.Int64
}

// NewFleet creates the nodes and boots each node in a loop. The returned context ends when a node fails permanently.
func NewFleet(ctx context.Context, l *lab.Lab, bin string, nodes []lab.NodeConfig) (*Fleet, context.Context) {
	f := &Fleet{over: make(chan struct{})}
	f.nodes, ctx = errgroup.WithContext(ctx)
	for _, config := range nodes {
		f.nodes.Go(func() error { return f.loop(ctx, l, bin, config) })
	}
	return f, ctx
}

func (f *Fleet) loop(ctx context.Context, l *lab.Lab, bin string, config lab.NodeConfig) error {
	n, err := l.Node(ctx, config)
	if err != nil {
		return err
	}
	defer func() { f.failed.Add(int64(strings.Count(n.Console(), "boot failed: "))) }()
	for {
		if err := BootOnce(ctx, l, bin, n); err != nil {
			return err
		}
		f.boots.Add(1)
		select {
		case <-f.over:
			return nil
		default:
		}
	}
}

// Boots returns the number of completed boots.
func (f *Fleet) Boots() int64 { return f.boots.Load() }

// Stop waits until each node has completed the current boot, and returns the number of failed attempts.
func (f *Fleet) Stop() (failed int64, err error) {
	close(f.over)
	err = f.nodes.Wait()
	return f.failed.Load(), err
}
