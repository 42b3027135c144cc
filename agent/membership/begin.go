package membership

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// Begin completes what the identity of the local head demands: the creation of a cluster, or the adoption of a
// cluster by the local head alone. After a crash, the next start of the agent repeats the missing steps.
func Begin(ctx context.Context, m *mesh.Mesh) error {
	id := m.Keys.File.Get()
	if id.Init == nil && id.Adopt == nil {
		return nil
	}
	for m.Peer.DiskError() != nil { // the head serves nodes meanwhile
		if !mesh.Sleep(ctx, 200*time.Millisecond) {
			return nil
		}
	}
	if id.Init != nil {
		if err := bootstrap(ctx, m); err != nil {
			return err
		}
		c := *id.Init
		c.Head = m.Describe()
		c.Head.Joined = time.Now().UTC()
		if !insist(ctx, m, c, func() bool { _, ok := m.View().Cluster(); return ok }) {
			return nil
		}
	} else if !adopt(ctx, m, &id) {
		return nil
	}
	if err := m.Keys.File.Update(func(id *identity.Identity) { id.Init, id.Adopt = nil, nil }); err != nil {
		return err // the next start of the agent repeats the missing steps
	}
	if id.Adopt != nil && id.Adopt.Backup != "" {
		_ = os.Remove(filepath.Join(m.Config.DataDir, id.Adopt.Backup)) // needed until now; a leftover does no harm
	}
	return nil
}

// waitForBegin waits until Begin is complete. The next start of the agent then needs no space on the disk.
func waitForBegin(ctx context.Context, m *mesh.Mesh) error {
	for {
		if id := m.Keys.File.Get(); id.Init == nil && id.Adopt == nil {
			return nil
		}
		if !mesh.Sleep(ctx, 10*time.Millisecond) {
			return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "timeout: the cluster is not complete yet, and the agent continues in the background: check the free space of %s, and the log of the agent", m.Config.DataDir)
		}
	}
}

// bootstrap makes the local head the only voter of a new cluster, unless Raft has a state already.
func bootstrap(ctx context.Context, m *mesh.Mesh) error {
	has, err := m.Peer.HasState()
	if err == nil && !has {
		err = m.Peer.Bootstrap(ctx)
	}
	if err != nil {
		return fmt.Errorf("begin the cluster: %w", err)
	}
	return nil
}

// insist proposes the first command of a cluster until done returns true. At the end of ctx, insist returns
// false. No remote head exists yet, and the command can use the newest format.
func insist(ctx context.Context, m *mesh.Mesh, c inventory.Command, done func() bool) bool {
	for {
		leader := m.Peer.LeaderChanged()
		// An attempt can take effect after its timeout, and the command must not be applied twice.
		_, err := m.Peer.Barrier(ctx)
		if err == nil && !done() {
			attempt(ctx, m, c)
		}
		if done() {
			return true
		}
		if !mesh.Wait(ctx, leader, time.Second) {
			return false
		}
	}
}

// attempt proposes the first command of a cluster once, and logs a failure.
func attempt(ctx context.Context, m *mesh.Mesh, c inventory.Command) {
	res, err := m.ProposeFormat(ctx, m.ForPerson(), c, inventory.FormatVersion)
	if err == nil {
		err = res.Into(nil)
	}
	if err != nil && ctx.Err() == nil {
		m.Log.Warn("cluster not created yet", "err", err)
	}
}

// adopt makes the local head the only head of the cluster, with the state of a backup or the present state. At
// the end of ctx, adopt returns false.
func adopt(ctx context.Context, m *mesh.Mesh, id *identity.Identity) bool {
	done := func() bool {
		c, ok := m.View().Cluster()
		return ok && c.Generation >= id.Generation // an earlier release may have repeated the command
	}
	if id.Adopt.Backup != "" {
		if err := load(ctx, m, filepath.Join(m.Config.DataDir, id.Adopt.Backup)); err != nil {
			m.Log.Error("backup not restored", "err", err)
			m.Warnings.Set("restore", err)
			<-ctx.Done()
			return false
		}
	}
	c := inventory.AdoptCluster{Head: m.Describe(), Forget: id.Adopt.Backup != ""}
	c.Head.Joined = time.Now().UTC()
	if ctx.Err() != nil || !insist(ctx, m, c, done) {
		return false
	}
	m.Log.Info("this head is the only head of the cluster", "generation", id.Generation)
	return true
}

// load replaces the empty state by a snapshot. If the state has a cluster, a former attempt has succeeded, and later changes
// must stay. Raft can report a timeout after it has loaded a large snapshot.
func load(ctx context.Context, m *mesh.Mesh, path string) error {
	if err := bootstrap(ctx, m); err != nil {
		return err
	}
	for {
		leader := m.Peer.LeaderChanged()
		if m.Peer.IsLeader() && m.CatchUp(ctx) == nil {
			if _, loaded := m.View().Cluster(); loaded {
				return nil
			}
			info, err := os.Stat(path)
			if err != nil {
				return fmt.Errorf("read the backup: %w", err)
			}
			f, err := os.Open(path)
			if err != nil {
				return fmt.Errorf("read the backup: %w", err)
			}
			err = m.Peer.Restore(ctx, f, info.Size())
			f.Close()
			if err == nil {
				return nil
			}
			m.Log.Info("backup not restored yet", "err", err) // raft may not be ready
		}
		if !mesh.Wait(ctx, leader, 200*time.Millisecond) {
			return nil
		}
	}
}
