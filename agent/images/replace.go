package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
)

// imageDirJob replaces the image directory of an osimage on the local head: for an import, or with a version.
type imageDirJob struct {
	*Images
	*source.Replacement
	by       inventory.Asker
	progress func(api.JobEvent)
	before   *inventory.OSImage // nil for a new osimage
	name     string
	path     string         // of the osimage after the job
	old      *builtImageDir // the result of packOld
}

// startImageDirJob checks the directory of the image directory, and locks it. path is "" for the default. The caller must call end.
func startImageDirJob(ctx context.Context, i *Images, by inventory.Asker, name, path string, progress func(api.JobEvent)) (*imageDirJob, error) {
	inv := i.mesh.View()
	j := &imageDirJob{Images: i, by: by, name: name, path: path}
	if o, ok := inv.OSImage(name); ok {
		j.before, j.path = o, cmp.Or(path, o.Path)
	} else if c, ok := inv.Cluster(); ok {
		j.path = cmp.Or(path, filepath.Join(c.Path, "os", name))
	}
	if _, _, err := j.plan(ctx, inventory.OSImageSettings{}); err != nil {
		return nil, err
	}
	j.path = filepath.Clean(j.path)
	for o := range inv.OSImages() {
		if o.Name != name && (prepare.Contains(o.Path, j.path) || prepare.Contains(j.path, o.Path)) {
			return nil, j.refuse("'%s' overlaps '%s', the directory of osimage '%s': choose another directory with --path", j.path, o.Path, o.Name)
		}
	}
	if err := checkWritable(name, filepath.Dir(j.path)); err != nil {
		return nil, err
	}
	var err error
	if j.Replacement, err = source.Replace(ctx, j.path, by.By); err != nil {
		return nil, j.refuse("osimage '%s': %v", name, err)
	}
	j.progress = func(e api.JobEvent) {
		e.Message = j.rename(e.Message)
		progress(e)
	}
	return j, nil
}

func (j *imageDirJob) refuse(format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, "osimage", j.name, format, args...)
}

// rename replaces the directory of the draft in a message, because the user can only work with the final image directory.
func (j *imageDirJob) rename(message string) string {
	return strings.ReplaceAll(message, j.Draft, j.path)
}

// end removes the draft or the old image directory, and unlocks the image directory.
func (j *imageDirJob) end() {
	if err := j.Close(); err != nil {
		j.progress(api.JobEvent{Phase: "warning", Message: fmt.Sprintf("cannot remove %s: %v", j.Scratch, err)})
	}
}

// plan returns the command that gives the osimage the path and the non-zero settings, and the osimage after the command.
// The command is nil if it would change nothing.
func (j *imageDirJob) plan(ctx context.Context, s inventory.OSImageSettings) (inventory.Command, *inventory.OSImage, error) {
	s.Path = j.path
	document, err := inventory.Edit([]string{j.name}, inventory.Given(s), false)
	if err != nil {
		return nil, nil, err
	}
	c, err := j.preparer.Prepare(ctx, inventory.Apply{Document: document})
	if err == nil {
		err = j.mesh.View().CheckRequest(c)
	}
	if err != nil {
		return nil, nil, err
	}
	result, changes, then, _ := j.mesh.Preview(j.by, c)
	if result.Error != nil {
		return nil, nil, result.Error
	}
	o, _ := then.OSImage(j.name)
	if len(changes) == 0 {
		c = nil
	}
	return c, o, nil
}

// protect refuses to replace a directory whose files would be lost. An image directory is safe if it is unchanged since the last import
// or unpack, or if a version has the same files.
func (j *imageDirJob) protect(ctx context.Context) error {
	if j.Untouched() {
		return nil
	}
	if j.before == nil || j.before.Path != j.path {
		return j.refuse("'%s' has files, and is not the directory of osimage '%s': choose another directory with --path, or delete the files with --force", j.path, j.name)
	}
	for _, v := range j.mesh.View().SortedVersions(j.before.ID) {
		if same, err := j.hasFilesOf(ctx, v); same || err != nil {
			return err
		}
	}
	return j.refuse("'%s' has changes that no version of osimage '%s' contains: keep them with luna osimage build or luna osimage clone, or discard them with --force", j.path, j.name)
}

