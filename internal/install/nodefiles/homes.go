package nodefiles

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// user is a user of the setup, with the values of the node.
type user struct {
	name, home, shell string
	uid, gid          uint32
	keys              []string
	isNew             bool   // the node gets the user in this run
	keyFile           string // resolved; "": Luna cannot write keys for the user
}

const (
	keyFile    = "/.ssh/authorized_keys"
	maxKeyFile = 1 << 20 // bytes

	// The keys of Luna are between two comments, so the file itself shows which keys a later run must remove.
	beginKeys = "# BEGIN keys from Luna: changes up to END are lost\n"
	endKeys   = "# END keys from Luna\n"
)

// leaveHomes removes the keys of Luna from the homes of former users. The files of the users stay.
func (r *run) leaveHomes() {
	homes := map[string]string{}
	uids := map[string][]uint32{}
	for _, u := range r.users {
		homes[u.name] = u.home
		uids[u.home] = append(uids[u.home], u.uid)
	}
	for _, name := range sortedKeys(r.record.Homes) {
		home := r.record.Homes[name]
		p, err := r.resolve(home+keyFile, true) // Luna has written nothing to a path with an error
		dir := path.Dir(path.Dir(p))
		if err != nil || uids[home] != nil && (!r.record.Dirs[dir] || slices.Contains(uids[home], r.stat(dir).UID)) {
			continue
		}
		if f := r.record.Files[p]; f != nil && !f.Gone {
			homes[name] = home // the saved file may have keys of Luna
		} else if err := r.writeKeys(user{name: name, keyFile: p}); err != nil {
			r.problem("keys of %s: %v", name, err)
			homes[name] = home
		} else if uids[home] != nil && r.remove(path.Dir(p)) == nil { // the uid has changed: an empty home is created again
			_ = r.remove(dir)
		}
	}
	if r.login.kept { // a later run must remove the key
		homes[rootUser] = r.login.home
	}
	r.record.Homes = homes
}

// makeHomes creates the missing directories of the users.
func (r *run) makeHomes() {
	dirs := make([][]Put, len(r.users))
	errs := make([]error, len(r.users))
	count := 0
	for i := range r.users {
		dirs[i], errs[i] = r.users[i].locate(r.disk)
		for _, dir := range dirs[i] {
			r.announce(dir)
			count++
		}
	}
	if count > 0 {
		r.save()
	}
	for i, u := range r.users {
		err := errs[i]
		for _, dir := range dirs[i] {
			if err != nil || r.stat(dir.Path).Kind != Missing { // users can share a home
				continue
			}
			if err = r.put(dir); err == nil && dir.Path != path.Dir(u.keyFile) {
				r.changed(Change{Action: Add, Type: "home", Name: u.home})
			}
		}
		if _, away := errors.AsType[elsewhere](err); away {
			if u.isNew && len(u.keys) > 0 {
				r.Notes = append(r.Notes, fmt.Sprintf("user %s: the keys must be in the shared home, because %v", u.name, err))
			}
		} else if err != nil {
			r.users[i].keyFile = ""
			r.problem("home of %s: %v", u.name, err)
		}
	}
}

func (u *user) mayLogIn() bool {
	return !slices.Contains([]string{"nologin", "false", "true"}, path.Base(u.shell))
}

// checkShells names the new users whose login shell is missing, because sshd refuses them.
func checkShells(r *run) {
	for _, u := range r.users {
		if !u.isNew || !u.mayLogIn() || !path.IsAbs(u.shell) {
			continue
		}
		if p, err := r.resolve(u.shell, true); err == nil && r.stat(p).Kind == Missing {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s cannot log in, because the node has no %s: install the shell in the osimage, or set the shell of the account", u.name, u.shell))
		}
	}
}

// locate sets keyFile, and returns the missing directories: the home of a user who can log in, and the directory for the keys.
func (u *user) locate(d *disk) (dirs []Put, _ error) {
	if !path.IsAbs(u.home) {
		return nil, nil
	}
	home, err := d.resolve(u.home, true)
	if err != nil {
		return nil, err
	}
	directory := Info{Kind: Directory, UID: u.uid, GID: u.gid, Mode: 0o700}
	if d.stat(home).Kind == Missing {
		if !u.mayLogIn() {
			return nil, nil
		}
		dirs = append(dirs, Put{Path: home, Info: directory})
	}
	p, err := d.resolve(home+keyFile, true)
	if owner := d.stat(home).UID; err == nil && owner != u.uid && !d.ofRoot(home) {
		err = fmt.Errorf("%s belongs to uid %d, not to %d: change the owner or remove the directory", u.home, owner, u.uid)
	}
	if err == nil {
		u.keyFile = p
	}
	if len(u.keys) == 0 {
		return dirs, nil
	}
	if err == nil && d.stat(path.Dir(p)).Kind == Missing {
		dirs = append(dirs, Put{Path: path.Dir(p), Info: directory})
	}
	return dirs, err
}

// mergeKeys writes the keys of the users. A file of the setup at the place of the keys already has them.
func (r *run) mergeKeys() {
	r.save()
	var done []string
	for _, u := range r.users {
		if u.keyFile == "" || r.placed[u.keyFile] || slices.Contains(done, u.keyFile) {
			continue
		}
		for _, other := range r.users { // users can share a home
			if other.keyFile == u.keyFile && other.name != u.name {
				u.keys = slices.Concat(u.keys, other.keys)
				done = append(done, u.keyFile)
			}
		}
		if err := r.writeKeys(u); err != nil {
			r.problem("keys of %s: %v", u.name, err)
		}
	}
}

func (r *run) writeKeys(u user) error {
	info := r.stat(u.keyFile)
	if len(u.keys) == 0 && (info.Kind != Regular || info.Size > maxKeyFile) {
		return nil
	}
	old, err := r.read(u.keyFile, maxKeyFile)
	text := r.login.content(u.keyFile, withKeys(old, u.keys))
	if err != nil || text == old {
		return err
	}
	change := Change{Action: Update, Type: "keys", Name: u.name, Detail: removedKeys(old, text)}
	if len(u.keys) == 0 && !strings.Contains(text, beginKeys) {
		change.Action = Remove
	} else if !strings.Contains(old, beginKeys) {
		change.Action = Add
	}
	switch {
	case info.Kind == Missing:
		err = r.put(Put{Path: u.keyFile, Info: Info{Kind: Regular, UID: u.uid, GID: u.gid, Mode: 0o600}, Content: []byte(text)})
	case text == "":
		err = r.remove(u.keyFile)
	default:
		err = r.rewrite(u.keyFile, old, text)
	}
	if err == nil {
		r.changed(change)
	}
	return err
}
