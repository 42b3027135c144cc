package images

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/swarm"
)

const (
	// checkInterval is the time between two checks of the versions without a change of the inventory. After an
	// error, the time is retryInterval.
	checkInterval, retryInterval = time.Minute, 5 * time.Second
	// noCopyTimeout ends a download without progress if no live head has the artifact. A node may still seed
	// the artifact.
	noCopyTimeout = 10 * time.Second
	// downloadTimeout ends a download without progress if a live head has the artifact. The keeper then
	// continues with the next version.
	downloadTimeout = time.Minute
	// sourceInterval is the time between two updates of the heads of a download.
	sourceInterval = 2 * time.Second
)

// keeper makes the artifacts on the disk of the local head equal to the inventory. The keeper fetches and
// seeds every version, records the local head as a holder, and removes unneeded artifacts.
type keeper struct {
	*Images
	seeded map[string]string // SHA-256 by info hash: two info hashes can have the same content
	warned map[string]bool   // versions with a warning
	wake   chan struct{}     // an artifact was damaged
	faults sync.Map          // errors of damaged artifacts, by SHA-256

	// parsed has the descriptors of each version. They grow with the image, and the keeper runs after each change of the inventory.
	parsed map[*inventory.ImageVersion][]swarm.Descriptor
}

// Run keeps and verifies the images until ctx ends. Verification waits while busy reports many downloads by
// nodes.
func (i *Images) Run(ctx context.Context, busy func() bool) error {
	k := &keeper{Images: i, seeded: map[string]string{}, warned: map[string]bool{}, wake: make(chan struct{}, 1)}
	k.parsed = map[*inventory.ImageVersion][]swarm.Descriptor{}
	s := newScrubber(i.store, i.mesh.Log)
	s.busy = func() bool { return i.store.Writing() || busy() }
	s.damaged = k.damaged
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return s.Run(ctx) })
	all.Go(func() error { k.run(ctx); return nil })
	all.Go(func() error { i.keepLists(ctx); return nil })
	return all.Wait()
}

func (k *keeper) run(ctx context.Context) {
	for {
		changed := k.mesh.Changed()
		wait := checkInterval
		for v := range k.mesh.View().Versions() {
			err := k.keep(ctx, v)
			if ctx.Err() != nil {
				return
			}
			k.warn(v, err)
			if err != nil {
				wait = retryInterval
			}
		}
		if k.keepUploads(ctx) != nil {
			wait = retryInterval
		}
		if !k.mesh.State().Rights().Newest {
			wait = retryInterval // cleanUp removes no files in this state
		}
		k.cleanUp(ctx)
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-k.wake:
		case <-time.After(wait):
		}
	}
}

// warn sets the warning of the local head about a version. Nil removes the warning.
func (k *keeper) warn(v *inventory.ImageVersion, err error) {
	changed := k.mesh.Warnings.Set(warningOf(v.ID), err)
	if err == nil {
		delete(k.warned, v.ID)
		return
	}
	k.warned[v.ID] = true
	switch {
	case changed && errors.Is(err, errNoCopy):
		k.mesh.Log.Error("image version lost on all heads", "image", v.ID, "err", err)
	case changed:
		k.mesh.Log.Warn("image version not held by this head", "image", v.ID, "err", err)
	}
}

func warningOf(version string) string { return "image version " + version }

