package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/oci"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
)

// ImportImage replaces the image directory of an osimage with a container image or a tar file, and builds it. The image directory and the inventory
// change only after all other steps have succeeded.
func (i *Images) ImportImage(ctx context.Context, by inventory.Asker, name string, r api.ImportImageRequest, progress func(api.JobEvent)) error {
	from, err := oci.Parse(r.Source)
	if err == nil && from.Path != "" && !filepath.IsAbs(from.Path) {
		err = fmt.Errorf("'%s' is a relative path: name the absolute path on the head", from.Path)
	}
	if r.Test != nil && r.NoBuild {
		err = errors.New("a test needs a build: leave out no_pack")
	}
	if err != nil {
		return inventory.Errorf(inventory.KindInvalid, "osimage", name, "%v", err)
	}
	if err := awaitLeader(ctx, i.mesh); err != nil { // the refusal at the end would waste the download
		return err
	}
	if r.Test != nil {
		o, _ := i.mesh.View().OSImage(name)
		if err := i.reserveTest(cmp.Or(o, &inventory.OSImage{Name: name}), *r.Test); err != nil {
			return err
		}
		defer i.testing.Unlock()
	}
	j, err := startImageDirJob(ctx, i, by, name, r.Path, progress)
	if err != nil {
		return err
	}
	last, err := j.importFrom(ctx, from, r)
	j.end()
	if err != nil {
		return j.explain("import "+from.String(), err, r.Password, r.Token)
	}
	progress(last)
	return nil
}

// awaitLeader returns an error if the heads have no leader, also after the time of an election.
func awaitLeader(ctx context.Context, m *mesh.Mesh) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for !m.HasLeader(ctx) {
		if !mesh.Sleep(ctx, 100*time.Millisecond) {
			return m.Explain(context.DeadlineExceeded)
		}
	}
	return nil
}

// explain adds the job to an error. An error without a kind is a fault of the source or the disk.
// The secrets are masked, because a registry can repeat them in its answer, and the error goes to the log.
func (j *imageDirJob) explain(job string, err error, secrets ...string) error {
	kind := inventory.KindRefused
	if e, ok := errors.AsType[*inventory.Error](err); ok {
		kind = e.Kind
	}
	text := j.rename(err.Error())
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, inventory.Masked)
		}
	}
	return inventory.Errorf(kind, "osimage", j.name, "%s: %s", job, text)
}

// importFrom does the steps of an import, and returns the last event.
func (j *imageDirJob) importFrom(ctx context.Context, from oci.Source, r api.ImportImageRequest) (last api.JobEvent, err error) {
	if from.Path != "" && prepare.Contains(j.path, from.Path) {
		return last, j.refuse("the source is in '%s', which the import replaces: move it, or choose another directory with --path", j.path)
	}
	j.progress(api.JobEvent{Phase: "source", Message: "reading " + from.String()})
	image, err := oci.Open(ctx, from, oci.Options{
		Platform: r.Platform, Scratch: j.Scratch,
		Username: r.Username, Password: r.Password, Token: r.Token, CA: r.CA, Insecure: r.Insecure,
		HTTPSProxy: r.HTTPSProxy, HTTPProxy: r.HTTPProxy, NoProxy: r.NoProxy,
	})
	if err != nil {
		return last, cmp.Or(imagecheck.OtherFormat(from.Path), err)
	}
	defer image.Close()
	j.progress(api.JobEvent{Phase: "digest", Message: image.Digest})
	if o := j.before; r.IfChanged && o != nil && o.Digest != nil && *o.Digest == image.Digest && o.Path == j.path {
		if _, built := inventory.NewestVersion(j.mesh.View(), o); built || r.NoBuild {
			return api.JobEvent{Phase: api.JobDone, Message: "the osimage has this digest already"}, nil
		}
	}
	settings := inventory.OSImageSettings{Source: new(from.String()), Digest: &image.Digest}
	if _, _, err = j.plan(ctx, settings); err == nil && !r.Force {
		err = j.protect(ctx)
	}
	if err == nil {
		err = image.Unpack(ctx, j.Draft, j.meter("unpack"))
	}
	if err == nil {
		err = removeMarker(j.Draft)
	}
	if err != nil {
		return last, err
	}
	change, o, err := j.plan(ctx, settings)
	if err != nil {
		return last, err
	}
	warnings, noKernel := imagecheck.Imported(j.Draft, j.hasKernel(), r.NoBuild)
	for _, w := range warnings {
		j.progress(api.JobEvent{Phase: "warning", Message: w})
	}
	inv := j.mesh.View()
	warnOfOrigin(inv, o, "The import replaces the changes of that version, too", j.progress)
	origin := origin.Imported(inv, o, source.ReadOrigin(j.ImageDir))
	if r.NoBuild {
		last, err = j.commit(ctx, origin, change, nil)
		last.Message = "the files are in " + j.path + "; nodes get them after luna osimage build " + j.name
		return last, err
	}
	if noKernel != nil {
		return last, noKernel
	}
	return j.buildAndCommit(ctx, inv, *o, origin, change, r.Test)
}

func (j *imageDirJob) hasKernel() bool {
	_, err := prepare.Kernel(j.name, j.Draft, "")
	return err == nil
}

// buildAndCommit builds the draft with the settings of o, and then commits it.
func (j *imageDirJob) buildAndCommit(ctx context.Context, inv *inventory.Inventory, o inventory.OSImage, from origin.Origin, change inventory.Command, test *api.TestOptions) (last api.JobEvent, err error) {
	o.Path = j.Draft
	p, err := newBuilder(j.Images, inv, &o, j.progress)
	if err != nil {
		return last, err
	}
	if !j.lockStore(ctx, j.name, j.progress) {
		return last, context.Cause(ctx)
	}
	defer j.unlockStore()
	err = p.run(ctx, j.by, api.BuildRequest{Test: test}, from, func(d origin.Decision) error {
		last, err = j.commit(ctx, d.Origin, change, d.Command)
		p.recordTest(ctx)
		last.Version = d.Command.Version.ID
		return err
	})
	return last, err
}

// removeMarker removes /.dockerenv, which makes systemd skip the services for hardware.
func removeMarker(imageDir string) error {
	root, err := os.Stat(imageDir)
	if err == nil {
		err = os.Remove(filepath.Join(imageDir, ".dockerenv"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return os.Chtimes(imageDir, root.ModTime(), root.ModTime()) // the same image must give the same artifact
}
