package why

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// within is the time in which luna why must name the cause. Some causes need the timeout of a stage.
const within = 100 * time.Second

// cluster is a cluster of three heads with simulated nodes.
type cluster struct {
	*site.Site
	dir string
}

// fault is a fault of the node with the same name.
type fault struct {
	name    string
	rule    string                                                 // expected in the findings for the node
	command string                                                 // changes the node before the boot
	group   string                                                 // compute by default
	typo    byte                                                   // bits that are wrong in the last byte of the MAC address in the inventory
	rate    int                                                    // of the network card in Mbit/s
	run     func(*cluster, context.Context, *testing.T, *lab.Node) // boots the node
}

var faults = []fault{
	{name: "wrongmac", rule: "wrong-mac", typo: 1, run: (*cluster).boot},
	{name: "foreign", rule: "foreign-dhcp", run: (*cluster).acceptForeignServer},
	{name: "unpacked", rule: "image-not-packed", group: "unpacked", run: (*cluster).boot},
	{name: "nodisk", rule: "disk-missing", group: "nodisk", run: (*cluster).install},
	{name: "looping", rule: "restarts-after-installation", run: (*cluster).installRepeatedly},
	{name: "nobmc", rule: "bmc-silent", group: "managed", run: (*cluster).install},
	{name: "sameport", rule: "shared-port", command: "node set sameport,nobmc switch=sw1 port=7", run: (*cluster).install},
	{name: "notftp", rule: "loader-not-requested", run: (*cluster).bootWithoutTFTP},
	{name: "deaf", rule: "offer-ignored", run: (*cluster).bootWithoutOffers},
	{name: "closed", rule: "script-not-requested", run: (*cluster).bootWithoutHTTP},
	{name: "wrongnet", rule: "unreachable-network", group: "wrongnet", run: (*cluster).boot},
	{name: "slow", rule: "slow-download", rate: 2, run: (*cluster).install},
	{name: "memory", rule: "memory", run: (*cluster).installWithLittleMemory},
	{name: "service", rule: "service-mode", command: "node set service service=yes", run: (*cluster).boot},
	{name: "fromdisk", rule: "boots-from-disk", run: (*cluster).bootFromDisk},
	{name: "oldsystem", rule: "never-installed", run: (*cluster).answerPings},
	{name: "off", rule: "power-off", group: "managed", run: (*cluster).switchOff},
}

// TestWhy provokes typical faults at the same time, and asks the heads for the causes.
func TestWhy(t *testing.T) {
	c := newCluster(t, "why")
	ctx := labtest.Context(t, 4*time.Minute)
	booting, stop := context.WithCancel(ctx)
	var nodes sync.WaitGroup
	t.Cleanup(func() {
		stop()
		nodes.Wait()
	})
	for _, f := range faults {
		n, err := c.Lab.Node(ctx, lab.NodeConfig{Name: f.name, RateMbit: f.rate})
		must(t, err)
		mac := slices.Clone(n.MAC())
		mac[5] ^= f.typo
		c.luna(t, "node set "+f.name+" mac="+mac.String())
		if f.command != "" {
			c.luna(t, f.command)
		}
		for _, h := range c.Heads { // a read waits until the head has the change, but a DHCP request does not wait
			_, err := h.Luna(ctx, "node", "get", f.name, "mac")
			must(t, err)
		}
		nodes.Go(func() { f.run(c, booting, t, n) })
	}
	for i, f := range faults {
		t.Run(f.name, func(t *testing.T) { c.explains(ctx, t, c.Heads[i%len(c.Heads)], f.name, f.rule) })
	}
	must(t, os.WriteFile(filepath.Join(c.dir, "compute", "new"), nil, 0o644))
	c.luna(t, "osimage pack compute --copy_boot")
	c.explains(ctx, t, c.Heads[1], "sameport", "old-version")
	out, err := c.why(ctx, c.Heads[2])
	must(t, err)
	t.Logf("luna why:\n%s", out)
	for line := range strings.Lines(out) {
		if len([]rune(strings.TrimRight(line, "\n"))) > 80 && !strings.Contains(line, " luna ") {
			t.Errorf("the line has more than 80 columns: %s", line)
		}
	}
}

// newCluster creates a cluster for simulated nodes. No kernel can start its initrds.
func newCluster(t *testing.T, name string) *cluster {
	l := labtest.New(t, name)
	must(t, site.StubInstaller(l))
	return clusterIn(t, l)
}

