package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Host is a network namespace with network cards. Files and processes are shared with the machine that runs the lab.
type Host struct {
	lab       *Lab
	name      string
	namespace string
	links     []*link
}

// Host creates a host with one card, eth0, on the network "lan".
func (l *Lab) Host(ctx context.Context, hostName string, addresses ...netip.Prefix) (*Host, error) {
	return l.HostWith(ctx, hostName, NIC{Addresses: addresses})
}

// HostWith creates a host with the cards eth0, eth1 and so on.
func (l *Lab) HostWith(ctx context.Context, hostName string, nics ...NIC) (*Host, error) {
	h := &Host{lab: l, name: hostName, namespace: l.prefix + "." + hostName}
	if err := l.addHost(h); err != nil {
		return nil, err
	}
	err := ip(ctx, "", "netns add "+h.namespace)
	if err == nil {
		err = ip(ctx, h.namespace, "link set lo up")
	}
	for i, nic := range nics {
		if err != nil {
			break
		}
		var k *link
		k, err = l.connect(ctx, h, i, nic)
		h.links = append(h.links, k)
	}
	if err != nil {
		return nil, fmt.Errorf("lab: make host %s: %w", hostName, err)
	}
	return h, nil
}

// addHost reserves the name of the host.
func (l *Lab) addHost(h *Host) error {
	if !name.MatchString(h.name) || h.name == "switch" {
		return fmt.Errorf("lab: host %q: want 1 to 11 lower-case letters, digits and dashes, and not \"switch\"", h.name)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return errClosed
	}
	if l.hosts[h.name] != nil || l.machines[h.name] != nil {
		return fmt.Errorf("lab: %s exists already", h.name)
	}
	l.hosts[h.name] = h
	return nil
}

// Name returns the name of the host in the lab.
func (h *Host) Name() string { return h.name }

// Namespace returns the name of the network namespace, for example for "ip -n NAMESPACE address".
func (h *Host) Namespace() string { return h.namespace }

// MAC returns the address of the first card.
func (h *Host) MAC() net.HardwareAddr { return h.links[0].mac }

// Limit sets the rate of all cards in both directions, in Mbit/s.
func (h *Host) Limit(ctx context.Context, rateMbit int) error {
	return h.each(ctx, "limit", func(k *link, ctx context.Context) error {
		k.rate = rateMbit
		return k.restore(ctx)
	})
}

// Cut disconnects the cables of the host. The cards lose their link.
func (h *Host) Cut(ctx context.Context) error { return h.each(ctx, "cut", (*link).cut) }

// Mute drops packets from the host. The host still receives packets.
func (h *Host) Mute(ctx context.Context) error {
	return h.each(ctx, "mute", func(k *link, ctx context.Context) error {
		return k.queue(ctx, k.namespace, k.card, false)
	})
}

// Deafen drops packets to the host. The host can still send packets.
func (h *Host) Deafen(ctx context.Context) error {
	return h.each(ctx, "deafen", func(k *link, ctx context.Context) error {
		return k.queue(ctx, k.lab.bridges(), k.port, false)
	})
}

// Heal reverts Cut, Mute and Deafen.
func (h *Host) Heal(ctx context.Context) error { return h.each(ctx, "heal", (*link).restore) }

// each calls do for every link of the host and returns the joined errors.
func (h *Host) each(ctx context.Context, verb string, do func(*link, context.Context) error) error {
	var errs []error
	for _, k := range h.links {
		errs = append(errs, do(k, ctx))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("lab: %s %s: %w", verb, h.name, err)
	}
	return nil
}

// Command returns a command that runs on the host in a new process group. The process group is killed when the context
// ends or when the current process ends.
//
// Only the network is separate: /sys shows the network cards of the machine that runs the lab.
func (h *Host) Command(ctx context.Context, argv ...string) *exec.Cmd {
	return inNamespace(ctx, h.namespace, argv)
}

// inNamespace returns a command that runs in a namespace. nsenter does not fork, so the process ID is the ID of the
// program.
func inNamespace(ctx context.Context, namespace string, argv []string) *exec.Cmd {
	args := append([]string{"--net=" + filepath.Join(namespaces, namespace), "--"}, argv...)
	cmd := exec.CommandContext(ctx, "nsenter", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second // timeout for pipes that are still open in child processes
	return cmd
}

// Do calls f on a thread in the network of the host. Sockets that f opens stay in this network. Goroutines that f
// starts run outside of the network.
func (h *Host) Do(f func() error) (err error) {
	runtime.LockOSThread()
	outside, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("lab: %w", err)
	}
	defer outside.Close()
	inside, err := os.Open(filepath.Join(namespaces, h.namespace))
	if err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("lab: enter %s: %w", h.name, err)
	}
	defer inside.Close()
	if err := unix.Setns(int(inside.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("lab: enter %s: %w", h.name, err)
	}
	defer func() {
		// The thread must return to the old namespace. If a locked thread ends, processes that were started by the
		// thread are killed (Pdeathsig).
		if back := unix.Setns(int(outside.Fd()), unix.CLONE_NEWNET); back != nil {
			panic(fmt.Sprintf("lab: a thread is lost on the network of %s: %v", h.name, back))
		}
		runtime.UnlockOSThread()
	}()
	return f()
}

// Dial connects from the host to a numeric address. Dial has the signature of [net.Dialer.DialContext].
func (h *Host) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if _, err := netip.ParseAddrPort(address); err != nil && network != "unix" {
		return nil, fmt.Errorf("lab: dial from %s: %w (names are not resolved here)", h.name, err)
	}
	err = h.Do(func() error {
		dialer := net.Dialer{Timeout: 10 * time.Second}
		conn, err = dialer.DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Listen opens a TCP listener on the host.
func (h *Host) Listen(address string) (listener net.Listener, err error) {
	err = h.Do(func() error {
		listener, err = net.Listen("tcp", address)
		return err
	})
	return listener, err
}

// HTTP returns an HTTP client that connects from the host, without keep-alive.
func (h *Host) HTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext:           h.Dial,
		DisableKeepAlives:     true,
		ResponseHeaderTimeout: 20 * time.Second,
	}}
}
