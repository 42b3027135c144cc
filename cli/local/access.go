package local

import (
	"encoding/binary"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/pkg/xattr"
)

// access has the owner and the permissions of a file or a directory.
type access struct {
	uid, gid int
	mode     uint32 // as for chmod; gives nobody more than the ACL does
	hasACL   bool
}

// accessOf describes a path. The links of the path are followed.
func accessOf(name string) (access, error) {
	var st syscall.Stat_t
	if err := syscall.Stat(name, &st); err != nil {
		return access{}, err
	}
	a := access{uid: int(st.Uid), gid: int(st.Gid), mode: uint32(st.Mode) & 0o7777} //nolint:unconvert // macOS has 16 bits
	acl, _ := xattr.Get(name, "system.posix_acl_access")                            // most files have none
	const header, entrySize, namedUser, ownGroup, namedGroup = 4, 8, 2, 4, 8        // see posix_acl_xattr.h of Linux
	mask := a.mode >> 3 & 7                                                         // with an ACL, these are not the bits of the group
	for at := header; at+entrySize <= len(acl); at += entrySize {
		a.hasACL = true
		denied := 7 &^ (uint32(acl[at+2]) & mask)
		switch binary.LittleEndian.Uint16(acl[at:]) {
		case namedUser:
			a.mode &^= denied<<3 | denied
		case ownGroup:
			a.mode &^= denied << 3
		case namedGroup:
			a.mode &^= denied
		}
	}
	return a, nil
}

// behind returns the access of a file for the users who can enter its directory. Nodes have open directories.
func (a access) behind(dir access) access {
	groupEnters := dir.mode&0o010 != 0
	othersEnter := dir.mode&0o001 != 0
	isPublic := a.mode&0o004 != 0
	switch {
	case groupEnters && othersEnter:
	case groupEnters && a.gid == dir.gid:
		a.mode &^= 0o007
	case groupEnters: // the group of the directory gets what all users had
		all := a.mode & (a.mode >> 3) & 7
		a.mode = a.mode&^0o2077 | all<<3
		if all != 0 {
			a.gid = dir.gid
		}
	case a.uid == dir.uid:
		a.mode &^= 0o077
	default: // only the owner of the directory reaches the file
		a.mode &= 0o700
		a.uid = 0
		if isPublic {
			a.uid = dir.uid
		}
	}
	return a
}

// counterparts returns the directories above a source that the node has too, from the nearest one on. A directory such as /root
// in /root/overlay/etc/motd is only the place of the source.
func counterparts(f File, top string) (dirs []string) {
	name, _ := filepath.Abs(f.Source) // the source has been read
	if resolved, err := filepath.EvalSymlinks(name); err == nil && name == f.Path {
		return slices.Concat(parentsOf(name), parentsOf(resolved))
	}
	target := path.Dir(f.Path)
	for _, dir := range parentsOf(name) {
		if target == "/" || !isWithin(dir, top) && filepath.Base(dir) != path.Base(target) {
			break
		}
		dirs = append(dirs, dir)
		target = path.Dir(target)
	}
	return dirs
}

// parentsOf returns the directories above an absolute path, without /.
func parentsOf(name string) (dirs []string) {
	for dir := filepath.Dir(name); dir != "/"; dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return dirs
}

func isWithin(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }
