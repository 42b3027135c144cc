package manual

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

const bmcUser, bmcPassword = "admin", "Sesame-1"

// A machine sends the packets of a network boot, and runs the real installer with the scripts. It starts no kernel, but only the
// sshd of the installed system. Scripts see the disks of the test's host, so they must not write to a device.
type machine struct {
	*lab.Node
	c   *cluster
	bmc *bmcsim.Sim
}

func bmcAddress(high, low byte) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 31, high, low}), 16)
}

// addMachine creates a machine that is off. Number 1 has the MAC address 52:54:00:00:00:01, and its BMC has 10.31.0.1.
func (c *cluster) addMachine(number byte) *machine {
	name := fmt.Sprintf("node%03d", number)
	n, err := c.Lab.Node(c.Context(), lab.NodeConfig{Name: name, MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, number}})
	c.must(err)
	address := bmcAddress(0, number)
	board, err := c.Lab.HostWith(c.Context(), name+"bmc", lab.NIC{Network: "ipmi", Addresses: []netip.Prefix{address}})
	c.must(err)
	m := &machine{Node: n, c: c, bmc: bmcsim.StartOn(c, board, netip.AddrPortFrom(address.Addr(), 623), bmcUser, bmcPassword)}
	c.machines[name] = m
	c.Cleanup(inBackground(c.Context(), m.obeyBMC))
	return m
}

// boot switches the machines of the first n nodes on, and waits until these nodes are up and accept logins.
func (c *cluster) boot(n byte) {
	for i := range n {
		c.addMachine(i + 1).bmc.SetPower(true)
	}
	c.sh(fmt.Sprintf("luna boot node[001-%03d]", n))
	for i := range n {
		c.until(fmt.Sprintf("ssh node%03d true", i+1))
	}
}

// inBackground calls f. The returned function cancels the call, and waits for its end.
func inBackground(ctx context.Context, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		f(ctx)
	}()
	return func() {
		cancel()
		<-ended
	}
}

// obeyBMC starts and stops the system when the power changes, and at each reset. The power button switches the machine off.
func (m *machine) obeyBMC(ctx context.Context) {
	type state struct {
		on            bool
		interruptions int
	}
	var before state
	presses := 0
	stop := func() {}
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) { // poll interval
		var now state
		pressed := 0
		for _, call := range m.bmc.Calls() {
			switch call {
			case "reset 1", "power 0":
				now.interruptions++
			case "shutdown 1":
				pressed++
			}
		}
		if pressed > presses {
			presses = pressed
			m.bmc.SetPower(false)
		}
		now.on = m.bmc.Power() // after the calls, or "power 0" could look like a reset
		if now == before {
			continue
		}
		before = now
		stop()
		_ = m.Command(ctx, "ip", "-4", "address", "flush", "eth0").Run() // fails only at the end of the test
		if now.on {
			stop = inBackground(ctx, func(ctx context.Context) {
				err := errReboot
				for errors.Is(err, errReboot) {
					err = m.run(ctx)
				}
				m.c.Logf("%s has stopped: %v", m.Name(), err) // some examples show a failed boot
			})
		}
	}
	stop()
}

var errReboot = errors.New("the system reboots")

// startSystem runs sshd in the installed system $1, as the first process. Its systemctl reboot leaves the file /reboot, and ends sshd.
const startSystem = `
mount --bind "$1" "$1" && cd "$1"
hostname -F etc/hostname
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs run && mkdir run/sshd
mount -t tmpfs -o mode=755 tmpfs dev
mknod -m 666 dev/null c 1 3 && mknod -m 666 dev/urandom c 1 9
mount -t tmpfs -o mode=755 tmpfs usr/local/sbin
printf '%s\n' '#!/bin/sh' '[ "$1" = reboot ] || exec /bin/systemctl "$@"' 'touch /reboot; kill 1' >usr/local/sbin/systemctl
chmod +x usr/local/sbin/systemctl
exec chroot . /usr/sbin/sshd -D -e
`

// run boots the machine, and returns when its system ends.
func (m *machine) run(ctx context.Context) error {
	booted, err := m.Boot(ctx)
	if err != nil {
		return err
	}
	root, err := os.MkdirTemp(m.c.Lab.Dir(), m.Name())
	if err != nil {
		return err
	}
	defer os.RemoveAll(root)
	installer, err := m.Install(booted, filepath.Join(m.c.Bin, "luna-install"), root, "--once", "--scripts")
	if err != nil {
		return err
	}
	defer installer.Kill9()
	if err := installer.Wait(ctx); err != nil {
		return err
	}
	out, err := m.Command(ctx, "unshare", "--mount", "--uts", "--pid", "--fork", "sh", "-ec", startSystem, "sh", root).CombinedOutput()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, err := os.Stat(root + "/reboot"); err == nil {
		return cmp.Or(m.Command(ctx, "ip", "-4", "address", "flush", "eth0").Run(), errReboot)
	}
	return fmt.Errorf("sshd: %w: %s", err, out)
}