// clusterIn creates the heads and the objects. Before the network has a DHCP range, luna why must name this cause.
func clusterIn(t *testing.T, l *lab.Lab) *cluster {
	s := sitetest.Mesh(t.Context(), t, l, sitetest.Bin(t), 3)
	must(t, s.Settle(t.Context()))
	c := &cluster{s, l.Dir()}
	for _, image := range []string{"compute", "unpacked"} {
		c.tree(t, image)
	}
	must(t, os.WriteFile(filepath.Join(c.dir, "partscript"), []byte("wipefs -a /dev/nvme9n1\n"), 0o644))
	for _, command := range []string{
		"network add -n cluster -N 10.30.0.0 -P 16",
		"network add -n storage -N 10.50.0.0 -P 16",
		"osimage add -n compute -p " + c.dir + "/compute",
		"osimage add -n unpacked -p " + c.dir + "/unpacked",
		"osimage pack compute --copy_boot",
		"bmcsetup add -n base -u admin -p sesame",
		"group add -n compute -o compute -N cluster",
		"group add -n managed -o compute -N cluster -b base -bn cluster",
		"group add -n unpacked -o unpacked -N cluster",
		"group add -n nodisk -o compute -N cluster",
		"group add -n wrongnet -o compute -N storage",
		"group set nodisk partscript=@" + c.dir + "/partscript",
		"switch add -n sw1 -N cluster -i 10.30.254.9",
	} {
		c.luna(t, command)
	}
	for _, f := range faults {
		group := f.group
		if group == "" {
			group = "compute"
		}
		c.luna(t, "node add -g "+group+" -n "+f.name)
	}
	c.luna(t, "node set nobmc mac=52:54:00:00:00:99")
	c.explains(t.Context(), t, c.Heads[2], "nobmc", "no-dhcp")
	c.luna(t, "cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.140.255")
	must(t, site.Until(t.Context(), 10*time.Second, "a head answers DHCP", func() error {
		_, err := s.Holder(t.Context(), s.Heads[0])
		return err
	}))
	return c
}

// tree creates the tree of an osimage with 24 MiB of random data.
func (c *cluster) tree(t *testing.T, image string) {
	t.Helper()
	dir := filepath.Join(c.dir, image)
	for path, text := range map[string]string{
		"boot/vmlinuz-6.1.0": "a kernel\n", "boot/initramfs-6.1.0.img": "an initrd\n", "lib/modules/6.1.0/modules.dep": "\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, path), []byte(text), 0o644))
	}
	f, err := os.Open("/dev/urandom")
	must(t, err)
	defer f.Close()
	data := make([]byte, 24<<20)
	_, err = f.Read(data)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "data"), data, 0o644))
}

// luna runs a command on the first head.
func (c *cluster) luna(t *testing.T, command string) {
	t.Helper()
	_, err := c.Heads[0].Luna(t.Context(), strings.Fields(command)...)
	must(t, err)
}

// why runs luna why on a head. The exit status 1 means problems.
func (c *cluster) why(ctx context.Context, h *site.Head, args ...string) (string, error) {
	out, err := h.Luna(ctx, append([]string{"why"}, args...)...)
	var exit *site.Failure
	if errors.As(err, &exit) && exit.Code == 1 && exit.Stderr == "" {
		err = nil
	}
	return out, err
}

func (c *cluster) findings(ctx context.Context, h *site.Head, nodes ...string) (all []api.Finding, err error) {
	out, err := c.why(ctx, h, append(nodes, "-o", "json")...)
	if err == nil {
		err = json.Unmarshal([]byte(out), &all)
	}
	return all, err
}

// explains waits until luna why names a rule for the node.
func (c *cluster) explains(ctx context.Context, t *testing.T, h *site.Head, node, rule string) {
	t.Helper()
	begin := time.Now()
	must(t, site.Until(ctx, within, "luna why "+node+" finds "+rule, func() error {
		findings, err := c.findings(ctx, h, node)
		if err != nil {
			return err
		}
		for _, f := range findings {
			if f.Rule == rule && slices.Contains(f.Nodes, node) {
				return nil
			}
		}
		return fmt.Errorf("%+v", findings)
	}))
	out, err := c.why(ctx, h, node)
	must(t, err)
	t.Logf("after %.0f s:\n%s", time.Since(begin).Seconds(), out)
}

// boot boots the node until the kernel would start.
func (c *cluster) boot(ctx context.Context, _ *testing.T, n *lab.Node) {
	_, _ = n.Boot(ctx) // the fault or the end of the test stops the boot
}

// install boots and installs the node with the scripts of its group.
func (c *cluster) install(ctx context.Context, t *testing.T, n *lab.Node) {
	c.installWith(ctx, t, n, filepath.Join(c.Bin, "luna-install"))
}

func (c *cluster) installWith(ctx context.Context, t *testing.T, n *lab.Node, installer string) {
	booted, err := n.Boot(ctx)
	if err != nil {
		return // the test has ended
	}
	root := filepath.Join(c.dir, n.Name()+"-root")
	if err := os.MkdirAll(root, 0o755); err != nil {
		t.Error(err)
		return
	}
	flags := []string{"--once"}
	if n.Name() == "nodisk" {
		flags = append(flags, "--scripts")
	}
	p, err := n.Install(booted, installer, root, flags...)
	if err != nil {
		t.Error(err)
		return
	}
	if p.Wait(ctx) != nil { // the fault, or the end of the test
		p.Kill9()
	}
}

