// Package membership lets heads join and leave a cluster, and makes backups of the cluster.
package membership

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/inventory"
)

// Host is the agent. Host opens and closes the services of a member.
type Host interface {
	// Mesh returns the local head as a member, or nil if the head belongs to no cluster.
	Mesh() *mesh.Mesh
	// Open makes the local head a member with the given identity, and stores the identity.
	Open(*identity.Identity) (*mesh.Mesh, error)
	// Replace stops the present member, calls next, and starts a member with the identity from next. Nil makes
	// the head unjoined. Replace then returns the error of next.
	Replace(ctx context.Context, next func() (*identity.Identity, error)) error
	// User returns the local user behind a request.
	User(context.Context) string
	// HasImage reports whether the local head has the files of a version of the osimage.
	HasImage(*inventory.OSImage) bool
}

// ErrUnjoined returns the refusal of an unjoined head. The text begins with the words of Luna 1.2.
func ErrUnjoined() *inventory.Error {
	e := inventory.NotFound("cluster", "general")
	e.Text += "\nThis head belongs to no cluster yet: create a cluster with `luna cluster init`, or join one with `luna join HEAD --token TOKEN`"
	return e
}

// Lifecycle makes the local head a member of a cluster, and ends the membership.
type Lifecycle struct {
	cfg  *config.Config
	host Host
	busy sync.Mutex // held by Init, Join, Restore, Recover and each change of the address
}

// New returns the Lifecycle of a head.
func New(cfg *config.Config, host Host) *Lifecycle { return &Lifecycle{cfg: cfg, host: host} }

func (l *Lifecycle) refuse(format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, "head", l.cfg.Name, format, args...)
}

// Init creates a cluster with the local head as the only member.
func (l *Lifecycle) Init(ctx context.Context, settings inventory.Patch[inventory.ClusterSettings]) (api.InitReply, error) {
	l.busy.Lock()
	defer l.busy.Unlock()
	if m := l.host.Mesh(); m != nil {
		return l.initAgain(ctx, m, settings)
	}
	if l.cfg.Witness {
		return api.InitReply{}, l.refuse("head '%s' is configured as a witness, and a witness cannot be the only head: create the cluster on another head, and join this head later", l.cfg.Name)
	}
	cluster, err := newCluster(settings, l.cfg.HTTPPort)
	if err != nil {
		return api.InitReply{}, err
	}
	ca, err := pki.NewAuthority(cluster.UUID, time.Now())
	if err != nil {
		return api.InitReply{}, err
	}
	cluster.Secrets.CACert = ca.CertPEM()
	if cluster.Secrets.CAKey, err = ca.KeyPEM(); err != nil {
		return api.InitReply{}, err
	}
	credential, listed, err := newCredential(ca, l.host.User(ctx), "admin", api.CredentialRequest{})
	if err != nil {
		return api.InitReply{}, err
	}
	id := l.newIdentity(&cluster, identity.FirstAddress(cluster.FrontendAddress))
	id.Init = &inventory.InitCluster{Cluster: cluster, Head: inventory.Head{Name: l.cfg.Name}, Credential: listed}
	if err := id.NewKey(ca); err != nil {
		return api.InitReply{}, err
	}
	if err := id.Init.Validate(); err != nil {
		return api.InitReply{}, err
	}
	m, err := l.open(id)
	if err == nil {
		err = waitForBegin(ctx, m)
	}
	return api.InitReply{UUID: cluster.UUID, Head: l.cfg.Name, Credential: credential}, err
}

// initAgain creates a cluster on connected heads, after the last cluster was deleted.
func (l *Lifecycle) initAgain(ctx context.Context, m *mesh.Mesh, settings inventory.Patch[inventory.ClusterSettings]) (api.InitReply, error) {
	old, ok := m.View().Cluster()
	if !ok {
		return api.InitReply{}, inventory.Errorf(inventory.KindUnavailable, "cluster", "general", "this head is a member of a cluster whose state it does not have yet: %s", m.MissingVoters())
	}
	if !old.Deleted {
		return api.InitReply{}, inventory.Exists("cluster", "general")
	}
	c, err := newCluster(settings, l.cfg.HTTPPort)
	if err != nil {
		return api.InitReply{}, err
	}
	ca, err := authority(m.View())
	if err != nil {
		return api.InitReply{}, err
	}
	by := inventory.Asker{By: l.host.User(ctx), From: l.cfg.Name}
	credential, listed, err := newCredential(ca, by.By, "admin", api.CredentialRequest{})
	if err == nil {
		err = m.Do(ctx, by, inventory.SetUpCluster{Cluster: c, Credential: listed})
	}
	return api.InitReply{UUID: old.UUID, Head: l.cfg.Name, Credential: credential}, err
}

// newIdentity returns an identity of the local head without a key.
func (l *Lifecycle) newIdentity(c *inventory.Cluster, address netip.Addr) *identity.Identity {
	if l.cfg.Specific() {
		address = l.cfg.Bind
	}
	return &identity.Identity{Cluster: c.UUID, Name: l.cfg.Name, Address: address, CA: c.Secrets.CACert, GossipKey: c.Secrets.GossipKey}
}

// newCluster returns the cluster of an init request, with defaults for missing settings.
func newCluster(p inventory.Patch[inventory.ClusterSettings], httpPort int) (inventory.Cluster, error) {
	c := inventory.Cluster{
		UUID:            hex.EncodeToString(random(8)),
		Secrets:         inventory.Secrets{GossipKey: random(32), BootKey: random(32), IdentityKey: random(32), BMCKey: random(32)},
		ClusterSettings: inventory.DefaultClusterSettings(),
	}
	c.FrontendPort = httpPort
	if err := p.Check("general"); err != nil {
		return c, err
	}
	p.Into(&c.ClusterSettings)
	if p.Has("user") {
		if _, err := user.Lookup(c.User); err != nil {
			return c, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "No such user exists.\nError on creating the cluster: user '%s' is not known on this head", c.User)
		}
	}
	if !p.Has("path") {
		if err := os.MkdirAll(c.Path, 0o755); err != nil {
			return c, fmt.Errorf("make the path of the cluster: %w", err)
		}
	} else if st, err := os.Stat(c.Path); err != nil || !st.IsDir() {
		return c, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "'%s' is not a valid directory", c.Path)
	}
	return c, nil
}

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// open makes the local head a member. The Raft log of a former cluster must not become part of the next
// cluster, and may be the last copy. open therefore renames the log, and never deletes or overwrites a log.
func (l *Lifecycle) open(id *identity.Identity) (*mesh.Mesh, error) {
	log := filepath.Join(l.cfg.DataDir, identity.RaftDir)
	if exists(log) {
		backup := log + ".before"
		for n := 2; exists(backup); n++ {
			backup = fmt.Sprintf("%s.before%d", log, n)
		}
		err := os.Rename(log, backup)
		if err == nil {
			err = atomicfile.SyncDir(l.cfg.DataDir)
		}
		if err != nil {
			return nil, l.refuse("cannot rename the state of a former cluster: %v", err)
		}
		l.cfg.Logger.Warn("state of a former cluster renamed", "path", backup)
	}
	return l.host.Open(id)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// alreadyMember returns the refusal for requests to join or restore a member.
func alreadyMember(m *mesh.Mesh) error {
	err := m.Monitor.Excluded()
	if err == nil {
		err = fmt.Errorf("this head is already a member, of cluster %s", m.Keys.File.Get().Cluster)
	}
	return inventory.Errorf(inventory.KindRefused, "head", m.Name, "%v", err)
}
