package renumber

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const page = "../../docs/addresses.md"

var must = imagetest.Must

// cluster has the network "cluster", a built osimage, and a simulated machine for node001.
type cluster struct {
	*site.Site
	t    *testing.T
	node *lab.Node
}

func kernelTree(t *testing.T, s *site.Site) string {
	t.Helper()
	tree := filepath.Join(s.Lab.Dir(), "tree")
	for _, file := range []string{"boot/vmlinuz-6.1.0", "boot/initramfs-6.1.0.img", "lib/modules/6.1.0/modules.dep"} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, file)), 0o755))
		must(t, os.WriteFile(filepath.Join(tree, file), []byte("a file\n"), 0o644))
	}
	return tree
}

func withNode(t *testing.T, s *site.Site) cluster {
	t.Helper()
	sitetest.AddCompute(t, s, kernelTree(t, s), "quiet")
	node, err := s.Lab.Node(t.Context(), lab.NodeConfig{Name: "node001"})
	must(t, err)
	sitetest.Luna(t, s, "node", "add", "node001", "-g", "compute", "mac="+node.MAC().String())
	sitetest.Luna(t, s, "osimage", "pack", "compute", "--copy_boot")
	return cluster{s, t, node}
}

func (c cluster) shell(h *site.Head, script string) string {
	c.t.Helper()
	return sitetest.Shell(c.t, c.Site, h, script)
}

func (c cluster) until(what string, ok func() error) {
	c.t.Helper()
	must(c.t, site.Until(c.t.Context(), time.Minute, what, ok))
}

// await waits until the output of a command matches a pattern, or does not match a pattern that begins with "!".
func (c cluster) await(h *site.Head, command, pattern string) {
	c.t.Helper()
	pattern, absent := strings.CutPrefix(pattern, "!")
	c.until(command+" on "+h.Name, func() error {
		out := c.shell(h, command+" || true")
		if regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) == absent {
			return fmt.Errorf("the match with %q is %v:\n%s", pattern, absent, out)
		}
		return nil
	})
}

// boot boots the node up to its kernel, and verifies that it gets the address, and that it learns the present address of each head.
func (c cluster) boot(address string) lab.Booted {
	c.t.Helper()
	booted, err := c.node.Boot(labtest.Context(c.t, time.Minute))
	must(c.t, err)
	if got := booted.Lease.Address.String(); got != address {
		c.t.Errorf("the node has %s, want %s", got, address)
	}
	if !slices.ContainsFunc(c.Heads, func(h *site.Head) bool { return h.Addr == booted.Lease.NextServer }) {
		c.t.Errorf("the boot server %s is no head", booted.Lease.NextServer)
	}
	for _, h := range c.Heads {
		if h.Agent.Running() && !strings.Contains(booted.CommandLine, h.Addr.String()+":") {
			c.t.Errorf("the kernel does not get the address %s of %s: %s", h.Addr, h.Name, booted.CommandLine)
		}
	}
	return booted
}

// awaitName waits until a head resolves its own name to its present address.
func (c cluster) awaitName(h *site.Head) {
	c.t.Helper()
	resolver := net.Resolver{PreferGo: true, Dial: dialDNS(h)}
	c.until("the name of "+h.Name, func() error {
		found, err := resolver.LookupHost(labtest.Context(c.t, time.Second), h.Name+".cluster.")
		if !slices.Equal(found, []string{h.Addr.String()}) {
			return fmt.Errorf("%s, want %s: %w", found, h.Addr, err)
		}
		return nil
	})
}

func dialDNS(h *site.Head) func(ctx context.Context, network, _ string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return h.Dial(ctx, network, h.Addr.String()+":53")
	}
}

// awaitRecords waits until each head has the present addresses of all heads, and can change the inventory.
func (c cluster) awaitRecords() {
	c.t.Helper()
	for _, asked := range c.Heads {
		for _, h := range c.Heads {
			c.await(asked, "luna head list", h.Name+`\W+`+regexp.QuoteMeta(h.Addr.String())+`\W+alive`)
		}
		c.await(asked, "luna node set node001 comment="+asked.Name+" && echo changed", "changed$")
	}
}
