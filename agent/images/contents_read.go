package images

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/inventory"
)

// readAnywhere calls read with the copies of an artifact until it succeeds: first with the local copy, then with those of the other
// live heads. It stores nothing, so it also works on a witness.
func (i *Images) readAnywhere(ctx context.Context, sum string, read func(io.Reader) error) error {
	failure := errors.New("no live head has the file")
	if file, err := os.Open(i.store.Path(sum)); err == nil {
		defer file.Close()
		if failure = read(file); failure == nil {
			return nil
		}
	}
	for h := range i.mesh.View().Heads() {
		if h.Name == i.mesh.Name || h.Witness || !i.mesh.IsAlive(h.Name) {
			continue
		}
		remote := newRemoteCopy(urlOf(h)+"/artifacts/"+sum, i.mesh.Config.Bind, i.authorization())
		err := remote.stream(ctx, read)
		if err == nil {
			return nil
		}
		if remote.received > 0 {
			failure = fmt.Errorf("head '%s': %w", h.Name, err)
		}
	}
	return failure
}

// stream calls read with the whole artifact, while it arrives.
func (h *remoteCopy) stream(ctx context.Context, read func(io.Reader) error) error {
	defer h.client.CloseIdleConnections()
	in, out := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, err := h.get(ctx, out, "", "", math.MaxInt64, stallTimeout)
		out.CloseWithError(err)
	}()
	err := read(in)
	in.Close()
	<-done
	return err
}

// readList returns a verified package list.
func (i *Images) readList(ctx context.Context, sum string) (text []byte, err error) {
	err = i.readAnywhere(ctx, sum, func(r io.Reader) (err error) {
		text, err = bounded.ReadAll(r, pkglist.MaxBytes)
		if err == nil && fmt.Sprintf("%x", sha256.Sum256(text)) != sum {
			return artifact.ErrMismatch
		}
		return err
	})
	return text, err
}

// packagesOf returns the packages of a version. The error is a sentence for users.
func (i *Images) packagesOf(ctx context.Context, v *inventory.ImageVersion) (pkglist.List, error) {
	if v.PackageList == "" {
		return nil, fmt.Errorf("the packages of version %.8s are unknown: its build has recorded none", v.ID)
	}
	text, err := i.readList(ctx, v.PackageList)
	if err != nil {
		return nil, fmt.Errorf("the packages of version %.8s are unknown at present: %w", v.ID, err)
	}
	return pkglist.Parse(string(text))
}

// keepLists copies the package lists to the local head until ctx ends. Nodes need no list, so it is not among the artifacts that make a
// head a holder, and a lost list stops neither a boot nor the keeper.
func (i *Images) keepLists(ctx context.Context) {
	for !i.mesh.Config.Witness && ctx.Err() == nil {
		changed := i.mesh.Changed()
		wait := checkInterval
		for v := range i.mesh.View().Versions() {
			if v.PackageList == "" || i.store.Has(v.PackageList) {
				continue
			}
			if err := i.fetchList(ctx, v.PackageList); err != nil {
				i.mesh.Log.Debug("package list not fetched", "image", v.ID, "err", err)
				changed = nil // a lost list must not cause requests after each change
				wait = retryInterval
			}
		}
		mesh.Wait(ctx, changed, wait)
	}
}

func (i *Images) fetchList(ctx context.Context, sum string) error {
	text, err := i.readList(ctx, sum)
	if err != nil {
		return err
	}
	draft, err := i.store.Create()
	if err != nil {
		return err
	}
	defer i.store.Discard(draft) //nolint:errcheck // does nothing after Commit; before it, the first error counts
	if _, err := draft.Write(text); err != nil {
		return err
	}
	_, err = i.store.Commit(ctx, draft)
	return err
}
