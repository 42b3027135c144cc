package images

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// UnpackImage replaces the image directory of an osimage with the files of a version. An artifact has everything of an image directory except
// sockets, so a build of the new image directory gives the same tar.
func (i *Images) UnpackImage(ctx context.Context, by inventory.Asker, name string, r api.UnpackImageRequest, progress func(api.JobEvent)) error {
	v, err := heldVersion(i, name, r.Version)
	if err != nil {
		return err
	}
	j, err := startImageDirJob(ctx, i, by, name, r.Path, progress)
	if err != nil {
		return err
	}
	last, err := j.unpack(ctx, v, r)
	j.end()
	if err != nil {
		return j.explain("unpack version "+v.ID, err)
	}
	progress(last)
	return nil
}

// heldVersion returns a version whose image directory the local head holds. id is "" for the newest version.
func heldVersion(i *Images, name, id string) (*inventory.ImageVersion, error) {
	inv := i.mesh.View()
	o, ok := inv.OSImage(name)
	if !ok {
		return nil, inventory.NotFound("osimage", name)
	}
	var all, here []string
	for _, v := range inv.SortedVersions(o.ID) {
		if all = append(all, v.ID); i.store.Has(v.Root.SHA256) {
			here = append(here, v.ID)
		}
	}
	v, ok := inventory.NewestVersion(inv, o)
	if id != "" {
		whole, err := inv.ExpandVersion(id)
		if err != nil {
			return nil, err
		}
		v, ok = inv.Version(whole)
	}
	refuse := func(kind inventory.Kind, format string, args ...any) (*inventory.ImageVersion, error) {
		return nil, inventory.Errorf(kind, "osimage", name, format, args...)
	}
	switch {
	case all == nil:
		return refuse(inventory.KindRefused, "osimage '%s' was never built, so there is no version to unpack: use the head that has the image directory, or luna osimage import", name)
	case !ok || v.Image != o.ID:
		return refuse(inventory.KindNotFound, "osimage '%s' has no such version: choose one of [%s] with --version", name, strings.Join(all, ", "))
	case i.mesh.Config.Witness:
		return refuse(inventory.KindRefused, "head '%s' is a witness and holds no images: use another head", i.mesh.Name)
	case !slices.Contains(here, v.ID) && len(v.Holders) == 0:
		return refuse(inventory.KindUnavailable, "no head holds version %s of osimage '%s': build or import the osimage again", v.ID, name)
	case !slices.Contains(here, v.ID):
		return refuse(inventory.KindUnavailable, "head '%s' does not hold version %s of osimage '%s' yet: wait until it has fetched the version, or choose one of [%s] with --version",
			i.mesh.Name, v.ID, name, strings.Join(here, ", "))
	}
	return v, nil
}

// unpack does the steps of UnpackImage, and returns the last event.
func (j *imageDirJob) unpack(ctx context.Context, v *inventory.ImageVersion, r api.UnpackImageRequest) (last api.JobEvent, err error) {
	file, err := os.Open(j.store.Path(v.Root.SHA256))
	if err != nil {
		return last, err
	}
	defer file.Close()
	origin := origin.Unpacked(j.mesh.View(), v)
	if r.IfChanged && !j.Empty() && j.before != nil && j.before.Path == j.path {
		same, err := j.hasFilesOf(ctx, v)
		if err != nil {
			return last, err
		}
		if same {
			return api.JobEvent{Phase: api.JobDone, Message: "the image directory has the files of version " + v.ID + " already"}, source.WriteOrigin(j.ImageDir, origin)
		}
	}
	if !r.Force {
		if err := j.protect(ctx); err != nil {
			return last, err
		}
	}
	in := &meteredReader{r: file, total: v.Root.Size, report: j.meter("unpack")}
	s, err := artifact.Unpack(ctx, in, j.Draft, artifact.UnpackOptions{Unprivileged: os.Geteuid() != 0})
	switch {
	case err != nil:
		return last, err
	case s.SHA256 != v.Root.SHA256:
		return last, fmt.Errorf("the copy on head '%s' is damaged: use another head", j.mesh.Name)
	case s.LostXattrs > 0:
		lost := plural.Count(int(s.LostXattrs), "capability, ACL or other attribute", "capabilities, ACLs or other attributes")
		return last, fmt.Errorf("the file system of '%s' cannot store %s: choose a directory on a local file system with --path", j.path, lost)
	}
	change, _, err := j.plan(ctx, inventory.OSImageSettings{})
	if err != nil {
		return last, err
	}
	last, err = j.commit(ctx, origin, change, nil)
	last.Version, last.Message = v.ID, "the files are in "+j.path
	return last, err
}

// meteredReader reports the number of read bytes ten times a second.
type meteredReader struct {
	r           io.Reader
	report      func(done, total int64)
	done, total int64
	last        time.Time
}

func (m *meteredReader) Read(b []byte) (int, error) {
	n, err := m.r.Read(b)
	if m.done += int64(n); time.Since(m.last) >= 100*time.Millisecond || n > 0 && m.done == m.total {
		m.last = time.Now()
		m.report(m.done, m.total)
	}
	return n, err
}
