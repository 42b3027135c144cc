package images

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/targets"
	"github.com/clustervision/luna/swarm"
)

// Build makes a new version of an osimage from the image directory on the local head. Published versions never change, and
// nodes can boot during a build.
func (i *Images) Build(ctx context.Context, by inventory.Asker, name string, r api.BuildRequest, progress func(api.JobEvent)) error {
	if r.Rebuild && (r.ImageDir || r.CopyBoot) {
		return inventory.Errorf(inventory.KindInvalid, "osimage", name, "--image and --copy-boot build no initrd: leave out that option or --rebuild")
	}
	if err := checkComment(name, r.Comment); err != nil {
		return err
	}
	if !i.lockStore(ctx, name, progress) {
		return context.Cause(ctx)
	}
	defer i.unlockStore()
	_ = i.mesh.CatchUp(ctx) // the state machine refuses a build that has missed a version
	inv := i.mesh.View()
	o, ok := inv.OSImage(name)
	if !ok {
		return inventory.NotFound("osimage", name)
	}
	if err := i.preparer.ImageDir(name, o.Path); err != nil {
		return err
	}
	if err := needImageDir(inv, o); err != nil {
		return err
	}
	p, err := newBuilder(i, inv, o, progress)
	if err != nil {
		return err
	}
	if r.Test != nil {
		if err := i.reserveTest(o, *r.Test); err != nil {
			return err
		}
		defer i.testing.Unlock()
	}
	file := source.OpenOrigin(o.Path)
	defer file.Close()
	from := source.ReadOrigin(o.Path)
	return p.run(ctx, by, r, from, func(d origin.Decision) error {
		p.recordTest(ctx)
		extendOrigin(file, from, d.Origin, progress)
		return i.finish(ctx, by, d.Command, progress, api.JobEvent{Version: d.Command.Version.ID})
	})
}

// lockStore waits for storeMu, and names each build for which it waits. The result is false if ctx ends first. The short
// removal of artifacts causes no event, because a refusal after an event has the HTTP status 200.
func (i *Images) lockStore(ctx context.Context, osimage string, progress func(api.JobEvent)) bool {
	var named *string
	for !i.storeMu.TryLock() {
		if other := i.building.Load(); other != nil && other != named {
			progress(api.JobEvent{Phase: "waiting", Message: fmt.Sprintf("head '%s' is building osimage '%s', and this build starts afterwards", i.mesh.Name, *other)})
			named = other
		}
		if !mesh.Sleep(ctx, 200*time.Millisecond) {
			return false
		}
	}
	i.building.Store(&osimage)
	return true
}

func (i *Images) unlockStore() {
	i.building.Store(nil)
	i.storeMu.Unlock()
}

// newBuilder checks the settings of an osimage, and finds the kernel in its image directory.
func newBuilder(i *Images, inv *inventory.Inventory, o *inventory.OSImage, progress func(api.JobEvent)) (*builder, error) {
	if inv.Format() < inventory.FormatVersion { // a head of the previous release would send the initrd without an installer
		return nil, inventory.Errorf(inventory.KindRefused, "osimage", o.Name,
			"osimage '%s' cannot be built during an upgrade: builds wait until all heads run this release, and luna status shows their releases", o.Name)
	}
	if err := method.CheckFIPS(o.Name, o.OSImageSettings); err != nil {
		return nil, err
	}
	k, err := kernelOfBuild(o)
	return &builder{
		Images: i, start: inv, osimage: o, kernel: initrd.Kernel(k), progress: progress,
		hasKeys: settings.HasKeys(inv), compressed: wantsCompressed(inv, o), earlier: inv.SortedVersions(o.ID),
		chain:  method.ChainOfImage(inv, o.ID),
		groups: slices.DeleteFunc(slices.Collect(inv.Groups()), func(g *inventory.Group) bool { return g.OSImage != o.ID }),
	}, err
}

