package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestNodesWaitForReturnedHead starts one of two heads after a power failure. node001 is in its installer, and node002 in iPXE. Both
// wait for the second head, and then finish the same boot.
func TestNodesWaitForReturnedHead(t *testing.T) {
	const reason = "has seen no leader since its start"
	s := newSite(t, "returned", 2)
	ctx := labtest.Context(t, 3*time.Minute)
	h1, h2 := s.Heads[0], s.Heads[1]
	must(t, s.Mesh(ctx))
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	tree := kernelTree(t, s.Lab)
	must(t, os.WriteFile(filepath.Join(tree, "boot/initramfs-6.1.0.img"), []byte("an initrd\n"), 0o644))
	addGroup(t, h1, tree)
	luna(t, h1, "osimage", "pack", "compute", "--copy_boot")
	waitForImage(t, s)
	var nodes []*lab.Node
	for i := 1; i <= 2; i++ {
		luna(t, h1, "node", "add", nodeName(i), "-g", "compute", "mac="+nodeMAC(i).String())
		n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(i), MAC: nodeMAC(i)})
		must(t, err)
		nodes = append(nodes, n)
	}
	install := func(n *lab.Node, booted lab.Booted) *lab.Process {
		t.Helper()
		p, err := n.Install(booted, filepath.Join(s.Bin, "luna-install"), filepath.Join(s.Lab.Dir(), n.Name()+"-root"))
		must(t, err)
		return p
	}
	await := func(what, want string, text func() string) {
		t.Helper()
		must(t, site.Until(ctx, time.Minute, what, func() error {
			if got := text(); !strings.Contains(got, want) {
				return fmt.Errorf("no %q in:\n%s", want, got)
			}
			return nil
		}))
	}
	logOf := func(p *lab.Process) func() string {
		return func() string {
			text, _ := os.ReadFile(p.Log()) // a missing log lacks the text
			return string(text)
		}
	}
	first, err := nodes[0].Boot(ctx)
	must(t, err)

	h1.Agent.Kill9()
	h2.Agent.Kill9()
	must(t, h1.Start(ctx))
	await("the head says why it waits", reason, logOf(h1.Agent))
	waiting := install(nodes[0], first)
	var second lab.Booted
	var booting errgroup.Group
	booting.Go(func() (err error) {
		second, err = nodes[1].Boot(ctx)
		return err
	})
	await("the installer waits", reason, logOf(waiting))
	await("iPXE waits", "No head knows what to boot", nodes[1].Console)

	must(t, h2.Start(ctx))
	must(t, booting.Wait())
	must(t, waiting.Wait(ctx))
	must(t, install(nodes[1], second).Wait(ctx))
	if console := nodes[1].Console(); strings.Contains(console, "boot failed") {
		t.Errorf("node002 has returned to its firmware:\n%s", console)
	}
	for _, n := range nodes {
		await(n.Name()+" is installed", "install.success", func() string {
			stage, _, _ := h1.Stage(ctx, n.Name())
			return stage
		})
	}
}
