// Command demo shows a complete deployment with the real programs. Three heads form a cluster and
// build a small Debian image. An emulated machine boots from the image by PXE, together with four
// simulated nodes. During the downloads, the demo kills the head holding DHCP. The exit status is 0
// only if the five nodes have the image and the machine reaches the login prompt with the correct
// name and address.
//
// With -timeline, the demo boots only the emulated machine, and prints the duration of each stage.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

const (
	simulated   = 4  // number of simulated nodes
	rate        = 20 // link speed of a simulated node in Mbit/s; a low speed makes the download long enough for the kill
	bootTimeout = 10 * time.Minute
)

func main() {
	timeline := flag.Bool("timeline", false, "boot a single machine and print the duration of each stage")
	bin := flag.String("bin", "", "use the programs in `DIR`, such as those of an earlier release")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *bin, *timeline); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// demo contains the cluster and the start time of the demo.
type demo struct {
	*site.Site
	start   time.Time
	tree    string
	machine *lab.Machine
}

// head returns one of the heads, for any number of heads.
func (d *demo) head(i int) *site.Head { return d.Heads[i%len(d.Heads)] }

// say prints a message with the time since the start.
func (d *demo) say(format string, args ...any) {
	fmt.Printf("%6.1f s  %s\n", time.Since(d.start).Seconds(), fmt.Sprintf(format, args...))
}

func run(ctx context.Context, bin string, timeline bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	d := &demo{start: time.Now()}
	if bin == "" {
		if bin, err = site.Bin(); err != nil {
			return err
		}
	}
	d.say("the operating system: a small Debian 12 (built once, then cached)")
	log := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return a
	}}))
	if d.tree, err = lab.DebianTree(ctx, log); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("/var/tmp", "luna-demo-")
	if err != nil {
		return err
	}
	l, err := lab.New(ctx, dir, "demo")
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, l.Close())
		if err != nil {
			fmt.Printf("logs and consoles are in %s\n", dir)
			return
		}
		os.RemoveAll(dir)
	}()
	boot := d.boot
	if timeline {
		boot = d.timeline
	}
	if d.Site, err = site.New(ctx, l, bin, 3); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{d.mesh, d.image, d.inventory, boot} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) mesh(ctx context.Context) error {
	d.say("three heads, h1 h2 h3: luna cluster init, then luna head invite and luna join")
	if err := d.Mesh(ctx); err != nil {
		return err
	}
	holder, err := d.ServeDHCP(ctx)
	if err != nil {
		return err
	}
	d.say("the mesh is one; %s answers DHCP on network cluster", holder.Name)
	return d.show(ctx, d.head(2), "head", "list")
}

// show runs a luna command and prints the output.
func (d *demo) show(ctx context.Context, h *site.Head, args ...string) error {
	out, err := h.Luna(ctx, args...)
	if err != nil {
		return err
	}
	fmt.Printf("\n%s# luna %s\n%s\n\n", h.Name, strings.Join(args, " "), out)
	return nil
}

func (d *demo) image(ctx context.Context) error {
	h := d.Heads[0]
	if _, err := h.Luna(ctx, "osimage", "add", "-n", "compute", "-p", d.tree); err != nil {
		return err
	}
	if _, err := h.Luna(ctx, "osimage", "change", "compute", "--kernopts", "console=ttyS0"); err != nil {
		return err
	}
	d.say("h1 builds the image")
	version, err := h.Luna(ctx, "osimage", "build", "compute")
	if err != nil {
		return err
	}
	var o struct {
		Versions []struct {
			ID    string   `json:"id"`
			Size  int64    `json:"size"`
			Heads []string `json:"heads"`
		} `json:"versions"`
	}
	err = site.Until(ctx, time.Minute, "all heads hold the image", func() error {
		if err := d.head(1).JSON(ctx, &o, "osimage", "show", "compute"); err != nil {
			return err
		}
		if len(o.Versions) != 1 || len(o.Versions[0].Heads) != len(d.Heads) {
			return fmt.Errorf("held by %v", o.Versions)
		}
		return nil
	})
	if err != nil {
		return err
	}
	d.say("version %s, %d MiB, is on %s", version, o.Versions[0].Size>>20, strings.Join(o.Versions[0].Heads, ", "))
	return nil
}

func (d *demo) inventory(ctx context.Context) error {
	if _, err := d.head(1).Luna(ctx, "group", "add", "-n", "compute", "-o", "compute", "-N", "cluster"); err != nil {
		return err
	}
	if _, err := d.head(2).Luna(ctx, "node", "add", "-g", "compute", "-n", fmt.Sprintf("node[001-%03d]", simulated+1)); err != nil {
		return err
	}
	for i := range simulated + 1 {
		if _, err := d.head(i).Luna(ctx, "node", "change", nodeName(i), "--mac", nodeMAC(i).String()); err != nil {
			return err
		}
	}
	return d.show(ctx, d.Heads[0], "node", "list")
}

func nodeName(i int) string { return fmt.Sprintf("node%03d", i+1) }

func nodeMAC(i int) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(i + 1)} }

