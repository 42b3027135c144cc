package local

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/pkg/xattr"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/inventory"
)

// isPerson reports whether a uid is outside of the ranges that distributions have for services.
func isPerson(uid int) bool { return uid >= 1000 && uid < 60000 || uid > 65535 }

// ownership gives files their owners and modes for the nodes.
type ownership struct {
	top      string // the source of the command, absolute
	author   access // of top, if the source is the working copy of a person; otherwise root
	warnings []string
	unusual  []string // directories, with their attributes
}

// SetAccess sets Owner and Mode of the files of a source. No user gets more access than on this machine. The warnings name what the
// nodes do not get.
func SetAccess(ctx context.Context, files []File, source, target string) (warnings []string, err error) {
	if source == "-" {
		return nil, nil
	}
	o := ownership{}
	if o.top, err = filepath.Abs(source); err != nil {
		return nil, err
	}
	top, _ := accessOf(o.top) // each file has the same error
	if o.top != filepath.Clean(target) && (isPerson(top.uid) || top.uid == os.Geteuid()) && top.uid != 0 {
		o.author = top
	}
	all := make([]access, len(files))
	for i := range files {
		if !files[i].IsRegular {
			continue
		}
		if all[i], err = o.accessFor(&files[i]); err != nil {
			return nil, input.BadFile("%s: %v", files[i].Source, err)
		}
		files[i].Mode = all[i].mode
	}
	if o.unusual != nil {
		o.warn("nodes do not get the owners and modes of directories, so the files carry their protection: %s. If a service needs such a directory, "+
			"create it in the osimage or with tmpfiles.d", strings.Join(o.unusual, ", "))
	}
	return o.warnings, setOwners(ctx, files, all)
}

func (o *ownership) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(o.warnings, text) {
		o.warnings = append(o.warnings, text)
	}
}

// accessFor returns the access of a file on the nodes.
func (o *ownership) accessFor(f *File) (access, error) {
	a, err := accessOf(f.Source)
	if err != nil {
		return a, err
	}
	if a.hasACL {
		o.warn("nodes do not get the ACL of %s, so its users and groups lose their access: set the owner and the mode, or put the file into the osimage", f.Source)
	}
	if _, err := xattr.Get(f.Source, "security.capability"); err == nil {
		o.warn("nodes do not get the capabilities of %s: put the program into the osimage", f.Source)
	}
	own := a
	for _, name := range counterparts(*f, o.top) {
		dir, err := accessOf(name)
		if err != nil {
			return a, err
		}
		a = a.behind(dir)
		o.checkDirectory(name, dir)
	}
	if a.uid != own.uid || a.gid != own.gid || (a.mode^own.mode)&0o6000 != 0 {
		o.warn("%s counts as %d:%d %04o instead of %d:%d %04o, because not all users can enter its directories", f.Source, a.uid, a.gid, a.mode, own.uid, own.gid, own.mode)
	}
	if a.mode&0o004 != 0 {
		o.checkPlace()
	}
	if a.uid != 0 && a.uid == o.author.uid && a.uid != os.Geteuid() {
		f.Author = a.uid
	}
	result := o.withoutAuthor(a)
	if result.mode != a.mode {
		o.warn("%s gets the mode %04o instead of %04o, because the file belongs to root on the nodes: --owner and --mode set other values", f.Source, result.mode, a.mode)
	}
	return result, nil
}

// withoutAuthor gives root the files of the person who keeps the source. A program must not become setuid root by this.
func (o *ownership) withoutAuthor(a access) access {
	if a.uid == 0 || a.uid != o.author.uid {
		return a
	}
	a.uid = 0
	a.mode &^= 0o4000
	if a.gid == o.author.gid {
		a.gid = 0
		a.mode &^= 0o2000 | 7&^(a.mode>>3)
	}
	return a
}

// checkDirectory records a directory of the source that differs from a new directory on a node.
func (o *ownership) checkDirectory(name string, dir access) {
	onNode := o.withoutAuthor(dir)
	isUsual := onNode.uid == 0 && onNode.mode&0o1057 == 0o055 && (onNode.gid == 0 || onNode.mode&0o2020 == 0)
	text := fmt.Sprintf("%s (%d:%d %04o)", name, dir.uid, dir.gid, dir.mode)
	if dir.hasACL {
		text = name + " (ACL)"
	}
	if isWithin(name, o.top) && (!isUsual || dir.hasACL) && !slices.Contains(o.unusual, text) {
		o.unusual = append(o.unusual, text)
	}
}

// checkPlace names a closed directory above a public source, unless the administrator works in this directory.
func (o *ownership) checkPlace() {
	current, _ := os.Getwd() // "" is in no directory
	for _, name := range parentsOf(o.top) {
		if isWithin(current, name) || isWithin(os.Getenv("HOME"), name) {
			return
		}
		if dir, err := accessOf(name); err == nil && dir.mode&0o001 == 0 {
			o.warn("not all users can enter %s, but this directory does not protect the files on the nodes: --secret closes them", name)
			return
		}
	}
}

// setOwners sets the names of the owners, because the IDs of services differ between this machine and an osimage.
func setOwners(ctx context.Context, files []File, all []access) error {
	var uids, gids []string
	for _, a := range all {
		if a.uid != 0 || a.gid != 0 {
			uids = append(uids, strconv.Itoa(a.uid))
			gids = append(gids, strconv.Itoa(a.gid))
		}
	}
	users, err := namesOf(ctx, "passwd", uids)
	if err != nil {
		return err
	}
	groups, err := namesOf(ctx, "group", gids)
	for i, a := range all {
		if uid, gid := strconv.Itoa(a.uid), strconv.Itoa(a.gid); a.uid != 0 || a.gid != 0 {
			files[i].Owner = cmp.Or(users[uid], uid) + ":" + cmp.Or(groups[gid], gid)
		}
	}
	return err
}

// namesOf returns the names of IDs, if accounts can have these names.
func namesOf(ctx context.Context, database string, ids []string) (map[string]string, error) {
	entries, err := getent(ctx, database, 3, ids)
	names := map[string]string{}
	for _, e := range entries {
		if inventory.CheckName("account", e[0]) == nil {
			names[e[2]] = e[0]
		}
	}
	return names, err
}
