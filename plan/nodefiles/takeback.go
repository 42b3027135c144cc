package nodefiles

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clustervision/luna/plan/problem"
)

// keptPaths returns the paths of the files that the node has after the run.
func (r *run) keptPaths() map[string]bool {
	keep := map[string]bool{}
	for _, f := range r.setup.Files {
		keep[f.Path] = true
	}
	for _, p := range r.setup.Unrendered {
		keep[p] = true
	}
	return keep
}

// removeFiles takes back the files that the setup no longer has.
func (r *run) removeFiles() {
	keep := r.keptPaths()
	r.takeBack(func(_ string, f *fileRecord) bool { return !keep[f.Path] })
}

// clearPlaces removes the unused directories of Luna whose place a file takes.
func (r *run) clearPlaces() {
	keep := r.keptPaths()
	r.prune(func(dir string) bool {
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
	r.flush()
	paths := sortedKeys(files)
	r.prefetch(nil, paths, false)
	for _, p := range slices.Backward(paths) {
		if err := r.restore(p, files[p]); err != nil {
			r.held[files[p].Reload] = files[p].Path
			r.problem(problem.File, files[p].Path, "remove file %s: %v", files[p].Path, err)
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
	if _, away := errors.AsType[elsewhere](err); away && !r.isReadOnly(p) || err == nil && (now != p || r.stat(p).Kind == Directory) {
		return nil // the path no longer leads to the file of Luna
	}
	change := Change{Action: Remove, Type: "file", Name: f.Path}
	next := Put{Path: p}
	switch {
	case err != nil:
		return err
	case f.Saved && r.stat(r.record.savedPath(p)).Kind == Missing:
		r.Notes = append(r.Notes, fmt.Sprintf("file %s stays until the next boot, because the saved file of the image is missing", f.Path))
		return nil
	case f.Saved:
		change.Action = Restore
		next.CopyOf = r.record.savedPath(p)
	case r.stat(p).Kind == Missing:
		return nil
	}
	if next, err = withInstalled(r, next); err == nil {
		err = r.write(next)
	}
	if err == nil {
		r.changed(change)
	}
	return err
}

// prune removes the selected directories that Luna has created and no longer needs. A directory with files of others stays.
func (r *run) prune(selected func(string) bool) {
	parents := parentsOf(slices.DeleteFunc(sortedKeys(r.record.Files), func(p string) bool { return r.record.Files[p].Gone }))
	unused := maps.Clone(r.record.Dirs)
	maps.DeleteFunc(unused, func(dir string, _ bool) bool { return parents[dir] || !selected(dir) || r.isReadOnly(dir) })
	need := func(p string) {
		for ; p != "/" && p != "."; p = path.Dir(p) {
			delete(unused, p)
		}
	}
	for _, u := range r.users {
		for _, dir := range u.dirs {
			need(dir)
		}
	}
	if len(unused) == 0 {
		return
	}
	isHome := map[string]bool{}
	for name, home := range r.record.Homes {
		p, _ := r.resolve(home, true) // Luna has no directory at a path with an error
		isHome[p] = true
		if r.refused[name] != nil {
			need(p + path.Dir(keyFile))
		}
	}
	dirs := sortedKeys(unused)
	r.prefetch(nil, dirs, false)
	for _, dir := range slices.Backward(dirs) {
		now, err := r.resolve(dir, false)
		stays := err == nil && now == dir && r.stat(dir).Kind == Directory && r.remove(dir) != nil
		if !stays || !isHome[dir] { // a home of Luna must not count as a home of the image later
			delete(r.record.Dirs, dir)
		}
	}
}

// parentsOf returns all directories above some paths.
func parentsOf(paths []string) map[string]bool {
	dirs := map[string]bool{}
	for _, p := range paths {
		for dir := path.Dir(p); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	return dirs
}
