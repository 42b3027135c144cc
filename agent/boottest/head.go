package boottest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Head is a running agent.
type Head interface {
	Mesh() *mesh.Mesh
}

// StartHead starts an agent, which runs until the process ends.
type StartHead func(config.Config) (Head, error)

// head is the temporary head.
type head struct {
	*api.Client
	view func() *inventory.Inventory
}

// startHead restores the backup, and waits until the head holds the version and answers DHCP.
func (j *job) startHead(ctx context.Context, start StartHead) (head, error) {
	cfg := config.Defaults()
	cfg.Name = j.Head
	cfg.DataDir = logDir(j.DataDir)
	cfg.Socket = "/proc/self/cwd/socket" // short enough with each data directory
	cfg.Bind = j.Address.Addr()
	cfg.IPXEDirs = j.IPXEDirs
	cfg.Installer = j.Installer
	cfg.Logger = slog.New(slog.DiscardHandler)
	agent, err := start(cfg)
	if err != nil {
		return head{}, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", cfg.Socket)
	}
	client := &api.Client{HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}, Base: api.SocketBase}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if _, err := client.Restore(ctx, j.Backup); err != nil {
		return head{}, err
	}
	m := agent.Mesh()
	for !serves(m.View(), j) {
		if !mesh.Sleep(ctx, 20*time.Millisecond) {
			return head{}, fmt.Errorf("no service for nodes; warnings: %q", m.Warnings.List())
		}
	}
	return head{client, m.View}, nil
}

func serves(inv *inventory.Inventory, j *job) bool {
	network, _ := inv.NetworkOf(j.Address.Addr())
	for v := range inv.Versions() {
		return v.Ready && network.Duty.Holder != 0
	}
	return false
}
