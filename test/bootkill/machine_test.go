package bootkill

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// machineTimeout limits the boot of an emulated machine, from power-on to the login prompt. The
// timeout includes one failed boot.
const machineTimeout = 12 * time.Minute

// step is a moment in the boot of a node.
type step struct {
	name string
	// at returns a function for one boot. The function is called for each packet and returns the
	// head serving the node when the step is reached, or nil.
	at func(node int) func(frame) *site.Head
	// silent disconnects the head before the kill, as in a power failure. The kernel of the head
	// then cannot close the TCP connections.
	silent bool
}

func (s step) silently() step {
	s.name, s.silent = s.name+" (power)", true
	return s
}

// when returns a step recognized by a single packet.
func when(name string, seen func(f frame, node int) bool) step {
	return step{name: name, at: func(node int) func(frame) *site.Head {
		return func(f frame) *site.Head {
			if seen(f, node) {
				return f.head
			}
			return nil
		}
	}}
}

// The steps of the firmware, the boot loader and the kernel.
var (
	// dhcp: iPXE has received the URL of the boot script, but has not requested the script.
	dhcp = when("dhcp", func(f frame, node int) bool { return acked(f, node, "://") })
	// tftp: the firmware has received some blocks of the iPXE file.
	tftp = when("tftp", func(f frame, node int) bool {
		data := []byte{0, 3, 0, 40} // opcode and number of the block (RFC 1350)
		return !f.tcp && f.sent() && f.to.Addr() == nodeAddr(node) && bytes.HasPrefix(f.payload, data)
	})
	// ipxe: iPXE requests the boot script.
	ipxe = when("ipxe", func(f frame, node int) bool { return f.gets(node, "GET", "/luna?step=discovery") })
	// kernel and initrd: the download of the file is in progress.
	kernel = step{name: "kernel", at: func(node int) func(frame) *site.Head { return middle(node, "vmlinuz", 2<<20) }}
	initrd = step{name: "initrd", at: func(node int) func(frame) *site.Head { return middle(node, "initrd", 2<<20) }}
)

// acked reports whether the head has just sent a DHCPACK to the node, with the given text in the
// boot file name.
func acked(f frame, node int, file string) bool {
	if f.tcp || !f.sent() || f.to.Port() != dhcpv4.ClientPort {
		return false
	}
	p, err := dhcpv4.FromBytes(f.payload)
	return err == nil && p.MessageType() == dhcpv4.MessageTypeAck && bytes.Equal(p.ClientHWAddr, nodeMAC(node)) &&
		strings.Contains(p.BootFileName, file)
}

// middle returns a function for download steps. The function returns the sending head after the
// node has received enough bytes of the file.
func middle(node int, file string, enough int) func(frame) *site.Head {
	request := regexp.MustCompile(`^GET /boot/[^/ ]+/` + file + `[ /?]`)
	var by *site.Head // the sender of the file
	sent := 0
	return func(f frame) *site.Head {
		switch {
		case !f.tcp:
		case f.from.Addr() == nodeAddr(node) && request.Match(f.payload):
			by, sent = f.head, 0
		case f.head == by && f.sent() && f.to.Addr() == nodeAddr(node):
			sent += len(f.payload)
		}
		if f.head == by && sent >= enough {
			return by
		}
		return nil
	}
}

// powerCycle describes a boot of an emulated machine. The test kills a head at each step, and
// starts the head again after another head has taken over.
type powerCycle struct {
	firmware lab.Firmware
	steps    []step
}

func (p powerCycle) name() string {
	var names []string
	for _, s := range p.steps {
		names = append(names, s.name)
	}
	return p.firmware.String() + " " + strings.Join(names, "+")
}

