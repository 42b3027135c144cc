package nodefiles

import (
	"cmp"
	"fmt"
	"path"
	"slices"
)

// claims gives each key file, and each home that Luna creates, to one uid. Otherwise the key of one user would admit another
// user, or sshd would refuse both.
type claims struct {
	paths map[string]*user // homes and key files, resolved
	above map[string]*user // the directories on the way to the homes
}

// settleClaims takes the directories and the key file from each user who conflicts with an earlier user.
func (r homes) settleClaims() {
	c := claims{paths: map[string]*user{}, above: map[string]*user{}}
	for _, u := range r.byPriority() {
		other := c.paths[u.keyFile]
		isOfLuna := r.stat(u.dirs[0]).Kind == Missing || r.record.Dirs[u.dirs[0]]
		if isOfLuna {
			other = cmp.Or(other, c.overlap(u.dirs[0]))
		}
		if other != nil && other.uid != u.uid {
			u.dirs = nil
			u.keyFile = ""
			if isOfLuna || len(u.keys) > 0 {
				u.err = takenBy(other.name, other.home)
			}
			continue
		}
		if u.keyFile != "" {
			c.paths[u.keyFile] = u
		}
		if isOfLuna {
			c.addHome(u)
		}
	}
}

// byPriority returns the users with directories: first the present owners, then the users with keys, each in the order of the uids.
func (r homes) byPriority() []*user {
	var owners, withKeys, others []*user
	for i := range r.users {
		u := &r.users[i]
		switch hasKeys := len(u.keys) > 0 && u.keyFile != ""; {
		case u.dirs == nil:
		case r.stat(u.dirs[0]).UID == u.uid || hasKeys && r.stat(u.keyFile).UID == u.uid:
			owners = append(owners, u)
		case hasKeys:
			withKeys = append(withKeys, u)
		default:
			others = append(others, u)
		}
	}
	for _, list := range [][]*user{owners, withKeys, others} {
		slices.SortStableFunc(list, func(a, b *user) int { return cmp.Compare(a.uid, b.uid) })
	}
	return slices.Concat(owners, withKeys, others)
}

func (c claims) addHome(u *user) {
	c.paths[u.dirs[0]] = u
	for dir := range parentsOf(u.dirs[:1]) {
		c.above[dir] = u
	}
}

// overlap returns a user whose home is at, above or below a directory.
func (c claims) overlap(dir string) *user {
	other := c.above[dir]
	for ; dir != "/"; dir = path.Dir(dir) {
		other = cmp.Or(other, c.paths[dir])
	}
	return other
}

// leadsToRootKeys reports whether a home leads to the keys of root, also if root is no account of the setup.
func (r homes) leadsToRootKeys(home string) bool {
	file, err := future(r).locate(home + keyFile)
	ofRoot, _ := future(r).locate(r.tables[tPasswd].get(rootUser, fHome) + keyFile)
	return err == nil && file == ofRoot
}

func takenBy(other, home string) error {
	return fmt.Errorf("%s is the home of '%s': give each user a separate home", home, other)
}