// boot boots the nodes and kills a head during the downloads.
func (d *demo) boot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	var err error
	d.machine, err = d.Lab.Machine(ctx, lab.MachineConfig{Name: nodeName(0), MAC: nodeMAC(0)})
	if err != nil {
		return err
	}
	d.say("node001, a machine in QEMU with a BIOS, is switched on")
	group, groupCtx := errgroup.WithContext(ctx)
	installing := make(chan struct{})
	group.Go(func() error { return d.watchMachine(groupCtx, installing) })
	group.Go(func() error {
		select {
		case <-groupCtx.Done():
			return groupCtx.Err()
		case <-installing:
		}
		for i := 1; i <= simulated; i++ {
			group.Go(func() error { return d.bootSimulated(groupCtx, i) })
		}
		return d.killHolder(groupCtx)
	})
	if err := group.Wait(); err != nil {
		return err
	}
	reachable := d.Heads[0]
	if !reachable.Agent.Running() {
		reachable = d.Other(reachable)
	}
	if err := d.show(ctx, reachable, "head", "list"); err != nil {
		return err
	}
	d.say("done: five nodes have the image, although a head failed")
	return nil
}

// watchMachine follows the console of the machine until the login prompt.
func (d *demo) watchMachine(ctx context.Context, installing chan struct{}) error {
	for _, step := range []struct {
		pattern, text string
	}{
		{`Linux version`, "node001: iPXE has fetched kernel and initrd; Linux starts"},
		{`received the plan`, "node001: the installer has its plan and joins the swarm"},
		{`install.success`, "node001: the image is unpacked; the OS starts"},
	} {
		if _, err := d.machine.WaitFor(ctx, regexp.MustCompile(step.pattern)); err != nil {
			return fmt.Errorf("node001: %w", err)
		}
		d.say("%s", step.text)
		if step.pattern == `received the plan` {
			close(installing)
		}
	}
	line, err := d.machine.WaitFor(ctx, regexp.MustCompile(`OS-READY.*\n`))
	if err != nil {
		return fmt.Errorf("node001: %w", err)
	}
	if !strings.Contains(line, "hostname=node001") || !strings.Contains(line, "addr=10.30.0.1/16") {
		return fmt.Errorf("node001 has the wrong name or address: %s", line)
	}
	prompt := regexp.MustCompile(`node001\S* login:`)
	if !prompt.MatchString(d.machine.Console()) { // the prompt can appear before the line OS-READY
		if _, err := d.machine.WaitFor(ctx, prompt); err != nil {
			return fmt.Errorf("node001: %w", err)
		}
	}
	d.say("node001: at its login prompt: %s", prompt.FindString(d.machine.Console()))
	return nil
}

// bootSimulated boots a simulated node and installs the image.
func (d *demo) bootSimulated(ctx context.Context, i int) error {
	name := nodeName(i)
	fail := func(err error) error { return fmt.Errorf("%s: %w", name, err) }
	n, err := d.Lab.Node(ctx, lab.NodeConfig{Name: name, MAC: nodeMAC(i), RateMbit: rate})
	if err != nil {
		return fail(err)
	}
	booted, err := n.Boot(ctx)
	if err != nil {
		return fail(err)
	}
	d.say("%s: %s from %s, %s, kernel and initrd are there", name, booted.Lease.Address, booted.Lease.Server, booted.Loader)
	root := filepath.Join(d.Lab.Dir(), name+"-root")
	if err := os.Mkdir(root, 0o755); err != nil {
		return fail(err)
	}
	p, err := n.Install(booted, filepath.Join(d.Bin, "luna-install"), root, "--once")
	if err != nil {
		return fail(err)
	}
	if err := p.Wait(ctx); err != nil {
		return fail(fmt.Errorf("%w: see %s", err, p.Log()))
	}
	if err := site.SameTree(d.tree, root, writtenByInstaller...); err != nil {
		return fail(err)
	}
	d.say("%s: has the whole image, equal to the tree", name)
	return nil
}

// writtenByInstaller lists the files written by the installer for each node.
var writtenByInstaller = []string{"etc/hostname", "etc/machine-id", "etc/fstab"}

// killHolder kills the head holding DHCP in the middle of the downloads, and reports the new
// holder.
func (d *demo) killHolder(ctx context.Context) error {
	err := site.Until(ctx, bootTimeout, "a node is in the middle of its download", func() error {
		for i := range simulated {
			stage, percent, err := d.Heads[0].Stage(ctx, nodeName(i+1))
			if err != nil {
				return err
			}
			if stage == "install.download" && percent > 15 {
				return nil
			}
		}
		return errors.New("not yet")
	})
	if err != nil {
		return err
	}
	holder, err := d.Holder(ctx, d.Heads[0])
	if err != nil {
		return err
	}
	d.say("kill -9 of %s, which holds DHCP", holder.Name)
	killed := time.Now()
	holder.Agent.Kill9()
	reachable := d.Other(holder)
	var next *site.Head
	err = site.Until(ctx, 30*time.Second, "another head holds DHCP", func() error {
		if next, err = d.Holder(ctx, reachable); err == nil && next == holder {
			err = errors.New("still the dead one")
		}
		return err
	})
	if err != nil {
		return err
	}
	d.say("%s answers DHCP now, %.1f s after the kill", next.Name, time.Since(killed).Seconds())
	unknown, err := d.Lab.Node(ctx, lab.NodeConfig{Name: "stranger"})
	if err != nil {
		return err
	}
	lease, err := unknown.DHCP(ctx, true)
	if err != nil {
		return fmt.Errorf("a new machine gets no address after the kill: %w", err)
	}
	d.say("a machine that nobody knows gets %s from %s", lease.Address, lease.Server)
	return nil
}
