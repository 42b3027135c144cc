// Package agenttest starts real agents in a single process, each on a separate loopback address and with short
// timers. Three agents make a cluster in about a second. Raft, gossip, TLS and disks are real. DHCP, TFTP
// and DNS need root or a separate network, and are off.
package agenttest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

// Head is an agent under test.
type Head struct {
	*agent.Agent
	*api.Client // over its socket, as root
	Name        string
	Config      config.Config

	cancel context.CancelFunc
	done   chan error
}

// View returns the inventory of the head.
func (h *Head) View() *inventory.Inventory {
	if m := h.Mesh(); m != nil {
		return m.View()
	}
	return inventory.Empty()
}

// BootToken returns a boot token of the node, for [kit.AsInstaller]. For "" BootToken returns the
// token of heads for artifacts.
func (h *Head) BootToken(node string) string {
	inv := h.View()
	c, _ := inv.Cluster()
	if n, ok := inv.Node(node); ok {
		t := boot.Token{Kind: boot.NodeToken, Node: n.ID, Machine: inv.StoredStatus(n.ID).Machine}
		if s, ok := inv.Status(n.ID); ok {
			t.Boots = s.FinishedBoots
		}
		return t.String(c.Secrets)
	}
	return boot.Token{Kind: boot.HeadToken}.String(c.Secrets)
}

// Witness makes a head a witness.
func Witness(c *config.Config) { c.Witness = true }

// Start starts an unjoined agent. Each function may change the configuration.
func Start(tb testing.TB, name string, as ...func(*config.Config)) *Head {
	tb.Helper()
	c := configure(tb, name, as)
	h := &Head{Name: name, Config: c, Client: Client(c.Socket)}
	h.Run(tb)
	return h
}

func configure(tb testing.TB, name string, as []func(*config.Config)) config.Config {
	tb.Helper()
	// The path of t.TempDir may be too long for a socket.
	dir, err := os.MkdirTemp("", "luna")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { os.RemoveAll(dir) })
	c := config.Defaults()
	c.Name, c.DataDir, c.Socket = name, filepath.Join(dir, "data"), filepath.Join(dir, "sock")
	c.Bind, c.TFTPPort, c.DHCPPort, c.DNSPort = address(tb), -1, -1, -1
	c.Version, c.Timing, c.Logger = "test", consensus.TestTiming(), Logger(tb).With("head", name)
	c.Installer = filepath.Join(dir, "luna-install")
	if err := os.WriteFile(c.Installer, []byte(plan.InstallerMark), 0o755); err != nil {
		tb.Fatal(err)
	}
	for _, change := range as {
		change(&c)
	}
	return c
}

// address returns a loopback address unique to the head, also among concurrent test processes. The heads can
// then use the default ports, and find each other after a restart.
func address(tb testing.TB) netip.Addr {
	tb.Helper()
	pid := os.Getpid()
	for range lastHost {
		host := byte(1 + heads.Add(1)%lastHost)
		if hosts[host].CompareAndSwap(false, true) {
			tb.Cleanup(func() { hosts[host].Store(false) })
			return netip.AddrFrom4([4]byte{127, byte(1 + pid%250), byte(pid / 250 % 250), host})
		}
	}
	tb.Fatalf("more than %d heads run at the same time", lastHost)
	return netip.Addr{}
}

// lastHost is the last byte of the highest address of a head. Tests use the higher addresses for DHCP ranges.
const lastHost = 239

var (
	heads atomic.Int32              // counts the heads of this process
	hosts [lastHost + 1]atomic.Bool // the addresses in use, by their last byte
)

