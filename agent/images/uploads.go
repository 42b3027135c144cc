package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file keeps the files of netboot entries. Nodes load them by HTTP, so they are not in the swarm.

// Upload stores a file for netboot entries. The other heads fetch the file when an entry uses it.
func (i *Images) Upload(ctx context.Context, sha256 string, size int64, content io.Reader) error {
	if i.mesh.Config.Witness {
		return inventory.Errorf(inventory.KindRefused, "head", i.mesh.Name, "head '%s' is a witness, which stores no files: name a different head in --server", i.mesh.Name)
	}
	err := i.receive(ctx, sha256, size, func(w io.Writer) error {
		_, err := io.CopyN(w, content, size)
		return err
	})
	if err != nil {
		return inventory.Errorf(inventory.KindRefused, "head", i.mesh.Name, "head '%s' cannot store the file: %v", i.mesh.Name, err)
	}
	facts, err := describeUpload(i.store.Path(sha256), sha256)
	if err != nil {
		return err
	}
	return i.recordUpload(ctx, facts, true)
}

// receive stores what write writes. The keeper removes a file with another hash.
func (i *Images) receive(ctx context.Context, sha256 string, size int64, write func(io.Writer) error) error {
	if err := i.store.HasRoom(size); err != nil {
		return err
	}
	draft, err := i.store.Create()
	if err != nil {
		return err
	}
	defer i.store.Discard(draft) //nolint:errcheck // does nothing after Commit; before it, the first error counts
	if err := write(draft); err != nil {
		return err
	}
	sum, err := i.store.Commit(ctx, draft)
	if err == nil && sum != sha256 {
		return errors.New("the content does not have the stated hash: it has changed during the transfer")
	}
	return err
}

func (i *Images) recordUpload(ctx context.Context, facts inventory.UploadFacts, held bool) error {
	return i.mesh.Do(ctx, i.mesh.Self(), inventory.RecordUpload{UploadFacts: facts, Head: i.mesh.Name, Held: held})
}

// keepUploads fetches the files of all entries, and corrects the records about the local head. It returns the first error.
func (k *keeper) keepUploads(ctx context.Context) (first error) {
	inv := k.mesh.View()
	self, ok := inv.Head(k.mesh.Name)
	if !ok || self.Witness {
		return nil
	}
	for entry := range inv.Netboots() {
		for _, f := range entry.AllFiles() {
			if err := k.keepUpload(ctx, self, f); err != nil && first == nil {
				first = fmt.Errorf("file %s of entry '%s': %w", f.Name, entry.Name, err)
			}
		}
	}
	if k.mesh.Warnings.Set("netboot", first) && first != nil {
		k.mesh.Log.Warn("netboot entry not held by this head", "err", first)
	}
	return first
}

func (k *keeper) keepUpload(ctx context.Context, self *inventory.Head, f inventory.NetbootFile) error {
	u, ok := k.mesh.View().Upload(f.SHA256)
	if !ok {
		return nil // the status names the missing upload
	}
	k.checkSize(u.SHA256, u.Size)
	isHeld := k.store.Has(u.SHA256)
	if isHeld != slices.Contains(u.Holders, self.ID) {
		if err := k.recordUpload(ctx, u.UploadFacts, isHeld); err != nil {
			return err
		}
	}
	holders := k.mesh.View().HoldersOf(f)
	if isHeld || len(holders) == 0 {
		return nil
	}
	rand.Shuffle(len(holders), func(a, b int) { holders[a], holders[b] = holders[b], holders[a] })
	err := errNotOffered
	for _, h := range holders {
		if h.ID == self.ID || !k.mesh.IsAlive(h.Name) {
			continue
		}
		if err = k.fetchUpload(ctx, u, h); err == nil {
			return k.recordUpload(ctx, u.UploadFacts, true)
		}
	}
	return err
}

func (k *keeper) fetchUpload(ctx context.Context, u *inventory.Upload, from *inventory.Head) error {
	remote := newRemoteCopy(urlOf(from)+"/artifacts/"+u.SHA256, k.mesh.Config.Bind, k.authorization())
	defer remote.client.CloseIdleConnections()
	return k.receive(ctx, u.SHA256, u.Size, func(w io.Writer) error {
		_, err := remote.get(ctx, w, "", "", u.Size, stallTimeout)
		return err
	})
}
