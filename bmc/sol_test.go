package bmc_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

// serialPort returns a BMC with a serial port, and the side of the machine.
func serialPort(t *testing.T) (*bmcsim.Sim, net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := bmcsim.StartConsole(t, bmcsim.Local, loopback, user, password, l.Addr().String())
	machine, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { machine.Close() })
	return s, machine
}

// consoles runs a Consoles until the end of the test.
func consoles(t *testing.T) *bmc.Consoles {
	t.Helper()
	all, err := bmc.NewConsoles()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- all.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return all
}

// recorder records the output of a console.
type recorder struct {
	mu    sync.Mutex
	text  bytes.Buffer
	ended chan error
}

func newRecorder() *recorder { return &recorder{ended: make(chan error, 1)} }

func (r *recorder) write(data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text.Write(data)
}

func (r *recorder) end(err error) { r.ended <- err }

func (r *recorder) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

// expect waits until the output is complete.
func (r *recorder) expect(t *testing.T, want string, within time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for len(r.String()) < len(want) {
		select {
		case <-tick.C:
		case err := <-r.ended:
			t.Fatalf("the console ended: %v", err)
		case <-ctx.Done():
			t.Fatalf("received %d of %d bytes after %s", len(r.String()), len(want), within)
		}
	}
	if got := r.String(); got != want {
		t.Errorf("received %d bytes, want %d, or the bytes differ", len(got), len(want))
	}
}

// numbered returns numbered lines.
func numbered(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "[%5d.000000] line %d\r\n", i, i)
	}
	return b.String()
}

// send sends text to the machine, and checks what arrives.
func send(t *testing.T, c *bmc.Console, machine net.Conn, text string) {
	t.Helper()
	go func() {
		for rest := []byte(text); len(rest) > 0 && !c.Closed(); {
			if n := c.Send(rest); n > 0 {
				rest = rest[n:]
			}
		}
	}()
	_ = machine.SetReadDeadline(time.Now().Add(30 * time.Second))
	got := make([]byte, len(text))
	if n, err := io.ReadFull(machine, got); err != nil || string(got) != text {
		t.Errorf("the machine received %d of %d bytes, or different bytes: %v", n, len(text), err)
	}
}

// TestConsole sends data in both directions, and replaces a session.
func TestConsole(t *testing.T) {
	t.Parallel()
	s, machine := serialPort(t)
	all := consoles(t)
	first := newRecorder()
	c, err := all.Open(t.Context(), target(s), false, first.write, first.end)
	if err != nil {
		t.Fatal(err)
	}
	output := numbered(2000)
	if _, err := io.WriteString(machine, output); err != nil {
		t.Fatal(err)
	}
	first.expect(t, output, 30*time.Second)
	send(t, c, machine, numbered(200)) // larger than the buffer for input

	second := newRecorder()
	if _, err := all.Open(t.Context(), target(s), false, second.write, second.end); !errors.Is(err, bmc.ErrConsoleInUse) {
		t.Fatalf("a second session: %v", err)
	}
	c2, err := all.Open(t.Context(), target(s), true, second.write, second.end)
	if err != nil {
		t.Fatal(err)
	}
	send(t, c2, machine, "x")
	if _, err := io.WriteString(machine, output); err != nil {
		t.Fatal(err)
	}
	second.expect(t, output, 30*time.Second)
	select {
	case err := <-first.ended:
		if !errors.Is(err, bmc.ErrConsoleInUse) {
			t.Errorf("the replaced session ended with %v", err)
		}
	case <-time.After(30 * time.Second):
		t.Error("the replaced session did not end")
	}

	c2.Close()
	third := newRecorder()
	if _, err := all.Open(t.Context(), target(s), false, third.write, third.end); err != nil {
		t.Errorf("after Close: %v", err)
	}
}

// TestConsoleLostPackets loses every sixth packet of the serial port. ipmi_sim drops data after five lost packets.
func TestConsoleLostPackets(t *testing.T) {
	t.Parallel()
	s, machine := serialPort(t)
	to := target(s)
	var packets atomic.Int32
	to.Addr = lossyPath(t, s.Addr(), func(p []byte) bool { return len(p) > 5 && p[5]&0x3f == 1 && packets.Add(1)%6 == 0 })
	r := newRecorder()
	c, err := consoles(t).Open(t.Context(), to, false, r.write, r.end)
	if err != nil {
		t.Fatal(err)
	}
	output := numbered(60)
	if _, err := io.WriteString(machine, output); err != nil {
		t.Fatal(err)
	}
	r.expect(t, output, 30*time.Second)
	send(t, c, machine, "echo the input arrives once\r")
}

// TestSilentConsole: a console ends if the BMC does not answer.
func TestSilentConsole(t *testing.T) {
	t.Parallel()
	s, _ := serialPort(t)
	r := newRecorder()
	if _, err := consoles(t).Open(t.Context(), target(s), false, r.write, r.end); err != nil {
		t.Fatal(err)
	}
	s.Pause()
	defer s.Continue()
	select {
	case err := <-r.ended:
		if !errors.Is(err, bmc.ErrNoAnswer) {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the console did not end")
	}
}

// TestNoConsole checks the errors of BMCs without serial over LAN.
func TestNoConsole(t *testing.T) {
	t.Parallel()
	disabled, _ := serialPort(t)
	ipmitool(t, disabled, "sol", "set", "enabled", "false", "1")
	for name, s := range map[string]*bmcsim.Sim{"missing": bmcsim.Start(t, loopback, user, password), "disabled": disabled} {
		if _, err := consoles(t).Open(t.Context(), target(s), true, nil, nil); !errors.Is(err, bmc.ErrNoSOL) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// lossyPath returns an address that forwards packets to a BMC, without the packets for which lost returns true.
func lossyPath(t *testing.T, to netip.AddrPort, lost func(packet []byte) bool) netip.AddrPort {
	t.Helper()
	front := listen(t).(*net.UDPConn)
	back, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { back.Close() })
	var client atomic.Pointer[net.UDPAddr]
	forward := func(from *net.UDPConn, send func([]byte)) {
		for buffer := make([]byte, 2048); ; {
			n, addr, err := from.ReadFromUDP(buffer)
			if err != nil {
				return
			}
			if from == front {
				client.Store(addr)
			}
			if !lost(buffer[:n]) {
				send(buffer[:n])
			}
		}
	}
	go forward(front, func(p []byte) { _, _ = back.Write(p) })
	go forward(back, func(p []byte) { _, _ = front.WriteToUDP(p, client.Load()) })
	return front.LocalAddr().(*net.UDPAddr).AddrPort()
}
