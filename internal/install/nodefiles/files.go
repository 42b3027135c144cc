package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/install/plan"
)

// maxDiff is the size of the largest file whose difference is shown, in bytes.
const maxDiff = 4 << 20

// writeFiles writes the files that differ.
func (r *run) writeFiles() {
	at := map[string]string{} // the resolved paths
	for _, f := range r.setup.Files {
		p, err := r.resolve(f.Path, false)
		if err == nil {
			at[f.Path] = p
			if err = r.writeFile(f, p); err != nil {
				r.failed[p] = true
			}
		}
		if err != nil {
			r.problem("file %s: %v", f.Path, err)
		}
	}
	r.takeBack(func(p string, f *fileRecord) bool { return at[f.Path] != "" && at[f.Path] != p }) // a link in the path has changed
}

// writeFile writes a file to its resolved path.
func (r *run) writeFile(f plan.File, p string) error {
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
	details, content, err := r.compare(old, want)
	if err != nil {
		return err
	}
	entry := r.record.Files[p]
	change := Change{Action: Update, Type: "file", Name: f.Path, Detail: strings.Join(details, ", ")}
	ours := entry != nil && !entry.Gone
	// A file of the image that only some users can read may have secrets.
	if public := !f.Secret && (ours && !entry.Secret || !ours && (old.Kind == Missing || old.Mode&0o004 != 0)); content && public {
		change.Diff = r.diff(old, want)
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
	entry.Pending = f.Reload != "" && r.Reload != nil && (entry.Pending || differs)
	if differs {
		r.announce(want)
		r.save()
		if err := r.put(want); err != nil {
			return err
		}
		if old.Kind == Missing {
			change.Action = Add
		}
		r.changed(change)
	}
	entry.Secret = f.Secret
	return nil
}

// wanted returns a file with the numbers of its owner.
func (r *run) wanted(f plan.File, p string) (Put, error) {
	want := Put{Path: p, Info: Info{Kind: Regular, Mode: f.Mode}, Content: f.Content}
	if f.Link != "" {
		want.Kind = Link
		want.Mode = 0o777
		want.Content = []byte(f.Link)
	} else if i := slices.IndexFunc(r.users, func(u user) bool { return u.keyFile == p }); i >= 0 {
		want.Content = []byte(withKeys(string(f.Content), r.users[i].keys))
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
	return want, nil
}

// compare names the attributes in which an existing file differs, and reports whether the content is new.
func (d *disk) compare(old Info, want Put) (details []string, content bool, err error) {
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
			has, err = d.sys.Sum(want.Path)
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

func (r *run) diff(old Info, want Put) string {
	if r.Diff == nil || old.Size > maxDiff {
		return ""
	}
	text, err := r.read(want.Path, maxDiff)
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

// announce records the directories that a put will create.
func (r *run) announce(p Put) {
	for _, dir := range r.missing(p.Path) {
		r.record.Dirs[dir] = true
	}
	if p.Kind == Directory {
		r.record.Dirs[p.Path] = true
	}
}

// removeFiles takes back the files that the setup no longer has.
func (r *run) removeFiles() {
	keep := map[string]bool{}
	for _, f := range r.setup.Files {
		keep[f.Path] = true
	}
	for _, p := range r.setup.Unrendered {
		keep[p] = true
	}
	r.takeBack(func(_ string, f *fileRecord) bool { return !keep[f.Path] })
	r.prune(func(dir string) bool { // a file takes the place of a directory
		for dir != path.Dir(dir) && !keep[dir] {
			dir = path.Dir(dir)
		}
		return keep[dir]
	})
}

// takeBack removes the selected files of the record, and restores the files of the image.
func (r *run) takeBack(selected func(string, *fileRecord) bool) {
	files := maps.Clone(r.record.Files)
	maps.DeleteFunc(files, func(p string, f *fileRecord) bool { return f.Gone || !selected(p, f) })
	if len(files) == 0 {
		return
	}
	for _, f := range files {
		f.Pending = f.Reload != "" && r.Reload != nil
	}
	r.save()
	paths := sortedKeys(files)
	r.prefetch(paths, false)
	for _, p := range slices.Backward(paths) {
		if err := r.restore(p, files[p]); err != nil {
			r.failed[p] = true
			r.problem("remove file %s: %v", files[p].Path, err)
		} else {
			files[p].Gone = true
		}
	}
	r.save() // before the saved files disappear
	for _, p := range paths {
		if files[p].Gone {
			_ = r.remove(r.record.savedPath(p)) // a remaining copy does no harm
		}
	}
}

// restore gives a resolved path the state of the image.
func (r *run) restore(p string, f *fileRecord) error {
	now, err := r.resolve(p, false)
	if _, away := errors.AsType[elsewhere](err); away || err == nil && (now != p || r.stat(p).Kind == Directory) {
		return nil // the path no longer leads to the file of Luna
	}
	change := Change{Action: Remove, Type: "file", Name: f.Path}
	switch {
	case err != nil:
	case f.Saved && r.stat(r.record.savedPath(p)).Kind == Missing:
		r.Notes = append(r.Notes, fmt.Sprintf("file %s stays until the next boot, because the saved file of the image is missing", f.Path))
		return nil
	case f.Saved:
		change.Action = Restore
		err = r.put(Put{Path: p, CopyOf: r.record.savedPath(p)})
	case r.stat(p).Kind == Missing:
		return nil
	default:
		err = r.remove(p)
	}
	if err == nil {
		r.changed(change)
	}
	return err
}

// prune removes the selected directories that Luna has created and no longer needs. A directory with files of others stays.
func (r *run) prune(selected func(string) bool) {
	unused := maps.Clone(r.record.Dirs)
	maps.DeleteFunc(unused, func(dir string, _ bool) bool { return !selected(dir) })
	need := func(p string) {
		for ; p != "/" && p != "."; p = path.Dir(p) {
			delete(unused, p)
		}
	}
	for p, f := range r.record.Files {
		if !f.Gone {
			need(path.Dir(p))
		}
	}
	for _, u := range r.users {
		if len(u.keys) > 0 {
			u.home += path.Dir(keyFile)
		}
		p, _ := r.resolve(u.home, true) // Luna has no directory at a path with an error
		need(p)
	}
	for _, dir := range slices.Backward(sortedKeys(unused)) {
		if now, err := r.resolve(dir, false); err == nil && now == dir && r.stat(dir).Kind == Directory {
			_ = r.remove(dir)
		}
		delete(r.record.Dirs, dir)
	}
}
