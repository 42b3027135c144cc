package nodefiles

import (
	"cmp"
	"errors"
	"maps"
	"path"
	"strings"

	"github.com/clustervision/luna/plan/problem"
)

// leave removes the keys of Luna from the homes that no user needs. The files of the users stay.
func (r homes) leave() {
	next := map[string]string{}
	wanted := map[string][]string{} // the keys, by home
	for _, u := range r.users {
		next[u.name] = u.home
		wanted[u.home] = append(wanted[u.home], u.keys...)
	}
	unreached := maps.Clone(r.record.Keys)
	texts := r.preview(Previewer.Contents, further(sortedKeys(r.keys), sortedKeys(r.record.Keys)))
	dirs := map[string]bool{}
	for _, key := range sortedKeys(r.record.Homes) {
		home := r.record.Homes[key]
		name, _, _ := strings.Cut(key, ":")
		p, err := r.resolve(home+keyFile, true)
		file := cmp.Or(p, path.Clean(home+keyFile))
		delete(unreached, file)
		if r.refused[name] != nil && name != rootUser {
			next[key] = home
			continue
		}
		_, away := errors.AsType[elsewhere](err)
		if err != nil && (!away || r.isReadOnly(home)) && !r.record.Keys[file].allIn(wanted[home]) {
			r.problem(problem.Keys, name, "keys of %s: the earlier keys stay, because %v. Correct this, or install the node again", name, err)
			if next[name] != home {
				next[name+":"+home] = home
			}
		}
		if err != nil {
			continue // Luna cannot write to such a path
		}
		top, _ := r.resolve(home, true) // a part of p
		dirs[top] = true
		dirs[top+path.Dir(keyFile)] = true
		if _, hasUser := r.keys[p]; hasUser {
			continue
		}
		if r.record.hasFile(p) {
			next[name+":"+home] = home // the saved file may have keys of Luna
		} else if err := r.dropKeys(name, p, texts); err != nil {
			r.problem(problem.Keys, name, "keys of %s: %v", name, err)
			next[name+":"+home] = home
		}
	}
	for _, p := range sortedKeys(unreached) {
		r.leaveFile(p)
	}
	r.release(dirs)
	if r.login.kept { // a later run must remove the key
		next[rootUser] = r.login.home
	}
	r.record.Homes = next
	r.save() // before a directory gets a new owner
}

// leaveFile removes the keys from a recorded file to which no recorded home leads, for example after the deletion of a link.
func (r homes) leaveFile(p string) {
	_, hasUser := r.keys[p]
	if hasUser || r.record.hasFile(p) {
		return
	}
	if now, _ := r.resolve(p, true); now != p {
		return // a mount hides the file
	}
	if err := r.dropKeys(p, p, nil); err != nil {
		r.problem(problem.Keys, p, "keys of %s: %v", p, err)
	}
}

// release removes the directories of recorded homes that no user needs. A directory with files of the setup goes to root, as at a boot.
func (r homes) release(dirs map[string]bool) {
	for _, u := range r.users {
		for _, dir := range u.dirs {
			delete(dirs, dir)
		}
	}
	var files []string
	for _, f := range r.setup.Files {
		if p, err := r.resolve(f.Path, false); err == nil {
			files = append(files, p)
		}
	}
	parents := parentsOf(files)
	for _, dir := range sortedKeys(dirs) {
		if !parents[dir] || r.stat(dir).Mode != 0o700 || !r.onlyOfLuna(dir) {
			continue
		}
		if err := r.own(dir, parentInfo); err != nil {
			r.problem(problem.Home, dir, "former home %s: %v", dir, err)
		}
	}
	r.prune(func(dir string) bool {
		_, hasUser := r.keys[path.Dir(dir)+keyFile] // a later step removes the keys
		return dirs[dir] && !parents[dir] && !hasUser
	})
}
