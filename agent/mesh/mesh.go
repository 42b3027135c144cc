// Package mesh connects the local head to the remote heads of the cluster. Package mesh reads and changes the
// replicated state, observes the remote heads, and computes the state of the local head: see [State].
package mesh

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// Mesh is the local head as a member of a cluster.
type Mesh struct {
	*Replica // reads and changes the state
	*Members // which heads are available

	Name     string
	Config   *config.Config
	Log      *slog.Logger
	Peer     *consensus.Peer // Raft and gossip
	Monitor  *Monitor        // the state of this head
	Keys     *Keys
	Clocks   *Clocks
	Warnings Warnings

	access     *access
	divergence *divergence
	clients    *clients
	addresses  *ownAddresses
	head       inventory.Head          // the part of this head's entry that does not change
	status     []func(*api.HeadStatus) // see ReportStatus
	answers    atomic.Pointer[map[string]api.HeadStatus]
}

// Options are the arguments of New.
type Options struct {
	Identity *identity.Identity
	// APIPort and HTTPPort are the open ports of the local head.
	APIPort, HTTPPort int
}

// New opens Raft and gossip. The caller must call Run or Close.
func New(cfg *config.Config, machine *fsm.Machine, o Options) (*Mesh, error) {
	id := o.Identity
	trust, err := identity.NewTrust(id, &inventory.Secrets{})
	if err != nil {
		return nil, err
	}
	m := &Mesh{Name: cfg.Name, Config: cfg, Log: cfg.Logger}
	m.divergence = newDivergence(m)
	m.Keys = &Keys{File: identity.Open(cfg.DataDir, id), mesh: m}
	m.Keys.trust.Store(trust)
	m.clients = &clients{trust: m.Keys.Trust}
	opened := make(chan struct{})
	m.access = &access{name: cfg.Name, generation: id.Generation, now: cfg.Now, view: machine.View, opened: opened}
	address := id.Address
	if cfg.Specific() {
		address = cfg.Bind
	}
	cc := consensus.Config{
		Name: cfg.Name, Dir: filepath.Join(cfg.DataDir, identity.RaftDir), Bind: cfg.Bind, Advertise: address,
		RaftPort: cfg.RaftPort, GossipPort: cfg.GossipPort, GossipKey: id.GossipKey,
		TLS:       func() *tls.Config { return m.Keys.Trust().Heads },
		Authorize: m.access.authorize, Known: m.access.knowsKey, Removed: m.access.wasRemoved, IsMachine: IsMachine(machine.View),
		Seeds: func() []string { return seeds(id, machine.View()) }, Timing: cfg.Timing, Logger: cfg.Logger,
		Format: inventory.FormatVersion, Generation: id.Generation,
	}
	if id.Adopt != nil && id.Adopt.Alone {
		if err := consensus.Recover(cc, fsm.New()); err != nil {
			return nil, fmt.Errorf("remove the votes of the other heads: %w", err)
		}
	}
	if m.Peer, err = consensus.New(cc, machine); err != nil {
		return nil, fmt.Errorf("open raft and gossip: %w", err)
	}
	m.Members = &Members{name: cfg.Name, version: cfg.Version, peer: m.Peer, view: machine.View}
	m.Clocks = &Clocks{name: cfg.Name, local: cfg.Now, members: m.Members}
	m.Monitor = &Monitor{
		name: cfg.Name, generation: id.Generation, holderTimeout: holderTimeout(cfg.Timing), peer: m.Peer, view: machine.View,
		record: confirmationFile{path: filepath.Join(cfg.DataDir, "confirmed")}, log: cfg.Logger, resumed: make(chan struct{}, 1),
	}
	m.Replica = &Replica{
		name: cfg.Name, peer: m.Peer, machine: machine, members: m.Members, monitor: m.Monitor, clients: m.clients,
		log: cfg.Logger,
	}
	_, exists := machine.View().Cluster()
	m.Monitor.begin(exists && id.Adopt == nil, cmp.Or(cfg.InstallDelay, installDelay)) // the state of a backup does not list the local head yet
	m.access.replica, m.access.members, m.access.monitor = m.Replica, m.Members, m.Monitor
	close(opened)
	m.divergence.apply()
	m.head = inventory.Head{
		Name: cfg.Name, Address: address, APIPort: o.APIPort, HTTPPort: o.HTTPPort, Version: cfg.Version, Witness: cfg.Witness,
		RaftPort: int(m.Peer.RaftAddr().Port()), GossipPort: int(m.Peer.GossipAddr().Port()),
	}
	m.addresses = newOwnAddresses(&m.head, machine.View())
	return m, nil
}

