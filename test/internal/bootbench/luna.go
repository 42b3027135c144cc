package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// build builds the tree, and waits until all heads have the image.
func (c *cluster) build(ctx context.Context) error {
	h := c.Heads[0]
	path := filepath.Join(c.Lab.Dir(), "tree")
	if err := c.tree.write(path); err != nil {
		return err
	}
	if _, err := h.Luna(ctx, "osimage", "add", "-n", "compute", "-p", path); err != nil {
		return err
	}
	if _, err := h.Luna(ctx, "osimage", "pack", "compute", "--copy_boot"); err != nil {
		return err
	}
	return site.Until(ctx, 5*time.Minute, "all heads have the image", func() error {
		var image struct{ Versions []api.Version }
		if err := h.JSON(ctx, &image, "osimage", "show", "compute"); err != nil {
			return err
		}
		if len(image.Versions) != 1 || len(image.Versions[0].Heads) != len(c.Heads) {
			return fmt.Errorf("the versions are %+v", image.Versions)
		}
		c.version = image.Versions[0]
		return nil
	})
}

// imageOn returns the path of the built tree on a head.
func (c *cluster) imageOn(h *site.Head) string {
	return filepath.Join(h.Dir(), "artifacts", c.version.SHA256)
}

func (c *cluster) sizes() (sizes, error) {
	image, err := os.Stat(c.imageOn(c.Heads[0]))
	if err != nil {
		return sizes{}, err
	}
	return sizes{int64(len(c.tree[kernelPath])), int64(len(c.tree[initrdPath])), image.Size(), c.version.UnpackedSize}, nil
}

// addNodes adds the network and the nodes to the inventory. A tag names the rack of a node.
func (c *cluster) addNodes(ctx context.Context) error {
	h, err := c.ServeDHCP(ctx)
	if err != nil {
		return err
	}
	if _, err := h.Luna(ctx, "group", "add", "-n", "compute", "-o", "compute", "-N", "cluster"); err != nil {
		return err
	}
	table := "name,mac,tags\n"
	for _, m := range c.machines {
		table += fmt.Sprintf("%s,%s,%s\n", m.Name(), m.MAC(), m.rack)
	}
	if _, err := h.LunaIn(ctx, table, "import", "-", "-g", "compute"); err != nil {
		return err
	}
	_, err = c.machines[0].DHCP(ctx, false) // waits until the holder answers
	return err
}

func (c *cluster) installWithLuna(ctx context.Context, m machine, booted lab.Booted, root string) error {
	p, err := m.Install(booted, filepath.Join(c.Bin, "luna-install"), root, "--once")
	if err != nil {
		return err
	}
	if err := p.Wait(ctx); err != nil {
		p.Kill9()
		return fmt.Errorf("%s: %w", m.Name(), err)
	}
	return nil
}