// builtImageDir describes the artifact that a build of an image directory would give.
type builtImageDir struct {
	artifact.Summary
	tarSum string
}

// hasFilesOf reports whether the old image directory has exactly the files of a version. An older release has split the same tar into
// other frames, so the tar decides if the artifacts differ. If the local head cannot read the version, the result is false.
func (j *imageDirJob) hasFilesOf(ctx context.Context, v *inventory.ImageVersion) (bool, error) {
	if err := j.packOld(ctx); err != nil {
		return false, err
	}
	if j.old.SHA256 == v.Root.SHA256 || j.old.Unpacked != v.UnpackedSize {
		return j.old.SHA256 == v.Root.SHA256, nil
	}
	sum := ""
	f, err := os.Open(j.store.Path(v.Root.SHA256))
	if err == nil {
		defer f.Close()
		sum, err = artifact.TarSum(ctx, &meteredReader{r: f, total: v.Root.Size, report: j.meter("compare")})
	}
	return err == nil && sum == j.old.tarSum, context.Cause(ctx)
}

// packOld packs the old image directory once, without storing the artifact.
func (j *imageDirJob) packOld(ctx context.Context) error {
	if j.old != nil {
		return nil
	}
	var old builtImageDir
	var g errgroup.Group
	r, w := io.Pipe()
	g.Go(func() (err error) {
		old.tarSum, err = artifact.TarSum(ctx, r)
		r.CloseWithError(err)
		return err
	})
	var err error
	old.Summary, err = artifact.Pack(ctx, j.ImageDir, w, j.meter("compare"))
	w.CloseWithError(err)
	if err = cmp.Or(err, g.Wait()); err == nil {
		j.old = &old
	}
	return err
}

// meter returns a function that reports the progress of a phase.
func (j *imageDirJob) meter(phase string) func(done, total int64) {
	return func(done, total int64) { j.progress(api.JobEvent{Phase: phase, Done: done, Total: total}) }
}

// commit makes the draft the image directory, and proposes the commands that are not nil. If one is refused, the old image directory and the old
// settings return. If the outcome is unknown, the new image directory stays. commit returns the last event of the job.
func (j *imageDirJob) commit(ctx context.Context, origin origin.Origin, settings, publish inventory.Command) (api.JobEvent, error) {
	last := api.JobEvent{Phase: api.JobDone}
	var unknown error
	j.Origin = origin
	err := j.Commit(ctx, func() error {
		// Ctrl-C must not end the job between two commands.
		ctx := context.WithoutCancel(ctx)
		for _, c := range []inventory.Command{settings, publish} {
			if c == nil {
				continue
			}
			erasures := j.erasures(j.by, c)
			result, err := j.mesh.Propose(ctx, j.by, c)
			if err == nil {
				err = result.Into(nil)
			}
			switch {
			case errors.Is(err, inventory.ErrUnknown):
				unknown = err
				return nil
			case err != nil && last.Written != nil:
				return errors.Join(err, j.revert(ctx))
			case err != nil:
				return err
			case last.Written == nil:
				last.Written = new(mesh.WrittenOf(j.mesh.View(), c, result))
			}
			last.Written.Warnings = append(last.Written.Warnings, erasures...)
		}
		return nil
	})
	return last, cmp.Or(err, unknown)
}

// revert restores the settings from before the job.
func (j *imageDirJob) revert(ctx context.Context) error {
	patch, mode := inventory.Patch[inventory.OSImageSettings]{}, inventory.ModeAbsent
	if o := j.before; o != nil {
		old := inventory.OSImageSettings{Path: o.Path, Source: o.Source, Digest: o.Digest}
		patch, mode = inventory.Given(old, "source", "digest"), inventory.ModeChange
	}
	document, err := inventory.Edit([]string{j.name}, patch, false)
	if err != nil {
		return err
	}
	return j.mesh.Do(ctx, j.by, inventory.Apply{Document: document, Mode: mode})
}