// run builds the image directory, and calls publish with the decision about the new version. The caller must hold storeMu.
func (p *builder) run(ctx context.Context, by inventory.Asker, r api.BuildRequest, from origin.Origin, publish func(origin.Decision) error) error {
	o, message := p.osimage, p.kernel.Version
	if newest, err := prepare.Kernel(o.Name, o.Path, ""); err == nil && !initrd.SameFlavour(newest.Version, p.kernel.Version) {
		message += fmt.Sprintf(", as set; the image directory also has %[2]s: luna osimage set %[1]s kernver=%[2]s", o.Name, newest.Version)
	}
	p.progress(api.JobEvent{Phase: "kernel", Message: message})
	p.copyBoot = r.CopyBoot
	p.rebuild = r.Rebuild
	p.verbose = r.Verbose
	p.comment = r.Comment
	if r.ImageDir || r.Boot {
		if err := p.reuse(r); err != nil {
			return err
		}
	}
	if err := checkNoSecret(p.start, o); err != nil {
		return err
	}
	before, err := p.store.List()
	if err != nil {
		return fmt.Errorf("build osimage '%s': %w", o.Name, err)
	}
	v, err := p.build(ctx)
	if errors.Is(err, unix.ENOSPC) && p.removeDeleted(ctx, func() bool { return false }) {
		p.discard(v, before)
		p.warnings = nil
		v, err = p.build(ctx)
	}
	if err == nil {
		p.warnings = append(p.warnings, settings.OfVersion(p.mesh.View(), o.ID, v)...)
		p.warnOfFailure(v.ID)
	}
	for _, w := range p.warnings { // last, so that people see them
		p.progress(api.JobEvent{Phase: "warning", Message: w})
	}
	if err != nil {
		p.discard(v, before)
		return fmt.Errorf("build osimage '%s': %w", o.Name, err)
	}
	d, err := origin.Build{Inventory: p.start, OSImage: o, Head: p.mesh.Name, Origin: from, BootOnly: r.Boot, Force: r.Force}.Decide(v)
	d.Command.Promote = r.Promote
	isKnownBad := o.IsRolledBack(v.ID) || canary.FailedOn(p.start, v.ID) != ""
	if err == nil && r.Promote && isKnownBad { // a script would go on to reboot nodes
		const text = "version %[2]s is not promoted, because it is rolled back or has failed. To promote it anyway: luna osimage promote %[1]s %[2]s"
		err = inventory.Errorf(inventory.KindRefused, "osimage", o.Name, text, o.Name, v.ID)
	}
	if err == nil {
		err = p.test(ctx, v, r.Test)
	}
	if err == nil {
		err = d.Command.CheckFollows(p.mesh.View()) // before the announcement; the state machine checks again
	}
	if err == nil {
		err = p.releaseKernel(ctx, by)
	}
	if err == nil {
		if d.Warning != "" {
			p.progress(api.JobEvent{Phase: "warning", Message: d.Warning})
		}
		p.progress(api.JobEvent{Phase: "publish", Message: "publishing version " + v.ID})
		p.announce(d.Command)
		err = publish(d)
	}
	if err != nil && !errors.Is(err, inventory.ErrUnknown) { // otherwise the version may be published
		p.discard(v, before)
	}
	return err
}

// announce says who gets a new version. The import of a new osimage has nobody to name.
func (p *builder) announce(c inventory.PublishVersion) {
	_, _, after, _ := p.mesh.Preview(inventory.Asker{}, c)
	if after == nil {
		return
	}
	v, exists := after.Version(c.Version.ID)
	if !exists {
		return
	}
	fetched := *v
	fetched.Ready = true
	tx := after.Fork()
	defer tx.Abort()
	tx.Put(&fetched)
	message := targets.Moves(p.mesh.View(), &tx.Inventory, v.Image)
	if o, _ := tx.OSImageByID(v.Image); tx.IsDraft(&fetched, o.NewGroup()) {
		message = "the version is a draft, so " + message
	} else if c.Promote {
		message = "promoted without a canary: " + message
	}
	p.progress(api.JobEvent{Phase: "publish", Message: message})
}

// discard removes the new artifacts of an unpublished version, except artifacts from before the build. On a
// full disk, the local head could not remove them later.
func (i *Images) discard(v inventory.ImageVersion, before []string) {
	needed := i.needed(i.mesh.View()) // another head may have published the same artifact meanwhile
	for _, a := range storedFiles(&v) {
		if a.SHA256 == "" || needed[a.SHA256] || slices.Contains(before, a.SHA256) {
			continue
		}
		if err := i.store.Remove(a.SHA256); err != nil {
			i.mesh.Log.Warn("cannot remove an artifact", "file", a.SHA256, "err", err)
		}
	}
}