// seeds returns the gossip addresses of the heads, as far as they are known. A remote head may have taken the recorded
// address of the local head.
func seeds(id *identity.Identity, inv *inventory.Inventory) []string {
	list := slices.Clone(id.Seeds)
	for h := range inv.Heads() {
		list = append(list, netip.AddrPortFrom(h.Address, uint16(h.GossipPort)).String())
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Seeds returns the gossip addresses of the heads.
func (m *Mesh) Seeds() []string {
	id := m.Keys.File.Get()
	return append(seeds(&id, m.View()), m.Peer.GossipAddr().String())
}

// Caller returns the sender of an API request, by the certificate.
func (m *Mesh) Caller(r *http.Request) api.Caller { return m.access.caller(r) }

// State returns the state of the local head.
func (m *Mesh) State() State { return m.Monitor.State() }

// Self returns the author of changes by the local head.
func (m *Mesh) Self() inventory.Asker { return inventory.Asker{By: m.Name, Automatic: true} }

// ForPerson is [Mesh.Self] for a change that the command of a person has caused. A plain luna undo does not skip it.
func (m *Mesh) ForPerson() inventory.Asker { return inventory.Asker{By: m.Name} }

// Run keeps the connection to the remote heads until ctx ends. The peer runs separately, because the peer
// stops later.
func (m *Mesh) Run(ctx context.Context) error {
	var parts sync.WaitGroup
	parts.Go(func() { m.Monitor.run(ctx, m.CatchUp, m.askExcluded) })
	parts.Go(func() { m.Keys.run(ctx) })
	parts.Go(func() { m.register(ctx) })
	parts.Go(func() { m.snapshotAfterUpgrade(ctx) })
	parts.Go(func() { m.watchDisk(ctx) })
	parts.Go(func() { m.watchAddresses(ctx) })
	parts.Go(func() { m.announceChanges(ctx) })
	parts.Go(func() { m.divergence.verify(ctx) })
	parts.Go(func() {
		for ok := true; ok; ok = Sleep(ctx, clockInterval) {
			answers := m.AskAll(ctx) // also measures the clocks
			m.answers.Store(&answers)
			m.divergence.compare(ctx, answers)
		}
	})
	parts.Wait()
	return nil
}

// Describe returns the local head's entry for the inventory.
func (m *Mesh) Describe() inventory.Head {
	h := m.head
	h.Addresses, h.Key = m.addresses.get(), m.Keys.Trust().Key
	return h
}

// update returns the command to record the addresses, the ports and the version of the local head.
func (m *Mesh) update() inventory.UpdateHead {
	h := m.Describe()
	return inventory.UpdateHead{
		Name: h.Name, Address: h.Address, Addresses: h.Addresses, APIPort: h.APIPort,
		RaftPort: h.RaftPort, GossipPort: h.GossipPort, HTTPPort: h.HTTPPort, Version: h.Version,
	}
}

// register corrects the local head's entry in the inventory when the addresses or the version have changed.
func (m *Mesh) register(ctx context.Context) {
	for {
		changed := m.PresentChanged()
		if err := m.record(ctx); err != nil && ctx.Err() == nil {
			m.Log.Warn("the other heads do not know the addresses of this head yet", "err", err)
		}
		if !Wait(ctx, changed, 2*time.Second) {
			return
		}
	}
}

// record proposes the local head's entry if the inventory has a different one.
func (m *Mesh) record(ctx context.Context) error {
	h, listed := m.View().Head(m.Name)
	c := m.update()
	if !listed || recorded(h, &c) {
		return nil
	}
	_, err := m.Propose(ctx, m.Self(), c)
	return err
}

// RecordAddresses brings the addresses of the local head in the inventory up to date, so that a command can rely on an address
// that an administrator has added just before.
func (m *Mesh) RecordAddresses(ctx context.Context) {
	m.ReadAddresses()
	if m.State().IsCutOff() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	_ = m.record(ctx) // register tries again, and logs the error
}

func recorded(h *inventory.Head, c *inventory.UpdateHead) bool {
	return h.Address == c.Address && slices.Equal(h.Addresses, c.Addresses) && h.Version == c.Version &&
		h.APIPort == c.APIPort && h.RaftPort == c.RaftPort && h.GossipPort == c.GossipPort && h.HTTPPort == c.HTTPPort
}

// watchDisk warns while the disk of the Raft log cannot be written.
func (m *Mesh) watchDisk(ctx context.Context) {
	for {
		changed := m.Peer.DiskChanged()
		err := m.Peer.DiskError()
		if m.Warnings.Set("disk", err) {
			if err != nil {
				m.Log.Error("this head does not vote: its disk cannot be written", "err", err)
			} else {
				m.Log.Info("the disk can be written again")
			}
		}
		if !Wait(ctx, changed, 10*time.Second) {
			return
		}
	}
}
