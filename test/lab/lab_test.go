package lab_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// eventually waits until the condition is true.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	ctx := labtest.Context(t, 20*time.Second)
	for !condition() {
		select {
		case <-ctx.Done():
			t.Fatalf("not within 20 s: %s", what)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func host(t *testing.T, l *lab.Lab, name, address string) *lab.Host {
	t.Helper()
	h, err := l.Host(t.Context(), name, netip.MustParsePrefix(address))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// namesOf returns the network namespaces of a lab.
func namesOf(t *testing.T, l *lab.Lab, h *lab.Host) []string {
	t.Helper()
	prefix, _, _ := strings.Cut(h.Namespace(), ".")
	paths, err := filepath.Glob("/run/netns/" + prefix + ".*")
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// listen starts a TCP echo server on the host.
func listen(t *testing.T, h *lab.Host, address string) {
	t.Helper()
	listener, err := h.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()
}

// connects reports whether a connection to the address succeeds within 0.5 s.
func connects(from *lab.Host, address string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	conn, err := from.Dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

func TestHostsAndNetworks(t *testing.T) {
	before := machineLinks(t)
	l := labtest.New(t, "come")
	a := host(t, l, "a", "10.99.0.1/24")
	b, err := l.HostWith(t.Context(), "b",
		lab.NIC{MAC: net.HardwareAddr{2, 0, 0, 0, 0, 9}, Addresses: []netip.Prefix{netip.MustParsePrefix("10.99.0.2/24")}},
		lab.NIC{Network: "mgmt", Addresses: []netip.Prefix{netip.MustParsePrefix("fd99::2/64")}})
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.HostWith(t.Context(), "c", lab.NIC{Network: "mgmt", Addresses: []netip.Prefix{netip.MustParsePrefix("fd99::3/64")}})
	if err != nil {
		t.Fatal(err)
	}
	if got := b.MAC().String(); got != "02:00:00:00:00:09" {
		t.Errorf("MAC is %s", got)
	}
	listen(t, b, ":80")
	if !connects(a, "10.99.0.2:80") || !connects(c, "[fd99::2]:80") {
		t.Error("hosts in the same network cannot connect")
	}
	if connects(c, "10.99.0.2:80") {
		t.Error("hosts in different networks can connect")
	}
	if _, err := a.Dial(t.Context(), "tcp", "b:80"); err == nil {
		t.Error("Dial accepted a host name")
	}
	if _, err := l.Host(t.Context(), "a"); err == nil {
		t.Error("a second host of the same name was made")
	}
	if got := len(namesOf(t, l, a)); got != 4 {
		t.Errorf("%d namespaces, want 4", got)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if left := namesOf(t, l, a); left != nil {
		t.Errorf("left after Close: %v", left)
	}
	if err := l.Close(); err != nil {
		t.Errorf("second Close: %v", err)
	}
	if _, err := l.Host(t.Context(), "d"); err == nil {
		t.Error("a closed lab made a host")
	}
	if after := machineLinks(t); after != before {
		t.Errorf("the network of the machine has changed: before %s, after %s", before, after)
	}
}

// machineLinks returns the network interfaces of the machine that runs the test.
func machineLinks(t *testing.T) string {
	t.Helper()
	entries, err := os.ReadDir("/sys/class/net")
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(entries)
}

func TestNames(t *testing.T) {
	l := labtest.New(t, "names")
	for _, name := range []string{"", "A", "1a", "far-too-long", "switch", "a/b", "a.b"} {
		if _, err := l.Host(t.Context(), name); err == nil {
			t.Errorf("a host %q was made", name)
		}
	}
	if _, err := lab.New(t.Context(), t.TempDir(), "names"); err == nil || !strings.Contains(err.Error(), "in use by a living lab") {
		t.Errorf("a second lab of the same name: %v", err)
	}
	second := labtest.New(t, "names2")
	host(t, l, "a", "10.99.0.1/24")
	host(t, second, "a", "10.99.0.1/24") // labs can use the same names and addresses
}

func TestCutMuteDeafenHeal(t *testing.T) {
	l := labtest.New(t, "cut")
	ctx := labtest.Context(t, time.Minute)
	for name, rate := range map[string]int{"plain": 0, "shaped": 100} {
		t.Run(name, func(t *testing.T) {
			a, err := l.HostWith(ctx, name+"a", lab.NIC{Addresses: []netip.Prefix{netip.MustParsePrefix("10.99.0.1/24")}, RateMbit: rate, Network: name})
			if err != nil {
				t.Fatal(err)
			}
			b, err := l.HostWith(ctx, name+"b", lab.NIC{Addresses: []netip.Prefix{netip.MustParsePrefix("10.99.0.2/24")}, RateMbit: rate, Network: name})
			if err != nil {
				t.Fatal(err)
			}
			listen(t, b, ":80")
			for verb, do := range map[string]func(context.Context) error{"cut": b.Cut, "mute": b.Mute, "deafen": b.Deafen} {
				if !connects(a, "10.99.0.2:80") {
					t.Fatalf("before %s: the host does not answer", verb)
				}
				if err := do(ctx); err != nil {
					t.Fatal(err)
				}
				if connects(a, "10.99.0.2:80") {
					t.Errorf("after %s: the host answers", verb)
				}
				if err := b.Heal(ctx); err != nil {
					t.Fatal(err)
				}
				eventually(t, "answer after heal of "+verb, func() bool { return connects(a, "10.99.0.2:80") })
			}
			oneWay(t, a, b)
		})
	}
}

// oneWay verifies that a host receives packets after Mute and sends packets after Deafen.
func oneWay(t *testing.T, a, b *lab.Host) {
	t.Helper()
	ctx := labtest.Context(t, 20*time.Second)
	for _, test := range []struct {
		breaks   func(context.Context) error
		from, to *lab.Host
		address  string
	}{{b.Mute, a, b, "10.99.0.2:9"}, {b.Deafen, b, a, "10.99.0.1:9"}} {
		var conn net.PacketConn
		err := test.to.Do(func() (err error) { conn, err = net.ListenPacket("udp", ":9"); return err })
		if err != nil {
			t.Fatal(err)
		}
		sender, err := test.from.Dial(ctx, "udp", test.address)
		if err != nil {
			t.Fatal(err)
		}
		if !connects(test.from, "10.99.0.2:80") && !connects(a, "10.99.0.2:80") { // both hosts know the MAC address of the peer
			t.Fatal("not connected")
		}
		if err := test.breaks(ctx); err != nil {
			t.Fatal(err)
		}
		if _, err := sender.Write([]byte("heard")); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 16)
		if err := conn.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if n, _, err := conn.ReadFrom(buf); err != nil || string(buf[:n]) != "heard" {
			t.Errorf("no packet in the open direction: %v", err)
		}
		conn.Close()
		sender.Close()
		if err := b.Heal(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRate(t *testing.T) {
	l := labtest.New(t, "rate")
	ctx := labtest.Context(t, time.Minute)
	a := host(t, l, "a", "10.99.0.1/24")
	b, err := l.HostWith(ctx, "b", lab.NIC{Addresses: []netip.Prefix{netip.MustParsePrefix("10.99.0.2/24")}, RateMbit: 20})
	if err != nil {
		t.Fatal(err)
	}
	listen(t, b, ":80")
	conn, err := a.Dial(ctx, "tcp", "10.99.0.2:80")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const size = 4 << 20 // 1.7 s at 20 Mbit/s, both directions at the same time
	start := time.Now()
	go conn.Write(make([]byte, size))
	if _, err := io.CopyN(io.Discard, conn, size); err != nil {
		t.Fatal(err)
	}
	took := time.Since(start)
	rate := size * 8 / took.Seconds() / 1e6
	t.Logf("%.1f Mbit/s", rate)
	if rate > 22 {
		t.Errorf("%.1f Mbit/s through a card of 20", rate)
	}
	if rate < 8 { // a lower limit of 8 allows for a busy machine
		t.Errorf("only %.1f Mbit/s through a card of 20", rate)
	}
}

func TestProcesses(t *testing.T) {
	l := labtest.New(t, "procs")
	a := host(t, l, "a", "10.99.0.1/24")
	ctx := labtest.Context(t, time.Minute)

	out, err := a.Command(ctx, "ip", "-brief", "-4", "address").Output()
	if err != nil || !strings.Contains(string(out), "10.99.0.1/24") {
		t.Errorf("ip address on the host: %q, %v", out, err)
	}

	p, err := a.Start("sayer", "sh", "-c", "echo one; echo two >&2; exit 3")
	if err != nil {
		t.Fatal(err)
	}
	err = p.Wait(ctx)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 3 || !strings.Contains(err.Error(), "two") {
		t.Errorf("Wait: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(l.Dir(), "a-sayer.log")); err != nil || string(text) != "one\ntwo\n" {
		t.Errorf("log: %q, %v", text, err)
	}

	p, err = a.Start("sleeper", "sleep", "600")
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(syscall.SIGTERM, 10*time.Second); err != nil || p.Running() {
		t.Errorf("Stop: %v", err)
	}

	p, err = a.Start("stubborn", "sh", "-c", "trap '' TERM; echo ready; while :; do sleep 0.1; done")
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "stubborn is ready", func() bool { text, _ := os.ReadFile(p.Log()); return len(text) > 0 })
	if err := p.Stop(syscall.SIGTERM, 100*time.Millisecond); err == nil || p.Running() {
		t.Errorf("Stop of a process that ignores the signal: %v", err)
	}

	// Not a shell loop with sleep: a shell in vfork(2) has the state D instead of T until the child continues.
	p, err = a.Start("counter", "busybox", "ping", "-i", "0.01", "10.99.0.1")
	if err != nil {
		t.Fatal(err)
	}
	size := func() int { text, _ := os.ReadFile(p.Log()); return len(text) }
	eventually(t, "counter counts", func() bool { return size() > 0 })
	p.Pause()
	eventually(t, "counter pauses", func() bool { return stateOf(p.Pid()) == "T" })
	paused := size()
	p.Continue()
	eventually(t, "counter goes on", func() bool { return size() > paused })
	p.Kill9()
	if p.Running() {
		t.Error("runs after Kill9")
	}
}

// stateOf returns the state of a process, see ps(1).
func stateOf(pid int) string {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	_, rest, _ := bytes.Cut(stat, []byte(") "))
	return string(rest[:1])
}

func TestCloseKillsAll(t *testing.T) {
	l := labtest.New(t, "kill")
	a := host(t, l, "a", "10.99.0.1/24")
	// A daemon with a new session and a dead parent is still in the network of the host.
	p, err := a.Start("parent", "sh", "-c", "setsid sleep 601 & echo $!; sleep 602")
	if err != nil {
		t.Fatal(err)
	}
	var pid int
	eventually(t, "the daemon runs", func() bool {
		text, _ := os.ReadFile(p.Log())
		_, err := fmt.Sscan(string(text), &pid)
		return err == nil
	})
	start := time.Now()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	t.Logf("closed in %s", time.Since(start).Round(time.Millisecond))
	if p.Running() {
		t.Error("the process runs after Close")
	}
	eventually(t, "the daemon is dead", func() bool { s := stateOf(pid); return s == "" || s == "Z" })
}

// TestRemoveCrashedLab verifies that a new lab removes the remains of a lab whose process was killed. The programs of
// the old lab end with the process.
func TestRemoveCrashedLab(t *testing.T) {
	if dir := os.Getenv("LUNA_LAB_CRASH"); dir != "" {
		crash(t, dir)
	}
	labtest.RequireRoot(t)
	cmd := exec.Command(os.Args[0], "-test.run=^TestRemoveCrashedLab$")
	cmd.Env = append(os.Environ(), "LUNA_LAB_CRASH="+t.TempDir())
	out, err := cmd.Output()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("the child process was not killed: %v: %s", err, out)
	}
	found := regexp.MustCompile(`namespace=(\S+) pid=(\d+)`).FindStringSubmatch(string(out))
	if found == nil {
		t.Fatalf("the output of the child process has no namespace: %s", out)
	}
	var pid int
	if _, err := fmt.Sscan(found[2], &pid); err != nil {
		t.Fatal(err)
	}
	eventually(t, "its program is dead", func() bool { s := stateOf(pid); return s == "" || s == "Z" })
	if _, err := os.Stat("/run/netns/" + found[1]); err != nil {
		t.Fatalf("the namespace does not exist before the new lab: %v", err)
	}
	labtest.New(t, "sweeper")
	if _, err := os.Stat("/run/netns/" + found[1]); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the namespace still exists: %v", err)
	}
}

// crash creates a lab, prints its contents and kills the current process.
func crash(t *testing.T, dir string) {
	t.Helper()
	l, err := lab.New(t.Context(), dir, "crash")
	if err != nil {
		t.Fatal(err)
	}
	h := host(t, l, "a", "10.99.0.1/24")
	p, err := h.Start("sleeper", "sleep", "603")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("namespace=%s pid=%d\n", h.Namespace(), p.Pid())
	syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// TestSwitchKeepsItsAddress verifies that a new machine does not make the ARP entries for the SNMP agent of its switch wrong.
func TestSwitchKeepsItsAddress(t *testing.T) {
	l := labtest.New(t, "switch")
	prefix, _, _ := strings.Cut(host(t, l, "a", "10.99.0.1/24").Namespace(), ".")
	onSwitch := func(script string) string {
		out, err := exec.CommandContext(t.Context(), "ip", "netns", "exec", prefix+".switch", "sh", "-ec", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		return string(out)
	}
	before := onSwitch("cat /sys/class/net/br-lan/address")
	onSwitch("ip link add low address 02:00:00:00:00:01 master br-lan type veth")
	if after := onSwitch("cat /sys/class/net/br-lan/address"); after != before {
		t.Errorf("the address has changed from %q to %q", before, after)
	}
}
