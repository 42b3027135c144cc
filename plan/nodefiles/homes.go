package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// user is a user of the setup, with the values of the node.
type user struct {
	name, home, shell string
	uid, gid          uint32
	keys              []string
	isNew             bool // the node gets the user in this run
	hadHome           bool // Luna has created the home, which a mount or a link will now hide
	newShell          bool // the user has had another shell, or none

	dirs    []string // resolved: the home and the directory for the keys, as far as the user needs them
	keyFile string   // resolved; "": Luna cannot write keys for the user
	err     error    // the reason for a missing home or missing keys
}

func (u *user) mayLogIn() bool {
	return !slices.Contains([]string{"nologin", "false", "true"}, path.Base(u.shell))
}

// hasFailed reports whether the home is unusable. A shared home is no failure.
func (u *user) hasFailed() bool {
	_, away := errors.AsType[elsewhere](u.err)
	return u.err != nil && !away
}

// homes are the steps of a run for the directories of users.
type homes struct{ *run }

// locateAll finds the directories and the key files of the users.
func (r homes) locateAll() {
	var paths []string
	for _, u := range r.users {
		paths = append(paths, u.home+keyFile)
	}
	for _, home := range r.record.Homes {
		paths = append(paths, home+keyFile)
	}
	paths = further(nil, paths)
	r.prefetch(nil, paths, true)     // the present homes
	r.prefetch(r.links, paths, true) // the homes after the run
	for i := range r.users {
		r.users[i].err = r.locate(&r.users[i])
	}
	r.settleClaims()
	for _, u := range r.users {
		if u.keyFile != "" {
			r.keys[u.keyFile] = append(r.keys[u.keyFile], u.keys...) // users can share a home
		}
	}
}

// locate sets dirs and keyFile. Only a user who can log in gets a home from Luna.
func (r homes) locate(u *user) error {
	if !path.IsAbs(u.home) {
		return nil
	}
	home, err := future(r).locate(u.home)
	if err == nil && u.name != rootUser { // root must be able to log in after a failed mount
		err = r.mountPoints().check(home)
	}
	if err != nil {
		present, _ := r.resolve(u.home, true) // without the planned links
		u.hadHome = r.record.Dirs[present+path.Dir(keyFile)]
		return err
	}
	if u.uid != 0 && r.leadsToRootKeys(home) {
		if len(u.keys) == 0 { // such as the user operator of RHEL
			return nil
		}
		return takenBy(rootUser, u.home)
	}
	info := r.stat(home)
	if !u.mayLogIn() && (info.Kind == Missing || r.record.Dirs[home]) {
		return nil
	}
	if r.record.Dirs[home] && info.UID != u.uid {
		if i := slices.IndexFunc(r.setup.Accounts, func(a plan.Account) bool { return r.owns(a, home) }); i >= 0 {
			return takenBy(r.setup.Accounts[i].Name, u.home)
		}
	}
	u.dirs = []string{home}
	p, err := r.resolve(home+keyFile, true)
	if err == nil && info.UID != u.uid && !r.ofRoot(home) && !r.onlyOfLuna(home) {
		err = fmt.Errorf("%s belongs to uid %d, not to %d: change the owner or remove the directory", u.home, info.UID, u.uid)
	}
	if err == nil {
		u.keyFile = p
	}
	if len(u.keys) == 0 {
		return nil
	}
	if err == nil && (path.Dir(path.Dir(p)) == home || r.stat(path.Dir(p)).Kind == Missing) { // not the directory of a linked file
		u.dirs = append(u.dirs, path.Dir(p))
	}
	return err
}

// owns reports whether a resolved path is the existing home of an account.
func (r homes) owns(a plan.Account, home string) bool {
	if info := r.stat(home); info.Kind != Directory || a.UID == nil || *a.UID != int(info.UID) {
		return false
	}
	own, _ := future(r).locate(cmp.Or(a.Home, "/home/"+a.Name))
	return own == home
}

// onlyOfLuna reports whether Luna has made everything at and below a resolved path. Only such a directory can get another owner.
func (r homes) onlyOfLuna(p string) bool {
	switch {
	case r.stat(p).Kind == Missing || r.record.hasFile(p):
		return true
	case path.Base(p) == path.Base(keyFile):
		text, err := r.read(p, maxKeyFile)
		return err == nil && withKeys(r.record.Keys[p].withoutMoved(text), nil) == ""
	case !r.record.Dirs[p] || r.stat(p).Kind != Directory:
		return false
	}
	names, err := r.sys.List(p)
	isForeign := func(name string) bool { return !r.onlyOfLuna(path.Join(p, name)) }
	return r.check(err) == nil && !slices.ContainsFunc(names, isForeign)
}

// make gives the users their directories.
func (r homes) make() {
	done := map[string]bool{} // users can share a home
	for _, u := range r.users {
		for _, dir := range u.dirs {
			if !done[dir] {
				r.makeDir(u, dir)
			}
			done[dir] = true
		}
		if u.hasFailed() {
			r.problem(problem.Home, u.name, "home of %s: %v", u.name, u.err)
		} else if u.err != nil && (u.isNew || u.hadHome) && len(u.keys) > 0 {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s: the keys must be in the shared home, because %v", u.name, u.err))
		}
	}
}

// makeDir creates a directory of a user. A directory that Luna has created follows the IDs of the user.
func (r homes) makeDir(u user, dir string) {
	want := Info{Kind: Directory, UID: u.uid, GID: u.gid, Mode: 0o700}
	has := r.stat(dir)
	has.Size = 0
	change := Change{Action: Add, Type: "home", Name: u.home}
	report := func(err error) {
		if err != nil {
			r.problem(problem.Home, u.name, "home of %s: %v", u.name, err)
		} else if dir == u.dirs[0] {
			r.changed(change)
		}
	}
	if has.Kind == Missing {
		r.later(Put{Path: dir, Info: want}, "", report)
		return
	}
	if has.Kind != Directory || !r.record.Dirs[dir] {
		return
	}
	newGroup := has.UID == u.uid && has.GID != u.gid && has.Mode == want.Mode // the group has no access
	newUser := has.UID != u.uid || has == parentInfo
	if newGroup || newUser && r.onlyOfLuna(dir) {
		change.Action = Update
		change.Detail = fmt.Sprintf("owner %d:%d -> %d:%d", has.UID, has.GID, u.uid, u.gid)
		report(r.own(dir, want))
	}
}

// checkShells names the users whose new login shell is missing, because sshd refuses them.
func (r homes) checkShells() {
	for _, u := range r.users {
		if !u.newShell || u.name == rootUser || !u.mayLogIn() || !path.IsAbs(u.shell) {
			continue
		}
		if p, err := r.resolve(u.shell, true); err == nil && r.stat(p).Kind == Missing {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s cannot log in, because the node has no %s: install the shell in the osimage, or set the shell of the account", u.name, u.shell))
		}
	}
}
