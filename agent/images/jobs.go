package images

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
)

// Clone copies the image directory of an osimage on the local head, and adds an osimage with the copy and the same
// settings.
func (i *Images) Clone(ctx context.Context, by inventory.Asker, name string, r api.CloneRequest, progress func(api.JobEvent)) error {
	from, ok := i.mesh.View().OSImage(name)
	if !ok {
		return inventory.NotFound("osimage", name)
	}
	settings := from.OSImageSettings
	settings.Path = r.Path
	document, err := inventory.Edit([]string{r.To}, inventory.Whole(settings), false)
	add := inventory.Apply{Document: document, Mode: inventory.ModeAdd}
	if err != nil {
		return err
	}
	// A copy can take hours. Check for a refusal first.
	if result, _, _, _ := i.mesh.Preview(by, add); result.Error != nil {
		return result.Error
	}
	if err := needImageDir(i.mesh.View(), from); err != nil {
		return err
	}
	if err := i.preparer.ImageDir(name, from.Path); err != nil {
		return err
	}
	if err := i.preparer.ImageDir(r.To, r.Path); err != nil {
		return err
	}
	if err := checkWritable(r.To, filepath.Dir(r.Path)); err != nil {
		return err
	}
	warnOfOrigin(i.mesh.View(), from, "The copy may lack its changes", progress)
	progress(api.JobEvent{Phase: "copy", Message: "copying " + from.Path + " to " + r.Path})
	err = source.Clone(ctx, from.Path, r.Path, func(done, total int64) {
		progress(api.JobEvent{Phase: "copy", Done: done, Total: total})
	})
	if err != nil {
		return inventory.Errorf(inventory.KindInternal, "osimage", name, "clone osimage '%s': %v", name, err)
	}
	for _, w := range omissions(ctx, from.Path, "the copy") {
		progress(api.JobEvent{Phase: "warning", Message: w})
	}
	return i.finish(ctx, by, add, progress, api.JobEvent{Message: "osimage '" + r.To + "' must be built before nodes can boot it"})
}

// needImageDir refuses an osimage whose image directory is missing on the local head, and names the remedy.
func needImageDir(inv *inventory.Inventory, o *inventory.OSImage) error {
	err := prepare.Directory(o.Name, o.Path)
	if err == nil {
		return nil
	}
	remedy := "use a head that has the image directory"
	if _, built := inventory.NewestVersion(inv, o); built {
		remedy += ", or recreate the image directory here with luna osimage unpack " + o.Name
	}
	return inventory.Errorf(inventory.KindInvalid, "osimage", o.Name, "%v: %s", err, remedy)
}

// finish proposes the change of a job, and sends the last event of the job.
func (i *Images) finish(ctx context.Context, by inventory.Asker, c inventory.Command,
	progress func(api.JobEvent), last api.JobEvent,
) error {
	erasures := i.erasures(by, c)
	result, err := i.mesh.Propose(ctx, by, c)
	if err == nil {
		err = result.Into(nil)
	}
	if err != nil {
		return err
	}
	last.Phase, last.Written = api.JobDone, new(mesh.WrittenOf(i.mesh.View(), c, result))
	last.Written.Warnings = append(last.Written.Warnings, erasures...)
	progress(last)
	return nil
}

// erasures returns how a new version changes what the next boots erase, because each version has its own installer.
func (i *Images) erasures(by inventory.Asker, c inventory.Command) []string {
	publish, isBuild := c.(inventory.PublishVersion)
	if !isBuild {
		return nil
	}
	before := i.mesh.View()
	_, _, after, _ := i.mesh.Preview(by, c)
	if after == nil { // the proposal returns the error
		return nil
	}
	return erasure.AnnounceBuild(before, after, publish.Version.ID)
}

// checkWritable refuses a directory read-only for the agent. The systemd unit protects some directories from
// the agent, but not from an administrator.
func checkWritable(osimage, dir string) error {
	if !errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS) {
		return nil // writable, or the job reports the error
	}
	return inventory.Errorf(inventory.KindRefused, "osimage", osimage,
		"'%[1]s' is read-only for the agent: choose a directory outside of /usr and /boot, or run `systemctl edit luna` and set ReadWritePaths=%[1]s", dir)
}

// Grab copies the file systems of a running host into the osimage's image directory on the local head.
func (i *Images) Grab(ctx context.Context, _ inventory.Asker, name string, r api.GrabRequest, progress func(api.JobEvent)) error {
	_ = i.mesh.CatchUp(ctx) // without a leader, the record of the node names the newer secrets
	o, ok := i.mesh.View().OSImage(name)
	if !ok {
		return inventory.NotFound("osimage", name)
	}
	err := needImageDir(i.mesh.View(), o)
	if err == nil {
		err = i.preparer.ImageDir(name, o.Path)
	}
	if err == nil {
		err = checkWritable(name, o.Path)
	}
	if err == nil && !r.DryRun {
		err = noteGrab(i.mesh.View(), o, r.Host) // first, because a failed grab can change files
	}
	if err != nil {
		return err
	}
	log := &lineWriter{line: func(l string) { progress(api.JobEvent{Phase: "grab", Message: l}) }}
	warn := func(text string) { progress(api.JobEvent{Phase: "warning", Message: text}) }
	err = source.GrabWithout(ctx, source.GrabSpec{
		Host: r.Host, ImageDir: o.Path, Filesystems: strings.FieldsFunc(o.GrabFilesystems, func(c rune) bool { return c == ',' || c == ' ' }),
		Never: []string{i.mesh.Config.DataDir, config.Defaults().DataDir}, Exclude: o.GrabExcludeList, DryRun: r.DryRun, Verbose: r.Verbose || r.DryRun, Log: log,
	}, source.Secrets{Paths: secretPaths(i.mesh.View()), Contents: secretContents(i.mesh.View())}, warn)
	if err != nil {
		return inventory.Errorf(inventory.KindRefused, "osimage", name, "%v", err)
	}
	progress(api.JobEvent{Phase: api.JobDone})
	return nil
}

// lineWriter calls a function for each written line.
type lineWriter struct {
	mu   sync.Mutex
	rest string
	line func(string)
}

func (w *lineWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rest += string(b)
	for {
		l, rest, ok := strings.Cut(w.rest, "\n")
		if !ok {
			return len(b), nil
		}
		w.rest = rest
		if l = strings.TrimSpace(l); l != "" {
			w.line(l)
		}
	}
}