// bootMachine boots an emulated machine and kills heads at the given steps. The machine must reach
// the login prompt with the correct name and address, and a head must know the successful
// installation.
func bootMachine(t *testing.T, s *site.Site, w *wire, p powerCycle, number int) {
	ctx := labtest.Context(t, machineTimeout)
	must(t, bind(ctx, s, number))
	start := time.Now()
	since := func() string { return fmt.Sprintf("%6.1f s", time.Since(start).Seconds()) }
	node := nodeName(number)
	machine, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: node, MAC: nodeMAC(number), Firmware: p.firmware})
	must(t, err)
	defer machine.Kill()
	machine.Pause() // until the test watches the packets
	killed := make(chan error, 1)
	go func() { killed <- p.kill(ctx, t, s, w, machine, number, since) }()
	for _, pattern := range []string{`Luna: ` + node + ` boots compute`, `Linux version`, `OS-READY.*\n`} {
		line, err := machine.WaitFor(ctx, regexp.MustCompile(pattern))
		must(t, err)
		t.Logf("%s %s", since(), line)
		if want := fmt.Sprintf("hostname=%s.cluster addr=%s/16", node, nodeAddr(number)); strings.Contains(line, "OS-READY") && !strings.Contains(line, want) {
			t.Errorf("the machine reports %q, want %s", line, want)
		}
	}
	must(t, <-killed)
	must(t, waitForSuccess(ctx, s, nil, node))
	if n := strings.Count(machine.Console(), "iPXE initialising devices"); n > 1 {
		t.Logf("iPXE started %d times", n)
	}
}

// kill kills the serving head at each step, and starts the head again after the takeover.
// Between two steps the machine is paused, because a boot is faster than the start of a head.
func (p powerCycle) kill(ctx context.Context, t *testing.T, s *site.Site, w *wire, machine *lab.Machine, number int, since func() string) error {
	defer w.watch(nil)
	defer machine.Continue()
	for i, step := range p.steps {
		killed := w.killAt(ctx, t, step, number)
		machine.Continue()
		select {
		case d := <-killed:
			t.Logf("%s kill -9 of %s at %s", since(), d.head.Name, step.name)
			if err := w.waitForTakeover(ctx, d, number); err != nil {
				return err
			}
			if i < len(p.steps)-1 {
				machine.Pause()
			}
			t.Logf("%s another head serves the machine", since())
			if err := revive(ctx, s, d.head); err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("step %s was not observed: %w", step.name, context.Cause(ctx))
		}
	}
	return nil
}

// waitForTakeover waits until a head other than the killed head sends a packet to the node.
func (w *wire) waitForTakeover(ctx context.Context, d death, node int) error {
	on := make(chan struct{}, 1)
	w.watch(func(f frame) {
		offer := f.to.Port() == dhcpv4.ClientPort && bytes.Contains(f.payload, nodeMAC(node))
		if f.head != d.head && f.sent() && len(f.payload) > 0 && (offer || f.to.Addr() == nodeAddr(node)) {
			select {
			case on <- struct{}{}:
			default:
			}
		}
	})
	defer w.watch(nil)
	select {
	case <-on:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no further head serves %s: %w", nodeName(node), context.Cause(ctx))
	}
}

// testMachines boots an emulated machine for each power cycle in the list.
func testMachines(t *testing.T, s *site.Site, w *wire) {
	cycles := []powerCycle{
		{lab.BIOS, []step{dhcp}},
		{lab.UEFI, []step{dhcp}},
		{lab.UEFI, []step{tftp}},
		{lab.BIOS, []step{ipxe}},
		{lab.UEFI, []step{ipxe}},
		{lab.BIOS, []step{kernel}},
		{lab.UEFI, []step{initrd}},
		{lab.BIOS, []step{dhcp.silently(), kernel.silently()}},
		{lab.UEFI, []step{tftp.silently(), ipxe.silently(), initrd.silently()}},
	}
	for i, p := range cycles {
		t.Run(p.name(), func(t *testing.T) { bootMachine(t, s, w, p, firstMachine+i) })
	}
}