// builder builds one osimage once.
type builder struct {
	*Images
	start    *inventory.Inventory // at the start of the build
	osimage  *inventory.OSImage
	groups   []*inventory.Group // of the osimage
	kernel   initrd.Kernel
	progress func(api.JobEvent)
	comment  string
	arch     string // of the image directory, or ""
	copyBoot bool   // use the initrd of the image directory
	rebuild  bool   // use no result of an earlier build: see step
	verbose  bool   // show the log of dracut
	hasKeys  bool   // an account has SSH keys
	chain    string // the setting secureboot of a group, or ""
	// compressed is set if the version needs a compressed root. One of the earlier versions may have the same one.
	compressed bool
	earlier    []*inventory.ImageVersion
	// oldImageDir and oldBoot are the version from which the new version takes the root file system, or the
	// kernel and the initrd. Nil means to build them.
	oldImageDir, oldBoot *inventory.ImageVersion
	warnings             []string
	report               *api.TestReport // nil without a test
}

func (p *builder) warn(message string) { p.warnings = append(p.warnings, message) }

func (p *builder) build(ctx context.Context) (inventory.ImageVersion, error) {
	v := inventory.ImageVersion{Created: time.Now().UTC(), KernVer: p.kernel.Version}
	if err := p.check(); err != nil {
		return v, err
	}
	if err := checkKernel(p, &v); err != nil {
		return v, err
	}
	if err := p.Files.Installers.Check(p.arch); err != nil {
		return v, fmt.Errorf("nodes could not boot from this head, which has %w", err)
	}
	v.Arch = p.arch
	if old := p.oldBoot; old != nil {
		v.Kernel, v.Initrd, v.SmallInitrd, v.TokenInInitrd = old.Kernel, old.Initrd, old.SmallInitrd, old.TokenInInitrd
		v.Features, v.Compression, v.NoShell = old.Features, old.Compression, old.NoShell
	} else if err := p.buildBoot(ctx, &v); err != nil {
		return v, err
	}
	v.Comment = p.comment
	v.PackageList = p.packageList(ctx)
	if old := p.oldImageDir; old != nil {
		v.Root, v.UnpackedSize, v.NetworkManagers = old.Root, old.UnpackedSize, old.NetworkManagers
		v.UIDs, v.GIDs, v.DiskTools = old.UIDs, old.GIDs, old.DiskTools
		v.Modules = old.Modules
		v.MissingHashes = old.MissingHashes
	} else if err := p.buildRoot(ctx, &v); err != nil {
		return v, err
	}
	if err := checkKernel(p, &v); err != nil {
		return v, err
	}
	if err := p.buildCompressed(ctx, &v); err != nil {
		return v, err
	}
	if err := p.buildSigned(ctx, &v); err != nil {
		return v, err
	}
	// The holders of an ID must have the same files.
	id := sha256.Sum256([]byte(strings.Join([]string{p.osimage.Name, v.KernVer, v.Kernel.SHA256, v.Initrd.SHA256, v.Root.SHA256, v.SmallInitrd.SHA256}, "\n") + v.CompressedRoot.SHA256 +
		v.SecureBoot.Shim.SHA256 + v.SecureBoot.GRUB.SHA256 + v.SecureBoot.MokManager.SHA256))
	v.ID = hex.EncodeToString(id[:8])
	if p.osimage.IsRolledBack(v.ID) {
		p.warn(fmt.Sprintf("the result is the rolled-back version %[2]s again, so nodes do not boot it. Change the image directory, or run: luna osimage promote %[1]s %[2]s", p.osimage.Name, v.ID))
	}
	return v, nil
}

// warnOfFailure warns if a build has built a failed version again.
func (p *builder) warnOfFailure(version string) {
	failedOn := canary.FailedOn(p.start, version)
	if failedOn != "" && !p.osimage.IsRolledBack(version) {
		p.warn(fmt.Sprintf("the result is version %s again, which has failed on %s", version, failedOn))
	}
}

func (p *builder) buildBoot(ctx context.Context, v *inventory.ImageVersion) (err error) {
	kernel, name := v.BootFiles(p.osimage.Name)
	if v.Kernel, err = p.buildKernel(ctx, kernel); err != nil {
		return err
	}
	v.Compression = inventory.CompressionGzip
	if initrd.ReadsZstd(p.osimage.Path, p.kernel) {
		v.Compression = inventory.CompressionZstd
	}
	if p.copyBoot {
		v.Initrd, err = p.imageDirInitrd(ctx, name)
		return err
	}
	v.TokenInInitrd = true
	return p.buildInitrds(ctx, v, name)
}

