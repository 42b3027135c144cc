package agent_test

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

// serialConsole starts the BMC of a node with a serial port, and returns the side of the machine.
func serialConsole(t *testing.T, h *agenttest.Head, node string) net.Conn {
	t.Helper()
	serial, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer serial.Close()
	l, at := login(t, h, node)
	bmcsim.StartConsole(t, bmcsim.Local, at, l.User, l.Password, serial.Addr().String())
	machine, err := serial.Accept()
	noError(t, err)
	t.Cleanup(func() { machine.Close() })
	return machine
}

// screen collects the output of a console.
type screen struct {
	io.ReadWriteCloser
	mu   sync.Mutex
	text bytes.Buffer
}

func openScreen(t *testing.T, c *api.Client, node string) *screen {
	t.Helper()
	stream, err := c.OpenConsole(t.Context(), node, false)
	noError(t, err)
	s := &screen{ReadWriteCloser: stream}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.Copy(s, struct{ io.Reader }{stream})
	}()
	t.Cleanup(func() { stream.Close(); <-done })
	return s
}

func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *screen) has(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Contains(s.text.String(), text)
}

// TestConsoles: one head holds the console of a node, users at all heads share the console, and another head takes over
// after a failure.
func TestConsoles(t *testing.T) {
	t.Parallel()
	at := func(address string) func(*config.Config) {
		return func(c *config.Config) { c.Bind = netip.MustParseAddr(address) }
	}
	heads := []*agenttest.Head{agenttest.Start(t, "h1", at("127.252.4.201")), agenttest.Start(t, "h2", at("127.252.4.202")), agenttest.Start(t, "h3", at("127.252.4.203"))}
	admin := agenttest.Init(t, heads[0])
	heads[1].JoinAt(t, heads[0])
	heads[2].JoinAt(t, heads[0])
	bmcs(t, heads[0], "127.252.4.0/24")
	machine := serialConsole(t, heads[0], "node001")
	_, err := heads[0].Change(t.Context(), "group", "compute", map[string]any{"console": true}, api.Edit{})
	noError(t, err)

	boot := func(what, text string, heads ...*agenttest.Head) {
		t.Helper()
		agenttest.Eventually(t, 30*time.Second, what, func() bool {
			_, err := io.WriteString(machine, text+"\r\n") // output without a console session is lost
			noError(t, err)
			return !slices.ContainsFunc(heads, func(h *agenttest.Head) bool {
				lines, err := h.ConsoleLines(t.Context(), "node001")
				return err != nil || !slices.Contains(lines, text)
			})
		})
	}
	boot("all heads return the lines", "Linux version 6.1", heads...)

	one, two := openScreen(t, heads[0].Client, "node001"), openScreen(t, byTLS(t, heads[1], admin), "node001")
	_, err = one.ReadWriteCloser.Write([]byte("root\r"))
	noError(t, err)
	typed := make([]byte, 5)
	noError(t, machine.SetReadDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.ReadFull(machine, typed); err != nil || string(typed) != "root\r" {
		t.Errorf("the machine received %q, %v", typed, err)
	}
	_, err = io.WriteString(machine, "Password: ")
	noError(t, err)
	agenttest.Eventually(t, 10*time.Second, "both users see the prompt", func() bool { return one.has("Password: ") && two.has("Password: ") })

	operator, err := heads[0].IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	if _, err := byTLS(t, heads[0], operator).OpenConsole(t.Context(), "node001", false); inventory.AsError(err).Kind != inventory.KindDenied {
		t.Errorf("an operator opens the console: %v", err)
	}

	for _, h := range heads {
		output, err := h.Mesh().ClientOf(headOf(t, h)).ConsoleOutput(t.Context(), "node001")
		noError(t, err)
		if len(output.Text) > 0 {
			h.Kill(t)
			boot("another head takes over", "Kernel panic", slices.DeleteFunc(slices.Clone(heads), func(o *agenttest.Head) bool { return o == h })...)
			return
		}
	}
	t.Error("no head has the output")
}

// headOf returns a head in its own inventory.
func headOf(t *testing.T, h *agenttest.Head) *inventory.Head {
	t.Helper()
	self, ok := h.View().Head(h.Name)
	if !ok {
		t.Fatalf("head %s is not in the inventory", h.Name)
	}
	return self
}

// TestConsoleOnDemand: without the field console, the head connects only for a user.
func TestConsoleOnDemand(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.5.0/24")
	machine := serialConsole(t, h, "node001")
	s := openScreen(t, h.Client, "node001")
	_, err := io.WriteString(machine, "login: ")
	noError(t, err)
	agenttest.Eventually(t, 10*time.Second, "the user sees the prompt", func() bool { return s.has("login: ") })
	if _, err := h.OpenConsole(t.Context(), "node002", false); err == nil || !strings.Contains(err.Error(), "no console of node 'node002'") {
		t.Errorf("a node without a BMC: %v", err)
	}
}