// keep returns when the local head holds and seeds a version. A drained head holds versions without seeding.
func (k *keeper) keep(ctx context.Context, v *inventory.ImageVersion) error {
	self, ok := k.mesh.View().Head(k.mesh.Name)
	if !ok || self.Witness {
		return nil
	}
	descriptors, err := k.descriptors(v)
	if err != nil {
		return err
	}
	if err := k.findLost(ctx, v, descriptors); err != nil {
		return err
	}
	for i, a := range v.Artifacts() {
		d := descriptors[i]
		if self.Drained {
			k.stopSeeding(d.InfoHash)
		}
		if k.seeded[d.InfoHash] != "" {
			continue
		}
		if !k.store.Has(a.SHA256) {
			if err := k.fetch(ctx, v, d); err != nil {
				return k.explainLoss(v, a.SHA256, err)
			}
		}
		k.faults.Delete(a.SHA256)
		if self.Drained {
			continue
		}
		if err := k.swarm.Seed(d, k.store.Path(a.SHA256)); err != nil {
			return fmt.Errorf("seed %s: %w", d.Name, err)
		}
		k.seeded[d.InfoHash] = a.SHA256
		k.tracked.Store(d.InfoHash, a.SHA256)
	}
	here, _ := k.held(v.ID)
	if _, exists := k.mesh.View().Version(v.ID); here || !exists {
		return nil
	}
	k.mesh.Log.Info("image version held by this head", "image", v.ID)
	return k.recordCopy(ctx, v.ID, true)
}

