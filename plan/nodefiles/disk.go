package nodefiles

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const (
	maxLinks = 40       // in one path, as in Linux
	maxRead  = 64 << 20 // bytes of a file that is merged or compared line by line
)

// disk is a System with the rules for paths. A disk caches the read and the written paths, so later steps of a dry run see earlier changes.
type disk struct {
	sys     System
	known   map[string]Info
	targets map[string]string // of links
	mounts  map[string]string // see System.Mounts
	made    map[string]bool   // the paths that this run has written; such a directory has no unknown files
	lost    error             // the System has failed
	// guard returns the write that takes the place of a wanted write, or refuses it. A removal is a Put of the kind Missing.
	guard func(Put) (Put, error)

	previewer Previewer // nil: the System is none
}

// check remembers the failure of the System.
func (d *disk) check(err error) error {
	if d.lost == nil && errors.Is(err, ErrLost) {
		d.lost = err
	}
	return err
}

// look describes resolved paths with one request.
func (d *disk) look(paths ...string) {
	var ask []string
	for _, p := range paths {
		if _, ok := d.known[p]; ok {
			continue
		}
		if parent, ok := d.known[path.Dir(p)]; !ok || parent.Kind == Directory && !d.made[path.Dir(p)] {
			ask = append(ask, p)
		}
		d.known[p] = Info{}
	}
	if len(ask) > 0 && d.lost == nil {
		var found map[string]Info
		found, d.lost = d.sys.Stat(ask) // after an error, every path would seem to be missing
		maps.Copy(d.known, found)
	}
}

// stat describes a resolved path.
func (d *disk) stat(p string) Info {
	d.look(p)
	return d.known[p]
}

func (d *disk) target(link string) (target string, err error) {
	target = d.targets[link]
	if target == "" {
		target, err = d.sys.Readlink(link)
		d.targets[link] = target
	}
	return target, d.check(err)
}

// localTypes are the file systems that belong to one node. Luna does not even look at other file systems: many nodes would write
// the same file, a server may not answer or may refuse root, and autofs would mount every home.
var localTypes = strings.Fields("rootfs tmpfs ramfs overlay ext2 ext3 ext4 xfs btrfs zfs f2fs jfs bcachefs vfat")

// elsewhere is the error for a path on a file system that is not local, or not mounted.
type elsewhere struct{ error }

func (e elsewhere) Unwrap() error { return e.error }

var errNotLocal = errors.New("no local file system with write access")

// resolve returns a path without symbolic links in its directory. With last, the file itself is followed, too. A link cannot lead
// above "/", and only links of root in directories of root are followed.
func (d *disk) resolve(p string, last bool) (string, error) { return d.resolveWith(nil, p, last) }

// resolveWith is resolve with further links of root, which replace the present files.
func (d *disk) resolveWith(planned map[string]string, p string, last bool) (string, error) {
	for {
		at, known, err := d.walk(planned, p, last)
		if known || d.lost != nil {
			return at, cmp.Or(d.lost, err)
		}
		d.look(at)
	}
}

// prefetch describes all parts of paths, with one request for each level. See resolveWith for the arguments.
func (d *disk) prefetch(planned map[string]string, paths []string, last bool) {
	for len(paths) > 0 && d.lost == nil {
		var ask, open []string
		for _, p := range paths {
			if at, known, _ := d.walk(planned, p, last); !known {
				ask = append(ask, at)
				open = append(open, p)
			}
		}
		d.look(ask...)
		d.previewLinks(ask)
		paths = open
	}
}

// walk resolves a path as far as its parts are known. Otherwise it returns the first unknown part.
func (d *disk) walk(planned map[string]string, p string, last bool) (_ string, known bool, _ error) {
	at := "/"
	rest := strings.Split(p, "/")
	link := ""
	links := 0
	given := len(rest) // given counts the names in rest that are from p, and not from a link
	for len(rest) > 0 {
		next := child(at, rest[0])
		fromLink := len(rest) > given
		rest = rest[1:]
		given = min(given, len(rest))
		if kind, ok := d.mounts[next]; ok && next != "/" && !slices.Contains(localTypes, kind) {
			return "", true, elsewhere{fmt.Errorf("%s is %w (%s)", next, errNotLocal, kind)}
		}
		info, ok := d.known[next]
		target := planned[next]
		if target != "" {
			info.Kind = Link
		}
		switch {
		case !ok:
			return next, false, nil
		case len(rest) == 0 && !last:
		case info.Kind == Missing && fromLink:
			return "", true, elsewhere{fmt.Errorf("the link %s leads to a missing directory", link)}
		case info.Kind == Link:
			if target == "" && !d.ofRoot(next) || !d.ofRoot(at) {
				return "", true, fmt.Errorf("%s is a symbolic link that a user can change, and Luna does not follow such links", next)
			}
			var err error
			if target == "" {
				target, err = d.target(next)
			}
			link = next
			links = links + 1
			if links > maxLinks {
				err = fmt.Errorf("%s is a loop of symbolic links", next)
			}
			if err != nil {
				return "", true, err
			}
			rest = append(strings.Split(target, "/"), rest...)
			next = at
			if path.IsAbs(target) {
				next = "/"
			}
		case len(rest) > 0 && info.Kind != Directory && info.Kind != Missing:
			return "", true, fmt.Errorf("%s is not a directory", next)
		}
		at = next
	}
	return at, true, nil
}

