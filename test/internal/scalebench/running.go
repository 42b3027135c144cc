package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/site"
)

// This file builds a cluster in use: its nodes have booted, and their settings have changed since.

const (
	rackSize = 40
	// One of this number of nodes fails in its boot.
	failureInterval = 100
	// parallelBoots is high, because the last report of a boot waits for the next Raft entry.
	parallelBoots = 250
)

// firstSettings are the settings with which the nodes boot.
const firstSettings = `luna: 1
cluster: {vars: {domain: example.org}}
networks:
  heads: {network: 10.30.0.0/16}
  cluster: {network: 10.64.0.0/14, gateway: 10.67.255.1}
  ipmi: {network: 10.68.0.0/14}
bmcsetups:
  bmc: {user: luna, password: only-for-the-lab}
groups:
  compute: {osimage: compute, bmcsetup: bmc, vars: {cpus: "64"}, interfaces: {BOOTIF: {network: cluster}, BMC: {network: ipmi}}}
accounts:
  alice: {uid: 2000}
files:
  /etc/motd: {content: Welcome}
  /etc/asset: {template: true, content: "{{.Node.Name}} {{.Vars.serial}}"}
`

// lists are templates that list nodes. They come after the boots, because the plans of all nodes would have gigabytes.
const lists = `luna: 1
files:
  /etc/hosts:
    template: true
    content: |
      {{range .Heads}}{{.IP}} {{.Name}}
      {{end}}{{range .Nodes}}{{.IP}} {{.Name}}.{{$.Vars.domain}} {{.Name}}
      {{end}}
  /etc/slurm/slurm.conf:
    template: true
    content: |
      {{range nodes "%compute"}}NodeName={{.Name}} CPUs={{.Vars.cpus}} Comment={{.Vars.serial}}
      {{end}}PartitionName=batch Nodes={{hostlist (nodes "%compute")}}
  /etc/peers:
    template: true
    content: |
      {{hostlist (nodes (print "%" .Node.Group))}} {{has .Node.Name (nodes "%compute")}}
`

// laterChanges fill the log after the boots.
var laterChanges = []string{
	"file set /etc/motd content=Maintenance",
	"file promote",
	"group set compute vars.cpus=128",
	"node set %compute vars.owner=physics",
	"node set n000007 vars.cpus=32",
	"cluster set vars.domain=example.com",
}

// server is the hardware of each node.
var server = plan.Hardware{
	Arch: "amd64", Model: "Example R100", BIOS: "2.4.1", CPU: "AMD EPYC 9354 32-Core Processor", Sockets: 2, Cores: 64, Threads: 128, MemoryMiB: 515_000,
	DIMMs: []plan.HardwarePart{{Count: 8, Name: "DDR5 4800 MT/s", Size: 64 << 30, Places: []string{"A1", "A2", "A3", "A4", "B1", "B2", "B3", "B4"}}},
	Disks: []plan.HardwarePart{{Count: 2, Name: "NVMe", Size: 960e9}},
	Cards: []plan.HardwarePart{{Count: 2, Name: "15b3:1021", Places: []string{"0000:41:00.0", "0000:41:00.1"}}},
}

// fleet has the nodes that boot and those that fail, with the inventory from before their first boot.
type fleet struct {
	inv       *inventory.Inventory
	good, bad []*inventory.Node
}

// addFleet makes the cluster, and boots the good nodes once.
func (c *cluster) addFleet(ctx context.Context) (f fleet, err error) {
	for _, step := range []func(context.Context) error{c.Mesh, c.addClient, c.addImage, c.addNodes} {
		if err := step(ctx); err != nil {
			return f, err
		}
	}
	if f.inv, err = c.inventory(ctx); err != nil {
		return f, err
	}
	for n := range f.inv.Nodes() {
		if (len(f.good)+len(f.bad)+1)%failureInterval == 0 {
			f.bad = append(f.bad, n)
		} else {
			f.good = append(f.good, n)
		}
	}
	if err := c.install(ctx, f); err != nil {
		return f, err
	}
	if err := c.addMachines(ctx); err != nil {
		return f, err
	}
	return f, c.awaitState(ctx, len(f.good), "up")
}

func (c *cluster) install(ctx context.Context, f fleet) error {
	inv, err := c.inventory(ctx) // each boot needs a new token
	if err != nil {
		return err
	}
	return c.boot(ctx, inv, f.good, plan.Report{Stage: plan.StageSuccess, Hardware: &server})
}

