package test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// sharedSegment is a cluster whose heads have an address of the network "cluster" and one of a network for BMCs on one device.
type sharedWire struct {
	*site.Site
	bmc *lab.Node // the BMC of node001
}

// newSharedWire returns a cluster with node001. The network for BMCs has the name "bmc", and no DHCP yet.
func newSharedWire(ctx context.Context, t *testing.T, name string, tree func(*lab.Lab) string) sharedWire {
	t.Helper()
	s := newSite(t, name, 3)
	for i, h := range s.Heads {
		runOn(ctx, t, h.Host, fmt.Sprintf("ip address add 10.98.0.%d/24 dev eth0", 251+i))
	}
	must(t, s.Mesh(ctx))
	must(t, s.Settle(ctx))
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	h := s.Heads[0]
	addGroup(t, h, tree(s.Lab))
	bmc, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "bmc"})
	must(t, err)
	luna(t, h, "network", "add", "bmc", "-N", "10.98.0.0/24", "mtu=1400")
	luna(t, h, "network", "set", "cluster", "mtu=1500", "ntp_servers=10.30.255.254")
	luna(t, h, "group", "set", "compute", "BMC=bmc")
	luna(t, h, "node", "add", "node001", "-g", "compute", "bmc_mac="+bmc.MAC().String())
	return sharedWire{s, bmc}
}

// inBothOrders calls boot while the name of the network for BMCs comes before and after "cluster". Each time, the two
// networks have different holders, and the BMC must get its own address.
func (s sharedWire) inBothOrders(ctx context.Context, t *testing.T, boot func()) {
	t.Helper()
	h := s.Heads[0]
	luna(t, h, "network", "set", "bmc", "dhcp=yes")
	for _, name := range []string{"bmc", "ipmi"} {
		if name != "bmc" {
			luna(t, h, "network", "rename", "bmc", name)
		}
		must(t, site.Until(ctx, 20*time.Second, "the networks have different holders", func() error {
			first, err := s.Holder(ctx, h)
			second, err2 := s.HolderOf(ctx, h, name)
			if err == nil && first == second {
				err = errors.New(first.Name + " holds both")
			}
			return errors.Join(err, err2)
		}))
		wantLease(ctx, t, s.bmc, "10.98.0.1/24")
		boot()
	}
}

func wantLease(ctx context.Context, t *testing.T, n *lab.Node, want string) {
	t.Helper()
	lease, err := n.DHCP(ctx, false)
	must(t, err)
	if lease.Address.String() != want || !lease.Address.Contains(lease.Server) {
		t.Errorf("%s has %s from %s, want %s", n.Name(), lease.Address, lease.Server, want)
	}
}

// networkdTree creates a small tree for which the installer writes the files of networkd and timesyncd.
func networkdTree(t *testing.T, l *lab.Lab) string {
	t.Helper()
	tree := kernelTree(t, l)
	for _, path := range []string{"boot/initramfs-6.1.0.img", "usr/lib/systemd/systemd-networkd", "usr/lib/systemd/systemd-timesyncd"} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, path)), 0o755))
		must(t, os.WriteFile(filepath.Join(tree, path), []byte("a file\n"), 0o644))
	}
	return tree
}

// TestSharedWire verifies two networks on one wire with DHCP clients, and then the settings of an installed node.
func TestSharedWire(t *testing.T) {
	ctx := labtest.Context(t, 3*time.Minute)
	s := newSharedWire(ctx, t, "wire", func(l *lab.Lab) string { return networkdTree(t, l) })
	h := s.Heads[0]
	node, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "node001"})
	must(t, err)
	stranger, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "stranger"})
	must(t, err)
	luna(t, h, "node", "set", "node001", "mac="+node.MAC().String())
	luna(t, h, "group", "set", "compute", "BOOTIF.params=CONNECTED_MODE=yes") // before the first build, the format is unknown
	luna(t, h, "osimage", "pack", "compute", "--copy_boot")

	if found := diagnose(ctx, t, h, 1); len(found.Problems) != 1 || found.Problems[0].Problem != "the machines of network bmc do not get their own addresses" {
		t.Errorf("without DHCP for the BMC, the doctor finds %+v", found)
	}
	s.inBothOrders(ctx, t, func() {
		wantLease(ctx, t, node, "10.30.0.1/16")
		wantLease(ctx, t, stranger, "10.30.128.1/16")
	})
	if found := diagnose(ctx, t, h, 0); !slices.Contains(found.Passed, "networks on one wire") {
		t.Errorf("the doctor finds %+v", found)
	}
	dir := t.TempDir()
	luna(t, h, "cluster", "makedhcp", "--export", dir)
	if text, err := os.ReadFile(filepath.Join(dir, "dhcpd.conf")); !strings.Contains(string(text), `shared-network "cluster" {`) {
		t.Errorf("the export has no shared network (%v):\n%s", err, text)
	}
	t.Run("Settings", func(t *testing.T) { testSettings(ctx, t, h, node, s.Site) })
}

