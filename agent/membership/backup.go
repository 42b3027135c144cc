package membership

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/inventory/e94f7f4"
	"github.com/clustervision/luna/inventory/hostlist"
)

const (
	// restoreFile is the name of the snapshot in DataDir during a restore.
	restoreFile = "restore.snap"

	// recoverTimeout is the wait for a leader before the local head continues alone. An election takes less
	// time, and the search for the leader after a start too.
	recoverTimeout = 4 * time.Second
)

// Backup returns the newest state of the cluster without the images. Backup fails without a leader, and on a
// diverged head.
func (l *Lifecycle) Backup(ctx context.Context) ([]byte, error) {
	m := l.host.Mesh()
	if m == nil {
		return nil, ErrUnjoined()
	}
	if err := m.Fresh(ctx); err != nil {
		return nil, inventory.Errorf(inventory.KindUnavailable, "cluster", "general", "a complete backup is not possible now: %v", err)
	}
	if err := m.Diverged(); err != nil { // a regular job would replace the good backups
		return nil, inventory.Errorf(inventory.KindRefused, "head", m.Name, "head '%s' makes no backup before its repair: %v", m.Name, err)
	}
	inv := m.View()
	c, ok := inv.Cluster()
	if !ok {
		return nil, inventory.NotFound("cluster", "general")
	}
	return backup.Make(backup.Header{Cluster: c.UUID, Head: m.Name, Release: m.Config.Version, Index: inv.Index, Taken: time.Now().UTC()}, inv)
}

// unpack writes the snapshot of a backup in a format that the state machine reads.
func unpack(w io.Writer, file []byte) (backup.Header, error) {
	h, snapshot, err := backup.Open(file)
	if err != nil {
		return h, err
	}
	defer snapshot.Close()
	out := bufio.NewWriterSize(w, 1<<16)
	if err := e94f7f4.CopySnapshot(out, snapshot); err != nil {
		return h, err
	}
	return h, out.Flush()
}

// readBackup returns the inventory of a backup.
func readBackup(file []byte) (*inventory.Inventory, error) {
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		_, err := unpack(w, file)
		w.CloseWithError(err)
	}()
	inv, err := inventory.Read(r)
	if refused, ok := errors.AsType[*inventory.Error](err); ok {
		return nil, refused
	}
	// Single commands can add more networks than Check accepts. Such a cluster must be able to restore its backup, too.
	if err == nil && len(slices.Collect(inv.Networks())) <= inventory.MaxCompared {
		err = fsm.Check(inv)
	}
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "this release cannot read the inventory in the backup: %v", err)
	}
	return inv, nil
}

// Restore creates a cluster on the local head from a backup. The cluster has the authority and the secrets of
// the backup, and the next generation.
func (l *Lifecycle) Restore(ctx context.Context, file []byte) (api.RestoreReply, error) {
	l.busy.Lock()
	defer l.busy.Unlock()
	refuse := func(format string, args ...any) (api.RestoreReply, error) {
		return api.RestoreReply{}, inventory.Errorf(inventory.KindRefused, "cluster", "general", format, args...)
	}
	if m := l.host.Mesh(); m != nil {
		if m.Monitor.Excluded() == nil && onlyHead(m.View()) {
			return refuse("this head is already a member, and the only head of cluster %s: to replace its state, stop the agent, empty %s except the directory artifacts, start the agent, and restore", m.Keys.File.Get().Cluster, l.cfg.DataDir)
		}
		return refuse("%v: restore on a new head, or run `luna leave` first", alreadyMember(m))
	}
	if l.cfg.Witness {
		return refuse("head '%s' is configured as a witness, and a witness cannot be the only head: restore on another head, and join this head later", l.cfg.Name)
	}
	inv, err := readBackup(file)
	if err != nil {
		return api.RestoreReply{}, err
	}
	c, ok := inv.Cluster()
	if !ok {
		return refuse("the backup holds no cluster")
	}
	ca, err := authority(inv)
	if err != nil {
		return refuse("the backup's authority cannot be used: %v", err)
	}
	var header backup.Header
	err = atomicfile.SaveWith(filepath.Join(l.cfg.DataDir, restoreFile), func(w *os.File) (err error) {
		header, err = unpack(w, file)
		return err
	})
	if err != nil {
		return api.RestoreReply{}, fmt.Errorf("store the backup: %w", err)
	}
	reply := api.RestoreReply{UUID: c.UUID, Head: l.cfg.Name, Taken: header.Taken, Missing: []string{}, Revoked: []string{}}
	reply.Warnings = erasure.AfterRestore(inv)
	if len(inv.UsedUploads()) > 0 {
		reply.Warnings = append(reply.Warnings, "a backup does not contain the files of netboot entries: luna status names those to upload again")
	}
	for range inv.Nodes() {
		reply.Nodes++
	}
	for c := range inv.Credentials() {
		reply.Revoked = lists.AppendNew(reply.Revoked, c.Name)
	}
	m, err := l.openRestored(ctx, c, ca, l.formerAddress(inv, c)) // the last use of inv: the state machine reads its own copy
	if err != nil {
		return api.RestoreReply{}, err
	}
	by := inventory.Asker{By: l.host.User(ctx), From: l.cfg.Name}
	reply.Credential, err = (&Authority{mesh: m}).IssueCredential(ctx, by, "admin", api.CredentialRequest{})
	reply.Warnings = append(reply.Warnings, settings.OldAddresses(m.View())...)
	for o := range m.View().OSImages() {
		if !l.host.HasImage(o) {
			reply.Missing = append(reply.Missing, o.Name)
		}
	}
	return reply, err
}