// use changes the settings after the boots, and lets the bad nodes fail.
func (c *cluster) use(ctx context.Context, f fleet) error {
	sshIsDue := time.After(time.Minute) // from then on, luna why looks for the cause of the closed ports
	if err := c.apply(ctx, lists); err != nil {
		return err
	}
	if err := c.luna(ctx, laterChanges...); err != nil {
		return err
	}
	if err := c.fail(ctx, f.inv, f.bad); err != nil {
		return err
	}
	select {
	case <-sshIsDue:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// fail lets nodes fail: one half with a common cause, and the other half with a cause that has a finding for each node.
func (c *cluster) fail(ctx context.Context, inv *inventory.Inventory, nodes []*inventory.Node) error {
	half := len(nodes) / 2
	script := plan.Report{Stage: plan.StagePostScript, Failed: true, Message: "exit status 1"}
	if err := c.boot(ctx, inv, nodes[:half], script); err != nil {
		return err
	}
	disks := plan.Report{Stage: plan.StageCheckDisks, Failed: true}
	disks.Message = released.DisksRefused + "the kept /data is ext4" + released.ToPermit + "luna node reinstall NODE --erase-kept=/data"
	if err := c.boot(ctx, inv, nodes[half:], disks); err != nil {
		return err
	}
	return c.awaitState(ctx, len(nodes), "failed")
}

// addMachines adds a host with the addresses of all nodes and BMCs. It answers pings, and refuses everything else at once.
func (c *cluster) addMachines(ctx context.Context) error {
	machines, err := c.Lab.Host(ctx, "machines", netip.MustParsePrefix("10.30.254.1/16"))
	if err != nil {
		return err
	}
	return runEach(
		machines.Command(ctx, "ip", "route", "add", "local", "10.64.0.0/13", "dev", "lo"),
		// A node that moves here stays silent, so its old address stays reserved.
		machines.Command(ctx, "ip", "route", "add", "blackhole", "10.66.0.0/16", "table", "local"),
		machines.Command(ctx, "sysctl", "net.ipv4.icmp_ratemask=0"),
		c.asked.Command(ctx, "ip", "route", "add", "10.64.0.0/13", "via", "10.30.254.1"),
	)
}

// addClient creates the SSH key of the administrator, and the program lpower.
func (c *cluster) addClient(ctx context.Context) error {
	if err := os.Symlink(filepath.Join(c.Bin, "luna"), filepath.Join(c.Lab.Dir(), "lpower")); err != nil {
		return err
	}
	return runEach(c.asked.Command(ctx, "ssh-keygen", "-t", "ed25519", "-N", "", "-f", filepath.Join(c.Lab.Dir(), "key")))
}

func runEach(commands ...*exec.Cmd) error {
	for _, cmd := range commands {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, out)
		}
	}
	return nil
}

func (c *cluster) addImage(ctx context.Context) error {
	tree := filepath.Join(c.Lab.Dir(), "compute")
	for _, name := range []string{"boot/vmlinuz-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		path := filepath.Join(tree, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte("\n"), 0o644); err != nil {
			return err
		}
	}
	return c.luna(ctx, "osimage add compute -p "+tree, "osimage pack compute")
}

// addNodes gives each node a MAC address, a rack, and a variable with a value of its own.
func (c *cluster) addNodes(ctx context.Context) error {
	var nodes strings.Builder
	for i := 1; i <= c.nodes; i++ {
		mac := fmt.Sprintf("52:54:00:%02x:%02x:%02x", byte(i>>16), byte(i>>8), byte(i))
		fmt.Fprintf(&nodes, "  n%06d: {group: compute, mac: %q, tags: [rack%d], vars: {serial: s%d}}\n", i, mac, i/rackSize, i)
	}
	return c.apply(ctx, firstSettings+"nodes:\n"+nodes.String())
}

// boot sends the requests of installers that end with the given report.
func (c *cluster) boot(ctx context.Context, inv *inventory.Inventory, nodes []*inventory.Node, last plan.Report) error {
	image, _ := inv.OSImage("compute")
	version, _ := inv.BootVersion(image.ID)
	last.Version = version.ID
	last.Run = rand.Text()[:16]
	boots, ctx := errgroup.WithContext(ctx)
	boots.SetLimit(parallelBoots)
	for _, n := range nodes {
		boots.Go(func() error { return newInstaller(c.asked, inv, n).install(ctx, last) })
	}
	return boots.Wait()
}

func (c *cluster) awaitState(ctx context.Context, nodes int, states ...string) error {
	list := append([]string{"node", "list", "-o", "names"}, states...)
	return site.Until(ctx, 5*time.Minute, "the nodes are "+strings.Join(states, " or "), func() error {
		time.Sleep(time.Second) // each list reads all nodes
		names, err := c.asked.Luna(ctx, list...)
		if found := len(strings.Fields(names)); err == nil && found < nodes {
			return fmt.Errorf("%d of %d nodes", found, nodes)
		}
		return err
	})
}
