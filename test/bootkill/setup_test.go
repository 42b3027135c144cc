package bootkill

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// must stops the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// nodes is the number of nodes in the inventory. The first nodes boot in a loop. Emulated machines
// start at firstMachine, and simulated installations at firstInstall. The last node is the target
// of test writes.
const (
	nodes        = 64
	firstMachine = 40
	firstInstall = 50
)

func nodeName(i int) string { return fmt.Sprintf("node%03d", i) }

func nodeMAC(i int) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(i)} }

// bind sets the MAC address of a node.
func bind(ctx context.Context, s *site.Site, node int) error {
	_, err := s.Heads[0].Luna(ctx, "node", "change", nodeName(node), "--mac", nodeMAC(node).String())
	return err
}

func nodeAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 30, 0, byte(i)}) }

// TestNodesBootWhileHeadsAreKilled verifies that a node boots successfully when the serving head is
// killed at any step of the boot.
func TestNodesBootWhileHeadsAreKilled(t *testing.T) {
	s, tree := newCluster(t, "bootkill")
	w := newWire(t, s)
	t.Run("Machine", func(t *testing.T) {
		soak.Only(t, "the firmware of an emulated machine needs one or two minutes to recover from each kill")
		testMachines(t, s, w)
	})
	t.Run("Install", func(t *testing.T) { testInstalls(t, s, w, tree) })
	t.Run("Rolling", func(t *testing.T) { testRollingReboot(t, s) })
	t.Run("Relay", func(t *testing.T) {
		soak.Only(t, "the transfers need up to two minutes")
		testRelay(t, s)
	})
}

// newCluster returns a cluster of three heads with DHCP, the built image of a small Debian on each
// head, and nodes for the image. The result tree is the directory of the image.
func newCluster(t *testing.T, name string) (s *site.Site, tree string) {
	t.Helper()
	ctx := labtest.Context(t, 5*time.Minute)
	tree = labtest.Tree(t)
	l := labtest.New(t, name)
	s = sitetest.Mesh(ctx, t, l, sitetest.Bin(t), 3)
	must(t, s.Settle(ctx))
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	h := s.Heads[0]
	for _, args := range [][]string{
		{"osimage", "add", "-n", "compute", "-p", tree},
		{"osimage", "change", "compute", "--kernopts", "console=ttyS0"},
		{"group", "add", "-n", "compute", "-o", "compute", "-N", "cluster"},
		{"node", "add", "-g", "compute", "-n", fmt.Sprintf("node[001-%03d]", nodes)},
		{"osimage", "pack", "compute"},
	} {
		_, err := h.Luna(ctx, args...)
		must(t, err)
	}
	must(t, site.Until(ctx, time.Minute, "every head has the image", func() error { return checkImage(ctx, s) }))
	return s, tree
}

// checkImage returns an error unless every head has the image.
func checkImage(ctx context.Context, s *site.Site) error {
	var o struct {
		Versions []struct {
			Heads []string `json:"heads"`
		} `json:"versions"`
	}
	if err := s.Heads[0].JSON(ctx, &o, "osimage", "show", "compute"); err != nil {
		return err
	}
	if len(o.Versions) != 1 || len(o.Versions[0].Heads) != len(s.Heads) {
		return fmt.Errorf("the image versions and heads are %v", o.Versions)
	}
	return nil
}

// imageSize returns the size of the download in bytes. The root file system is the largest
// artifact.
func imageSize(t *testing.T, s *site.Site) int64 {
	t.Helper()
	files, err := os.ReadDir(filepath.Join(s.Heads[0].Dir(), "artifacts"))
	must(t, err)
	var largest int64
	for _, f := range files {
		info, err := f.Info()
		must(t, err)
		largest = max(largest, info.Size())
	}
	return largest
}

// waitForSuccess waits until a head other than the killed head reports the successful installation
// of the node.
func waitForSuccess(ctx context.Context, s *site.Site, dead *site.Head, node string) error {
	return site.Until(ctx, 30*time.Second, node+" is reported as installed", func() error {
		stage, _, err := s.Other(dead).Stage(ctx, node)
		if err == nil && stage != "install.success" {
			err = fmt.Errorf("the last stage is %s", stage)
		}
		return err
	})
}