// buildKernel copies the kernel into the store, unless an earlier build has done so.
func (p *builder) buildKernel(ctx context.Context, name string) (inventory.Artifact, error) {
	sum, err := hashFile(p.kernel.Image)
	if err != nil {
		return inventory.Artifact{}, fmt.Errorf("read the kernel: %w", err)
	}
	run := func(recorder *inputs.Recorder) (stepResult, error) {
		stored, err := p.add(ctx, name, p.kernel.WriteImage)
		if now, _ := hashFile(p.kernel.Image); now != sum {
			recorder.Doubt(errors.New("the kernel has changed during the last build"))
		}
		return stepResult{Artifact: stored}, err
	}
	result, err := p.quietResult(step{name: "kernel", settings: []setting{{"the kernel", name + sum}}, run: run})
	return result.Artifact, err
}

func (p *builder) buildRoot(ctx context.Context, v *inventory.ImageVersion) error {
	p.progress(api.JobEvent{Phase: "tree", Message: "building the root file system from " + p.osimage.Path})
	var warnings []string
	examined := func(found artifact.Omissions, err error) { warnings = omissionWarnings(found, err, "the version") }
	progress := func(done, total int64) { p.progress(api.JobEvent{Phase: "tree", Done: done, Total: total}) }
	s, err := artifact.PackAndExamine(ctx, p.store, p.osimage.Name, p.osimage.Path, progress, examined)
	if err != nil {
		return err
	}
	p.warnings = append(p.warnings, warnings...)
	v.UnpackedSize, v.NetworkManagers = s.Unpacked, imagecheck.NetworkManagers(p.osimage.Path)
	v.UIDs, v.GIDs = imagecheck.IDs(p.osimage.Path, "/etc/passwd"), imagecheck.IDs(p.osimage.Path, "/etc/group")
	v.Modules = moduleFingerprints(p.osimage.Path)
	v.MissingHashes = imagecheck.MissingHashes(p.osimage.Path)
	v.DiskTools = imagecheck.DiskTools(p.osimage.Path)
	p.progress(api.JobEvent{Phase: "describe", Message: fmt.Sprintf("describing %d MiB for the swarm", s.Packed>>20)})
	v.Root, err = p.describe(ctx, s.SHA256, p.osimage.Name+".tar.zst")
	return err
}

// imageDirInitrd copies the initrd of the image directory into the store.
func (p *builder) imageDirInitrd(ctx context.Context, name string) (inventory.Artifact, error) {
	path, err := initrd.OwnInitrd(p.osimage.Path, p.kernel.Version)
	if err != nil {
		return inventory.Artifact{}, err
	}
	if starts, err := initrd.StartsInstaller(ctx, p.osimage.Path, path, p.mesh.Config.DataDir); err != nil {
		p.warn(err.Error())
	} else if !starts {
		p.warn("the luna module is not in " + path + ": nodes that boot it are not installed")
	}
	return p.file(ctx, path, name)
}

// file copies a file into the store and describes the copy.
func (p *builder) file(ctx context.Context, path, name string) (inventory.Artifact, error) {
	from, err := os.Open(path)
	if err != nil {
		return inventory.Artifact{}, err
	}
	defer from.Close()
	return p.add(ctx, name, func(w io.Writer) error {
		_, err := io.Copy(w, from)
		return err
	})
}

// add stores the data that write writes, and describes the new artifact.
func (p *builder) add(ctx context.Context, name string, write func(io.Writer) error) (inventory.Artifact, error) {
	draft, err := p.store.Create()
	if err != nil {
		return inventory.Artifact{}, err
	}
	defer p.store.Discard(draft) //nolint:errcheck // does nothing after Commit; before it, the first error counts
	sum := ""
	// After large writes, the page cache has the file in large folios, which sendfile sends with less CPU time.
	buffered := bufio.NewWriterSize(struct{ io.Writer }{draft}, 2<<20)
	if err = cmp.Or(write(buffered), buffered.Flush()); err == nil {
		sum, err = p.store.Commit(ctx, draft)
	}
	if err != nil {
		return inventory.Artifact{}, fmt.Errorf("store %s: %w", name, err)
	}
	return p.describe(ctx, sum, name)
}

func (p *builder) describe(ctx context.Context, sum, name string) (inventory.Artifact, error) {
	d, err := swarm.DescribeKnown(ctx, p.store.Path(sum), name, sum)
	if err != nil {
		return inventory.Artifact{}, err
	}
	text, err := json.Marshal(d)
	return inventory.Artifact{SHA256: d.SHA256, Size: d.Size, Descriptor: text}, err
}
