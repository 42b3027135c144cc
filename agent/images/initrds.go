package images

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/inventory"
)

// WorkDir is the prefix of the directories in DataDir where initrds are built.
const WorkDir = "initrd-"

// Names of the steps.
const (
	completeInitrd = "complete initrd"
	smallInitrd    = "small initrd"
)

// initrds builds the initrds of one build at the same time.
type initrds struct {
	*builder

	mu    sync.Mutex // for the events of the builds
	read  int64      // bytes of their inputs so far
	shown time.Time
}

// buildInitrds adds the small initrd and the initrd with all drivers to a version.
func (p *builder) buildInitrds(ctx context.Context, v *inventory.ImageVersion, name string) error {
	withoutDracut, err := p.withoutDracut(ctx)
	if err != nil {
		return err
	}
	v.NoShell = withoutDracut != ""
	if v.NoShell && method.WantsFIPS(p.osimage.OSImageSettings) {
		return inventory.Errorf(inventory.KindRefused, "osimage", p.osimage.Name, "fips=1 needs dracut with its module fips: install dracut in the image, or remove the kernel option")
	}
	b := &initrds{builder: p, shown: time.Now()}
	completeStep := b.dracutStep
	if v.NoShell {
		completeStep = b.plainStep
	}
	awaitComplete := b.start(completeStep(ctx, name))
	var small stepResult
	var smallErr error
	// The hooks of added dracut modules run only in the complete initrd.
	if v.NoShell || !p.addsDracutModules() {
		awaitSmall := b.start(b.smallStep(ctx, name+"-small"))
		small, smallErr = awaitSmall()
	} else {
		b.say("the osimage adds dracut modules, so it has no small initrd")
	}
	complete, err := awaitComplete()
	v.Initrd = complete.Artifact
	v.SmallInitrd = small.Artifact
	p.warnings = append(p.warnings, complete.Findings...)
	if v.NoShell && err != nil {
		return fmt.Errorf("the image has no dracut, and an initrd without dracut cannot be built: %w", err)
	}
	if v.NoShell {
		p.warn(withoutDracut)
	}
	interrupted := ctx.Err() != nil || errors.Is(smallErr, unix.ENOSPC)
	if err != nil || smallErr == nil || interrupted {
		return cmp.Or(err, smallErr)
	}
	p.warn("nodes download the complete initrd, because the small initrd cannot be built: " + smallErr.Error())
	return nil
}

// start starts the build of an initrd, unless the last one is still valid. The caller must call await.
func (b *initrds) start(s step) (await func() (stepResult, error)) {
	kept, reason := b.keptResult(s)
	switch {
	case kept != nil:
		b.say("the " + s.name + " is up to date")
		return func() (stepResult, error) { return *kept, nil }
	case reason == "":
		b.say("building the " + s.name)
	default:
		b.say("building the " + s.name + ", because " + reason)
	}
	await = sync.OnceValues(func() (stepResult, error) { return b.runStep(s, b.count) })
	go await() //nolint:errcheck // the caller gets the same result
	return await
}

func (b *initrds) say(message string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.progress(api.JobEvent{Phase: "initrd", Message: message})
}

// count shows how much the builds have read.
func (b *initrds) count(size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.read += size
	if time.Since(b.shown) >= 250*time.Millisecond {
		b.shown = time.Now()
		b.progress(api.JobEvent{Phase: "initrd", Done: b.read})
	}
}

// settings returns the settings of a step with this specification, which must not have the paths on this head yet. The
// specification counts as a whole. Some of its parts come first only to give a better reason.
func (b *initrds) settings(spec any) []setting {
	return []setting{
		{"the kernel", fmt.Sprint(b.kernel.Version, initrd.ReadsZstd(b.osimage.Path, b.kernel))},
		{"the CA of the cluster", b.mesh.Keys.File.Get().CA},
		{"the use of dracut", fmt.Sprintf("%T", spec)},
		{"a setting of the osimage", fmt.Sprintf("%+v", spec)},
	}
}