// openRestored makes the local head the only member of a restored cluster, and waits until Begin has loaded the
// backup.
func (l *Lifecycle) openRestored(ctx context.Context, c *inventory.Cluster, ca *pki.Authority, address netip.Addr) (*mesh.Mesh, error) {
	id := l.newIdentity(c, address)
	id.Generation, id.Adopt = c.Generation+1, &identity.Adoption{Backup: restoreFile}
	if err := id.NewKey(ca); err != nil {
		return nil, err
	}
	m, err := l.open(id)
	if err != nil {
		return nil, err
	}
	return m, waitForBegin(ctx, m)
}

// formerAddress returns the address of the local head in the backup if the machine still has that address, else
// the first address for the frontend.
func (l *Lifecycle) formerAddress(inv *inventory.Inventory, c *inventory.Cluster) netip.Addr {
	if h, ok := inv.Head(l.cfg.Name); ok {
		for _, p := range identity.LocalAddresses(h.Address) {
			if p.Addr() == h.Address {
				return h.Address
			}
		}
	}
	return identity.FirstAddress(c.FrontendAddress)
}

// Recover continues the cluster with the local head alone, after the remote heads were lost.
func (l *Lifecycle) Recover(ctx context.Context, by inventory.Asker) error {
	l.busy.Lock()
	defer l.busy.Unlock()
	m := l.host.Mesh()
	if m == nil {
		return ErrUnjoined()
	}
	if err := checkRecover(ctx, m); err != nil {
		return err
	}
	c, ok := m.View().Cluster()
	if !ok {
		return inventory.NotFound("cluster", "general")
	}
	m.Log.Warn("this head continues alone", "by", by.By, "from", by.From, "index", m.Peer.AppliedIndex())
	err := l.host.Replace(ctx, func() (*identity.Identity, error) {
		old := m.Keys.File.Get()
		next := old
		next.Generation, next.Init, next.Adopt = c.Generation+1, nil, &identity.Adoption{Alone: true}
		if err := next.Save(l.cfg.DataDir); err != nil {
			return &old, err // continue as before
		}
		return &next, nil
	})
	if err != nil {
		return inventory.Errorf(inventory.KindInternal, "cluster", "general", "recover: %v", err)
	}
	if m = l.host.Mesh(); m == nil {
		return ErrUnjoined()
	}
	return waitForBegin(ctx, m)
}

// checkRecover refuses a recovery if the cluster still works, or if the recovery cannot succeed.
func checkRecover(ctx context.Context, m *mesh.Mesh) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", format, args...)
	}
	if err := m.Monitor.Excluded(); err != nil {
		return refuse("%v", err)
	}
	if m.Config.Witness {
		return refuse("head '%s' is a witness, and a witness cannot be the only head: recover on another head", m.Name)
	}
	trying, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	for ok := true; ok; ok = mesh.Sleep(trying, 200*time.Millisecond) {
		if m.HasLeader(trying) {
			return refuse("the cluster has a leader: nothing needs to be recovered. `luna head remove` removes a lost head")
		}
	}
	v := m.Votes()
	switch disk := m.Peer.DiskError(); {
	case ctx.Err() != nil:
		return inventory.Errorf(inventory.KindUnavailable, "head", m.Name, "nothing was done: %v", context.Cause(ctx))
	case disk != nil:
		return refuse("head '%s' cannot store changes: %v", m.Name, disk)
	case !v.NoMajority():
		return refuse("a majority of the voters is alive (%s), and can still elect a leader: repair the network between them, or stop the agents of the heads to remove", hostlist.Compress(v.Fit))
	}
	return nil
}
