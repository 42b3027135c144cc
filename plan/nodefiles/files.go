package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/bootfiles"
	"github.com/clustervision/luna/plan/problem"
)

// maxDiff is the size of the largest file whose difference is shown, in bytes.
const maxDiff = 4 << 20

// writeFiles writes the files that differ.
func (r *run) writeFiles() {
	at := map[string]string{} // the resolved paths
	previews := previewFiles(r)
	for _, f := range r.setup.Files {
		p, err := r.resolve(f.Path, false)
		if err == nil {
			at[f.Path] = p
			err = r.writeFile(f, p, previews)
		}
		if err != nil {
			r.fail(f, err)
		}
	}
	r.takeBack(func(p string, f *fileRecord) bool { return at[f.Path] != "" && at[f.Path] != p }) // a link in the path has changed
}

// fail reports a file that the node does not get.
func (r *run) fail(f plan.File, err error) {
	r.held[f.Reload] = cmp.Or(r.held[f.Reload], f.Path)
	r.problem(problem.File, f.Path, "file %s: %v", f.Path, err)
}

// writeFile queues a file for its resolved path.
func (r *run) writeFile(f plan.File, p string, previews filePreviews) error {
	old := r.stat(p)
	switch {
	case r.placed[p]:
		return fmt.Errorf("another file of Luna has the path %s", p)
	case strings.HasPrefix(p+"/", r.record.dir+"/") || slices.ContainsFunc(r.tables[:], func(t *table) bool { return t.path == p }):
		return fmt.Errorf("the path %s is reserved for Luna's accounts and its record", p)
	case old.Kind == Directory || old.Kind == Special:
		return errors.New("the node has a directory or a special file at this path")
	}
	r.placed[p] = true
	want, err := r.wanted(f, p)
	if err != nil {
		return err
	}
	details, content, err := r.compare(old, want, previews.sums)
	if err != nil {
		return err
	}
	entry := r.record.Files[p]
	change := Change{Action: Update, Type: "file", Name: f.Path, Detail: strings.Join(details, ", ")}
	ours := entry != nil && !entry.Gone
	// A file of the image that only some users can read may have secrets.
	if public := !f.Secret && (ours && !entry.Secret || !ours && (old.Kind == Missing || old.Mode&0o004 != 0)); content && public {
		change.Diff = r.diff(old, want, previews.texts)
	}
	if !ours {
		if entry, err = r.adopt(p); err != nil {
			return err
		}
	}
	entry.Path = f.Path
	entry.Reload = f.Reload
	entry.Secret = entry.Secret || f.Secret
	differs := old.Kind == Missing || len(details) > 0
	isDue := entry.Pending || differs || r.Due[f.Path]
	entry.Pending = f.Reload != "" && r.Reload != nil && isDue
	if !differs {
		entry.Secret = f.Secret
		return nil
	}
	if old.Kind == Missing {
		change.Action = Add
	}
	r.later(want, f.Reload, func(err error) {
		if err != nil {
			r.fail(f, err)
			return
		}
		entry.Secret = f.Secret
		r.changed(change)
	})
	return nil
}

// wanted returns a file with the numbers of its owner.
func (r *run) wanted(f plan.File, p string) (Put, error) {
	want := Put{Path: p, Kind: Regular, Mode: f.Mode, Content: f.Content}
	if f.Link != "" {
		want.Kind = Link
		want.Mode = 0o777
		want.Content = []byte(f.Link)
	} else if keys, ok := r.keys[p]; ok {
		want.Content = []byte(withKeys(string(f.Content), keys))
	} else if bootfiles.HasLines(p) {
		want.Content = []byte(bootfiles.Unmarked(string(f.Content)))
	}
	var err error
	want.UID, want.GID, err = r.tables.owner(cmp.Or(f.Owner, "root"), f.Group)
	err = cmp.Or(err, r.login.check(want)) // before the file enters the record
	if err != nil {
		return want, err
	}
	if p == r.login.file {
		want.Content = []byte(r.login.content(p, string(want.Content)))
	}
	return withInstalled(r, want)
}

// compare names the attributes in which an existing file differs, and reports whether the content is new.
func (d *disk) compare(old Info, want Put, sums preview) (details []string, content bool, err error) {
	has := ""
	switch {
	case old.Kind == Missing:
		return nil, want.Kind == Regular, nil
	case old.Kind != want.Kind:
		return []string{"type"}, false, nil
	case old.Kind == Link:
		if has, err = d.target(want.Path); has != string(want.Content) {
			details = append(details, fmt.Sprintf("link %s -> %s", has, want.Content))
		}
	default:
		if old.Size == int64(len(want.Content)) {
			has, err = d.sumWith(sums, want.Path)
		}
		content = has != sum(want.Content)
		if content {
			details = append(details, "content")
		}
		if old.Mode != want.Mode {
			details = append(details, fmt.Sprintf("mode %04o -> %04o", old.Mode, want.Mode))
		}
	}
	if old.UID != want.UID || old.GID != want.GID {
		details = append(details, fmt.Sprintf("owner %d:%d -> %d:%d", old.UID, old.GID, want.UID, want.GID))
	}
	return details, content, d.check(err)
}

func (r *run) diff(old Info, want Put, texts preview) string {
	if r.Diff == nil || old.Size > maxDiff {
		return ""
	}
	text, err := r.readWith(texts, want.Path, maxDiff)
	if err != nil {
		return ""
	}
	return r.Diff([]byte(text), want.Content)
}

// adopt records a new file of Luna, and saves the file of the image.
func (r *run) adopt(p string) (*fileRecord, error) {
	entry := &fileRecord{Saved: r.stat(p).Kind != Missing}
	if entry.Saved {
		err := r.record.makeDir(r.disk)
		if err == nil {
			err = r.put(Put{Path: r.record.savedPath(p), CopyOf: p})
		}
		if err != nil {
			return nil, fmt.Errorf("save the file of the image: %w", err)
		}
	}
	r.record.Files[p] = entry
	return entry, nil
}