// dracutStep builds the complete initrd with the dracut of the image directory.
func (b *initrds) dracutStep(ctx context.Context, file string) step {
	spec := initrd.InitrdSpec{KernelVersion: b.kernel.Version, CA: b.mesh.Keys.File.Get().CA}
	spec.AddModules, spec.OmitModules = b.dracutModules()
	spec.AddDrivers, spec.OmitDrivers = b.drivers()
	if method.WantsFIPS(b.osimage.OSImageSettings) {
		spec.NeedModules = []string{"fips"}
	}
	run := func(recorder *inputs.Recorder) (result stepResult, err error) {
		spec.Inputs = recorder
		spec.Warn = func(message string) { result.Findings = append(result.Findings, message) }
		result.Artifact, err = b.runDracut(ctx, spec, file)
		return result, err
	}
	return step{name: completeInitrd, settings: b.settings(spec), run: run}
}

// runDracut builds an initrd in the store. The user gets the log on request, or after a failure.
func (b *initrds) runDracut(ctx context.Context, spec initrd.InitrdSpec, file string) (inventory.Artifact, error) {
	work, err := os.MkdirTemp(b.mesh.Config.DataDir, WorkDir)
	if err != nil {
		return inventory.Artifact{}, err
	}
	defer os.RemoveAll(work)
	spec.ImageDir = b.osimage.Path
	spec.WorkDir = work
	spec.Out = filepath.Join(work, "initrd")
	var held bytes.Buffer
	user := &lineWriter{line: b.say}
	spec.Log = &held
	if b.verbose {
		spec.Log = user
	}
	if err := initrd.BuildInitrd(ctx, spec); err != nil {
		fmt.Fprintln(user, held.String())
		return inventory.Artifact{}, err
	}
	return b.file(ctx, spec.Out, file)
}

func (b *initrds) smallStep(ctx context.Context, file string) step {
	return b.ownStep(ctx, smallInitrd, file, smallinitrd.Build, nil)
}

// plainStep builds the complete initrd without dracut.
func (b *initrds) plainStep(ctx context.Context, file string) step {
	added, _ := b.drivers()
	return b.ownStep(ctx, completeInitrd, file, smallinitrd.BuildPlain, added)
}

// ownStep builds an initrd with package smallinitrd.
func (b *initrds) ownStep(ctx context.Context, name, file string, build func(smallinitrd.Spec, io.Writer) error, addedDrivers []string) step {
	_, omitted := b.drivers()
	spec := smallinitrd.Spec{
		KernelVersion: b.kernel.Version, CA: b.mesh.Keys.File.Get().CA, Zstd: initrd.ReadsZstd(b.osimage.Path, b.kernel),
		AddDrivers: addedDrivers, OmitDrivers: omitted,
	}
	run := func(recorder *inputs.Recorder) (stepResult, error) {
		spec.ImageDir = b.osimage.Path
		spec.Observer = recorder
		built, err := b.add(ctx, file, func(w io.Writer) error { return build(spec, w) })
		return stepResult{Artifact: built}, err
	}
	return step{name: name, settings: b.settings(spec), run: run}
}

// dracutModules returns the dracut modules that the osimage adds and omits.
func (p *builder) dracutModules() (add, omit []string) {
	add, omit = split(p.osimage.DracutModules)
	return slices.DeleteFunc(add, func(module string) bool { return module == "luna" }), omit
}

// addsDracutModules reports whether the osimage has dracut modules of its own.
func (p *builder) addsDracutModules() bool {
	added, _ := p.dracutModules()
	return len(added) > 0
}

// drivers returns the kernel modules that the osimage adds and omits. The default modules do not count as added, because
// kernels for virtual machines may lack them.
func (p *builder) drivers() (add, omit []string) {
	add, omit = split(p.osimage.KernModules)
	defaults, _ := split(inventory.DefaultKernModules)
	return slices.DeleteFunc(add, func(d string) bool { return slices.Contains(defaults, d) }), omit
}

// split reads a comma separated list. Items with a leading '-' are to be omitted.
func split(list string) (add, omit []string) {
	for item := range strings.SplitSeq(list, ",") {
		switch item = strings.TrimSpace(item); {
		case item == "":
		case item[0] == '-':
			omit = append(omit, item[1:])
		default:
			add = append(add, item)
		}
	}
	return add, omit
}