// child is a faster path.Join for a clean directory and one name.
func child(dir, name string) string {
	switch name {
	case "", ".":
		return dir
	case "..":
		return path.Dir(dir)
	}
	return strings.TrimSuffix(dir, "/") + "/" + name
}

// isReadOnly reports whether a resolved path is on a local file system without write access, for example after an error of the disk.
func (d *disk) isReadOnly(p string) bool {
	for d.mounts[p] == "" && p != path.Dir(p) {
		p = path.Dir(p)
	}
	return d.mounts[p] == ReadOnly
}

// ofRoot reports whether a path belongs to root, or to the user who has built the image.
func (d *disk) ofRoot(p string) bool {
	return d.stat(p).UID == 0 || d.stat(p).UID == d.stat("/").UID
}

// parentInfo describes a directory that Luna creates for a file.
var parentInfo = Info{Kind: Directory, Mode: 0o755}

// missing returns the missing parents of a resolved path, from the top.
func (d *disk) missing(p string) []string {
	dir := path.Dir(p)
	if dir == "/" || d.stat(dir).Kind != Missing {
		return nil
	}
	return append(d.missing(dir), dir)
}

// put writes to a resolved path, and creates the missing parents.
func (d *disk) put(p Put) error {
	p, err := d.guard(p)
	if err != nil {
		return err
	}
	for _, dir := range d.missing(p.Path) {
		if err := d.put(Put{Path: dir, Info: parentInfo}); err != nil {
			return err
		}
	}
	if d.lost != nil {
		return d.lost
	}
	if err := d.check(d.sys.Put(p)); err != nil {
		return err
	}
	d.remember(p)
	return nil
}

// write is put, or remove for the kind Missing.
func (d *disk) write(p Put) error {
	if p.Kind == Missing && p.CopyOf == "" {
		return d.remove(p.Path)
	}
	return d.put(p)
}

// own sets the owner and the mode of a resolved directory.
func (d *disk) own(dir string, info Info) error {
	if d.lost != nil {
		return d.lost
	}
	err := d.check(d.sys.Own(dir, info))
	if err == nil {
		d.known[dir] = info
	}
	return err
}

// remember puts the result of a write into the cache.
func (d *disk) remember(p Put) {
	d.made[p.Path] = true
	p.Size = int64(len(p.Content))
	if p.CopyOf != "" {
		p.Info = d.stat(p.CopyOf)
	}
	d.known[p.Path] = p.Info
	delete(d.targets, p.Path)
	if p.Kind == Link {
		d.targets[p.Path] = cmp.Or(d.targets[p.CopyOf], string(p.Content))
	}
}

// remove removes a resolved path if it exists.
func (d *disk) remove(p string) error {
	if d.stat(p).Kind == Missing || d.lost != nil {
		return d.lost
	}
	instead, err := d.guard(Put{Path: p})
	if err != nil {
		return err
	}
	if instead.Kind != Missing {
		return d.put(instead)
	}
	if err := d.check(d.sys.Remove(p)); err != nil {
		return err
	}
	d.known[p] = Info{}
	return nil
}

// read returns the text of a resolved path. A missing file is empty.
func (d *disk) read(p string, limit int64) (string, error) {
	switch info := d.stat(p); {
	case info.Kind == Missing || d.lost != nil:
		return "", d.lost
	case info.Kind != Regular:
		return "", fmt.Errorf("%s is not a regular file", p)
	case info.Size > limit:
		return "", fmt.Errorf("%s is larger than %d MiB", p, limit>>20)
	}
	text, err := d.sys.Read(p, limit)
	return string(text), d.check(err)
}

// rewriting returns the write for a file that others write, too. The file keeps its owner and mode.
func (d *disk) rewriting(p, old, text string) Put {
	info := d.stat(p)
	return Put{Path: p, Info: info, Content: []byte(text), Was: &Version{info.UID, info.Mode, sum([]byte(old))}}
}

func sum(content []byte) string {
	s := sha256.Sum256(content)
	return hex.EncodeToString(s[:])
}