// Run starts the agent of the head, after Stop or Kill too.
func (h *Head) Run(tb testing.TB) {
	tb.Helper()
	a, err := agent.New(h.Config)
	if err != nil {
		tb.Fatalf("head %s: %v", h.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	h.Client.HTTP.CloseIdleConnections() // one to an agent that was killed may be among them
	h.Agent, h.cancel, h.done = a, cancel, make(chan error, 1)
	done := h.done
	go func() { done <- a.Run(ctx) }()
	tb.Cleanup(func() { h.Stop(tb) })
}

// Stop stops the agent in order, like systemd. Stop does nothing for a stopped agent.
func (h *Head) Stop(tb testing.TB) {
	tb.Helper()
	if h.cancel == nil {
		return
	}
	h.cancel()
	h.cancel = nil
	select {
	case err := <-h.done:
		if err != nil {
			tb.Errorf("head %s: %v", h.Name, err)
		}
	case <-time.After(20 * time.Second):
		tb.Errorf("head %s does not stop", h.Name)
	}
}

// Kill ends the agent. Remote heads see the end as a crash.
func (h *Head) Kill(tb testing.TB) {
	tb.Helper()
	_ = h.Close() // what it says of its end matters as little as after kill -9
	h.cancel()
	h.cancel = nil
	<-h.done //nolint:errcheck // likewise
}

// Client returns a client for the socket of an agent.
func Client(socket string) *api.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}
	return &api.Client{Base: api.SocketBase, HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}

// Logger returns a logger for agents. With LUNA_TEST_LOG, the log goes to stderr.
func Logger(tb testing.TB) *slog.Logger {
	if os.Getenv("LUNA_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// Mesh starts a cluster of n heads, h1 to hn.
func Mesh(tb testing.TB, n int) []*Head {
	tb.Helper()
	var heads []*Head
	for i := range n {
		h := Start(tb, fmt.Sprintf("h%d", i+1))
		heads = append(heads, h)
		if i == 0 {
			Init(tb, h)
			continue
		}
		h.JoinAt(tb, heads[0])
	}
	return heads
}

// JoinAt joins the head to the cluster of a member.
func (h *Head) JoinAt(tb testing.TB, member *Head) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	token, err := member.Client.Invite(ctx, api.InviteRequest{})
	if err != nil {
		tb.Fatalf("invite: %v", err)
	}
	if err := h.Client.Join(ctx, api.JoinRequest{Address: member.API(), Token: token.Token}); err != nil {
		tb.Fatalf("join of %s: %v", h.Name, err)
	}
}

// Init creates a cluster with the head, and returns the admin credential.
func Init(tb testing.TB, h *Head) string {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	r, err := h.Client.Init(ctx, map[string]any{"frontend_address": h.Config.Bind, "path": h.Config.DataDir})
	if err != nil {
		tb.Fatalf("init: %v", err)
	}
	return r.Credential
}

// API returns the address of the head's API.
func (h *Head) API() string {
	self, _ := h.View().Head(h.Name)
	return netip.AddrPortFrom(self.Address, uint16(self.APIPort)).String()
}

// Eventually waits until ok returns true, and fails the test after a timeout. The pauses grow during a long wait.
func Eventually(tb testing.TB, within time.Duration, what string, ok func() bool) {
	tb.Helper()
	pause := 10 * time.Millisecond
	for deadline := time.Now().Add(within); !ok(); {
		if time.Now().After(deadline) {
			tb.Fatalf("not within %s: %s", within, what)
		}
		time.Sleep(pause)
		pause = min(pause+2*time.Millisecond, 40*time.Millisecond)
	}
}

// Do proposes commands at the head, and fails the test after a refusal.
func (h *Head) Do(tb testing.TB, commands ...inventory.Command) {
	tb.Helper()
	for _, c := range commands {
		if _, err := h.TryDo(c); err != nil {
			tb.Fatalf("%s: %v", inventory.Verb(c), err)
		}
	}
}

// TryDo proposes a command at the head.
func (h *Head) TryDo(c inventory.Command) (inventory.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	m := h.Mesh()
	if m == nil {
		return inventory.Result{}, errors.New("this head belongs to no cluster")
	}
	c, err := kit.Translate(h.View(), c)
	if err != nil {
		return inventory.Result{}, err
	}
	var r inventory.Result
	if _, isFirst := c.(inventory.InitCluster); isFirst {
		r, err = m.ProposeFormat(ctx, inventory.Asker{By: "test"}, c, inventory.FormatVersion)
	} else {
		r, err = m.Propose(ctx, inventory.Asker{By: "test"}, c)
	}
	if err == nil && r.Error != nil {
		err = r.Error
	}
	return r, errors.Join(err)
}