func testSettings(ctx context.Context, t *testing.T, h *site.Head, node *lab.Node, s *site.Site) {
	luna(t, h, "group", "set", "compute", "BMC=cluster")
	must(t, site.Until(ctx, 5*time.Second, "the host name resolves", func() error { return resolve(ctx, h, []string{"node001.cluster. A 10.30.0.1"}) }))

	_, err := h.Luna(ctx, "group", "set", "compute", "bond0.options=miimon=100ms")
	refused(t, err, 255, "the option 'miimon=100ms' is invalid")

	luna(t, h, "network", "add", "six", "-N", "fd00:6::/64")
	luna(t, h, "network", "set", "six", "gateway=fe80::1")
	luna(t, h, "group", "change", "compute", "-i", "BOOTIF", "--setnet", "six")
	_, err = h.Luna(ctx, "group", "set", "compute", "BOOTIF.params=ONBOOT=yes")
	refused(t, err, 255, "line 1 of the params is not in the format of systemd-networkd")
	luna(t, h, "network", "set", "cluster", "include=gw CNAME node001")
	root, err := installOn(ctx, s, node)
	must(t, err)
	for path, want := range map[string]string{"network/10-luna-BOOTIF.network": "\nGateway=fe80::1\n", "timesyncd.conf.d/90-luna.conf": "\nNTP=10.30.255.254\n"} {
		if text, err := os.ReadFile(filepath.Join(root, "etc/systemd", path)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v):\n%s", path, want, err, text)
		}
	}
	if shown := luna(t, h, "node", "show", "node001", "-o", "json"); !strings.Contains(shown, "interface BOOTIF: line 1 of the params") {
		t.Errorf("the node does not report its params:\n%s", shown)
	}

	const dangling = "'gw.cluster.' leads to 'node001.cluster.', which does not exist"
	out, err := h.Command(ctx, filepath.Join(s.Bin, "luna"), "--server", "unix://"+h.Socket(), "node", "rename", "node001", "login").CombinedOutput()
	if err != nil || !strings.Contains(string(out), dangling) {
		t.Errorf("the rename does not warn (%v): %s", err, out)
	}
	status := luna(t, s.Heads[1], "cluster", "status", "-o", "json")
	if !strings.Contains(status, dangling) || !strings.Contains(status, "line 1 of the params is not in the format of systemd-networkd") {
		t.Errorf("the status lacks a fault:\n%s", status)
	}
}

// TestBootOnSharedWire boots an emulated machine twice.
func TestBootOnSharedWire(t *testing.T) {
	soak.Only(t, "boots a machine twice")
	ctx := labtest.Context(t, 2*bootTimeout)
	s := newSharedWire(ctx, t, "wireboot", func(*lab.Lab) string { return labtest.SmallTree(t) })
	h := s.Heads[0]
	luna(t, h, "osimage", "set", "compute", "kernopts=console=ttyS0")
	luna(t, h, "network", "add", "six", "-N", "fd00:6::/64", "gateway=fe80::1")
	luna(t, h, "group", "change", "compute", "-i", "BOOTIF", "--setnet", "six")
	luna(t, h, "node", "set", "node001", "mac="+nodeMAC(1).String())
	luna(t, h, "osimage", "pack", "compute")
	boots := 0
	s.inBothOrders(ctx, t, func() {
		boots++
		machine, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: fmt.Sprint("boot", boots), MAC: nodeMAC(1), Firmware: lab.BIOS})
		must(t, err)
		defer machine.Kill()
		line, err := machine.WaitFor(ctx, regexp.MustCompile(`OS-READY.*\n`))
		must(t, err)
		if !strings.Contains(line, "hostname=node001") || !strings.Contains(line, "10.30.0.1/16") {
			t.Errorf("the machine reports %q", line)
		}
		must(t, machine.Send("\n")) // the first prompt may already be gone
		must(t, machine.Login(ctx, "root"))
		routes, err := machine.Run(ctx, `timeout 30 sh -c 'until ip -6 route | grep default; do sleep 1; done'`)
		must(t, err)
		if !strings.Contains(routes, "default via fe80::1 ") {
			t.Errorf("the machine has the routes %q", routes)
		}
	})
}