func (c *cluster) installRepeatedly(ctx context.Context, t *testing.T, n *lab.Node) {
	for ctx.Err() == nil {
		c.install(ctx, t, n)
	}
}

// bootFromDisk sends the DHCP request of an operating system.
func (c *cluster) bootFromDisk(ctx context.Context, t *testing.T, n *lab.Node) {
	if out, err := n.Command(ctx, "busybox", "udhcpc", "-f", "-q", "-i", "eth0", "-s", "/bin/true").CombinedOutput(); err != nil && ctx.Err() == nil {
		t.Errorf("udhcpc: %v: %s", err, out)
	}
}

// answerPings sets the address of the node without a boot, like an earlier installation.
func (c *cluster) answerPings(ctx context.Context, t *testing.T, n *lab.Node) {
	address, err := c.address(ctx, n, "BOOTIF")
	if err == nil {
		err = n.Command(ctx, "ip", "address", "add", address.String()+"/16", "dev", "eth0").Run()
	}
	if err != nil {
		t.Error(err)
	}
}

// address returns the IPv4 address of an interface of the node.
func (c *cluster) address(ctx context.Context, n *lab.Node, iface string) (netip.Addr, error) {
	var node struct {
		Interfaces map[string]map[string]netip.Addr
	}
	err := c.Heads[0].JSON(ctx, &node, "node", "show", n.Name())
	return node.Interfaces[iface]["4"], err
}

// acceptForeignServer sends the request of a machine that has accepted the offer of a foreign DHCP server.
func (c *cluster) acceptForeignServer(ctx context.Context, t *testing.T, n *lab.Node) {
	if _, err := n.DHCP(ctx, false); err != nil {
		t.Error(err)
		return
	}
	if err := n.AcceptOffer(n.MAC(), netip.MustParseAddr("10.30.9.9"), netip.MustParseAddr("10.30.0.99")); err != nil {
		t.Error(err)
	}
}

// bootWithoutTFTP repeats the DHCP request of the firmware. The heads see the same requests if a firewall drops TFTP.
func (c *cluster) bootWithoutTFTP(ctx context.Context, _ *testing.T, n *lab.Node) {
	again := time.NewTicker(4 * time.Second)
	defer again.Stop()
	for ctx.Err() == nil {
		_, _ = n.DHCP(ctx, false) // an error means the end of the test
		select {
		case <-again.C:
		case <-ctx.Done():
		}
	}
}

// bootWithoutOffers boots behind a switch that drops the answers of the heads.
func (c *cluster) bootWithoutOffers(ctx context.Context, t *testing.T, n *lab.Node) {
	if err := n.Deafen(ctx); err != nil {
		t.Error(err)
	}
	c.boot(ctx, t, n)
}

// bootWithoutHTTP boots behind a firewall that closes the port for boot scripts.
func (c *cluster) bootWithoutHTTP(ctx context.Context, t *testing.T, n *lab.Node) {
	if out, err := n.Command(ctx, "ip", "rule", "add", "ipproto", "tcp", "dport", "7050", "prohibit").CombinedOutput(); err != nil {
		t.Errorf("ip rule: %v: %s", err, out)
	}
	c.boot(ctx, t, n)
}

// littleMemory starts luna-install on a tmpfs, on a machine with 100 MiB of free memory.
const littleMemory = `#!/bin/sh -eu
printf 'MemTotal: 200000 kB\nMemAvailable: 100000 kB\n' >"$0.meminfo"
exec unshare --mount --propagation private sh -euc 'mount -t tmpfs tmpfs %s; mount --bind "$0" /proc/meminfo; exec %s "$@"' "$0.meminfo" "$@"
`

func (c *cluster) installWithLittleMemory(ctx context.Context, t *testing.T, n *lab.Node) {
	installer := filepath.Join(c.dir, "install-with-little-memory")
	script := fmt.Sprintf(littleMemory, filepath.Join(c.dir, n.Name()+"-root"), filepath.Join(c.Bin, "luna-install"))
	if err := os.WriteFile(installer, []byte(script), 0o755); err != nil {
		t.Error(err)
		return
	}
	c.installWith(ctx, t, n, installer)
}

// switchOff boots a node, and simulates a BMC with the power state off.
func (c *cluster) switchOff(ctx context.Context, t *testing.T, n *lab.Node) {
	address, err := c.address(ctx, n, "BMC")
	if err != nil {
		t.Error(err)
		return
	}
	host, err := c.Lab.Host(ctx, n.Name()+"bmc", netip.PrefixFrom(address, 16))
	if err != nil {
		t.Error(err)
		return
	}
	bmcsim.StartOn(t, host, netip.AddrPortFrom(address, 623), "admin", "sesame")
	c.boot(ctx, t, n)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