// descriptors returns the descriptors of a version, in the order of its artifacts.
func (k *keeper) descriptors(v *inventory.ImageVersion) ([]swarm.Descriptor, error) {
	if all, ok := k.parsed[v]; ok {
		return all, nil
	}
	var all []swarm.Descriptor
	for _, a := range v.Artifacts() {
		d, err := descriptor(a)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	k.parsed[v] = all
	return all, nil
}

func (k *keeper) stopSeeding(infoHash string) {
	k.swarm.Drop(infoHash)
	delete(k.seeded, infoHash)
}

// fetch downloads an artifact of a version from the remote heads into the store.
func (k *keeper) fetch(ctx context.Context, v *inventory.ImageVersion, d swarm.Descriptor) error {
	if !v.Ready && len(v.Holders) == 0 { // after a restore without the images, a wait for each version would delay the next build
		return fmt.Errorf("fetch %s: %w", d.Name, errNotOffered)
	}
	if err := k.store.HasRoom(d.Size); err != nil {
		return fmt.Errorf("fetch %s: %w", d.Name, err)
	}
	if k.fetchChanges(ctx, v, d) {
		return nil
	}
	from := k.source(v, d.SHA256)
	if len(from.HTTP) > 0 {
		k.mesh.Log.Info("fetching an artifact from the other heads", "image", v.ID, "file", d.Name, "bytes", d.Size)
	}
	draft, err := k.store.Create()
	if err != nil {
		return err
	}
	defer k.store.Discard(draft) //nolint:errcheck // does nothing after Commit; before it, the first error counts
	k.tracked.Store(d.InfoHash, d.SHA256)
	download, err := k.swarm.Fetch(ctx, d, draft.Name(), from)
	if err != nil {
		return err
	}
	defer download.Close()
	done := make(chan error, 1)
	go func() { done <- download.Wait(ctx) }()
	stop := func(why error) error {
		download.Close()
		<-done //nolint:errcheck // only the result of Close
		return why
	}
	refresh := time.NewTicker(sourceInterval)
	defer refresh.Stop()
	have, since := int64(-1), time.Now()
	for {
		select {
		case err := <-done:
			if err != nil {
				return err
			}
			_, err = k.store.Commit(ctx, draft)
			return err
		case <-refresh.C:
		}
		now, ok := k.mesh.View().Version(v.ID)
		if !ok {
			return stop(nil) // deleted in the meantime
		}
		from = k.source(now, d.SHA256)
		download.SetSource(from)
		p := download.Progress()
		if p.Done != have {
			have, since = p.Done, time.Now()
		}
		switch idle := time.Since(since); {
		case p.Done == p.Total:
		case len(from.HTTP) == 0 && idle > noCopyTimeout:
			return stop(fmt.Errorf("fetch %s: %w", d.Name, errNotOffered))
		case idle > downloadTimeout:
			return stop(fmt.Errorf("fetch %s: no data for %s: %s", d.Name, downloadTimeout, p.LastError))
		}
	}
}

// damaged stops seeding a damaged artifact at once. The next run of the keeper replaces the file.
func (k *keeper) damaged(sha256 string, cause error) {
	path, err := k.store.SetAside(sha256)
	k.faults.Store(sha256, cause)
	version := ""
	for v := range k.mesh.View().Versions() {
		for _, a := range v.Artifacts() {
			if a.SHA256 != sha256 {
				continue
			}
			version = v.ID
			if d, err := descriptor(a); err == nil {
				k.swarm.Drop(d.InfoHash)
			}
		}
	}
	k.mesh.Log.Error("artifact damaged", "image", version, "file", path, "err", errors.Join(cause, err))
	select {
	case k.wake <- struct{}{}:
	default: // the keeper has not handled the last signal yet
	}
}

// checkSize sets an artifact with a wrong size aside.
func (k *keeper) checkSize(sha256 string, size int64) {
	if st, err := os.Stat(k.store.Path(sha256)); err == nil && st.Size() != size && k.store.Has(sha256) {
		k.damaged(sha256, fmt.Errorf("its size is %d bytes instead of %d", st.Size(), size))
	}
}

// findLost looks for missing and damaged artifacts of a version. After a loss, the inventory no longer lists
// the local head as a holder, and nodes ask remote heads first. A damaged file is kept if no remote head holds
// the version.
func (k *keeper) findLost(ctx context.Context, v *inventory.ImageVersion, descriptors []swarm.Descriptor) error {
	var lost []inventory.Artifact
	var reasons []string
	for i, a := range v.Artifacts() {
		d := descriptors[i]
		k.checkSize(a.SHA256, a.Size)
		if k.store.Has(a.SHA256) {
			continue
		}
		if k.seeded[d.InfoHash] != "" {
			k.stopSeeding(d.InfoHash) // the swarm does not notice that a file was deleted
		}
		lost = append(lost, a)
		reasons = append(reasons, fmt.Sprintf("%s is lost (%v)", d.Name, k.fault(a.SHA256)))
	}
	here, others := k.held(v.ID)
	if len(lost) == 0 || !here {
		return nil
	}
	k.warn(v, fmt.Errorf("%s: the head downloads the files again", strings.Join(reasons, ", ")))
	if err := k.recordCopy(ctx, v.ID, false); err != nil {
		k.mesh.Log.Warn("loss of an image version not recorded yet", "image", v.ID, "err", err)
		return nil
	}
	if others == 0 {
		return nil
	}
	for _, a := range lost {
		if err := k.store.RemoveAside(a.SHA256); err != nil {
			return err
		}
	}
	return nil
}

// fault returns why an artifact is missing.
func (k *keeper) fault(sha256 string) error {
	if err, ok := k.faults.Load(sha256); ok {
		return err.(error)
	}
	return errors.New("its file is gone")
}

// explainLoss adds the remedy to the error of a failed download, if no head holds the version.
func (k *keeper) explainLoss(v *inventory.ImageVersion, sha256 string, err error) error {
	if _, others := k.held(v.ID); others > 0 || !errors.Is(err, errNotOffered) {
		return err
	}
	if newest, ok := k.mesh.View().BootVersion(v.Image); ok && !v.Ready && newest.Compare(v) > 0 {
		return nil // a restored backup names it, and a later build has replaced it
	}
	name := "NAME"
	if o, ok := k.mesh.View().OSImageByID(v.Image); ok {
		name = o.Name
	}
	err = fmt.Errorf("%w (%w): nodes cannot boot it: run `luna osimage build %s` on the head that has the image directory", errNoCopy, k.fault(sha256), name)
	if aside := k.store.AsidePath(sha256); exists(aside) {
		err = fmt.Errorf("%w; the damaged file is kept as %s", err, aside)
	}
	return finding.ImageLost.Error(err, finding.Subjects{"image": name})
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
