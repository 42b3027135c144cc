// Package nodefiles gives a node the files and accounts of a [plan.Setup]. The installer and `luna node sync` both call
// [Apply], each with its own [System]. So a synced node equals a node that has just booted. DESIGN.md has the rules.
package nodefiles

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// System is the file system of a node.
//
// Paths are absolute. [Apply] has resolved their symbolic links, so a System must not follow a link when it reads or writes: the
// link would come from a user who has just replaced a directory.
type System interface {
	// Stat describes the paths that exist.
	Stat(paths []string) (map[string]Info, error)
	// Readlink returns the target of a symbolic link.
	Readlink(path string) (string, error)
	// Read returns the content of a regular file. More than limit bytes are an error.
	Read(path string, limit int64) ([]byte, error)
	// Sum returns the SHA-256 of a regular file in hex.
	Sum(path string) (string, error)
	// Mounts returns the types of the mounted file systems by their mount points. See [MountType].
	Mounts() (map[string]string, error)
	// Put creates or replaces a file in one step. The directory of the file exists.
	Put(Put) error
	// Remove removes a file, a link or an empty directory.
	Remove(path string) error
	// List returns the names in a directory.
	List(path string) ([]string, error)
	// Own sets the owner and the mode of a directory.
	Own(path string, info Info) error
}

// Creator is a System that creates many paths faster than by a Put for each path.
type Creator interface {
	// Create creates missing paths, and returns the complete ones. The caller repeats the other paths with Put, which gives the reason
	// of a failure. The only error is [ErrLost].
	Create([]Put) (created map[string]bool, _ error)
}

// Previewer is a System that reads many files faster than by a call for each file. A result may lack any path. The caller then reads
// this path alone, which gives the reason of a failure. The only error is [ErrLost].
//
// If a user replaces a directory with a link at the same time, a result can be that of a file with the same name in another
// directory. So a write that depends on a content needs Put.Was.
type Previewer interface {
	// Contents is Read for regular files, which are given with their sizes.
	Contents(sizes map[string]int64) (map[string]string, error)
	// Sums is Sum for such files.
	Sums(sizes map[string]int64) (map[string]string, error)
	// Targets is Readlink for many links.
	Targets(links []string) (map[string]string, error)
}

// ReadOnly is the type of every local file system without write access.
const ReadOnly = "read-only"

// MountType returns the type for System.Mounts from the values of the kernel.
func MountType(kind, options string) string {
	if strings.HasPrefix(options, "ro") && slices.Contains(localTypes, kind) {
		return ReadOnly
	}
	return kind
}

// Kind is the type of a file.
type Kind int

// The types of files.
const (
	Missing Kind = iota
	Regular
	Directory
	Link
	Special // a device, a pipe or a socket
)

// Info describes a file.
type Info struct {
	Kind     Kind
	UID, GID uint32
	Mode     uint32 // as for chmod
	Size     int64
}

// InfoOf returns the Info for the values of stat(2).
func InfoOf(mode, uid, gid uint32, size int64) Info {
	kind := Special
	switch mode & 0o170000 {
	case 0o100000:
		kind = Regular
	case 0o040000:
		kind = Directory
	case 0o120000:
		kind = Link
	}
	return Info{Kind: kind, UID: uid, GID: gid, Mode: mode & 0o7777, Size: size}
}

// Put is a new file. A directory is only created: if the path exists, the Put has no effect.
type Put struct {
	Path string
	Info
	Content []byte // of a regular file, or the target of a link
	// CopyOf, if set, is a file or link to copy with all its attributes. Info and Content are not used then.
	CopyOf string
	// Was, if set, is the condition for the replacement. The condition protects files with further writers, such as useradd.
	Was *Version
}

// Version identifies the state of a regular file.
type Version struct {
	UID, Mode uint32
	Sum       string // see System.Sum
}

// ErrLost means that a System cannot do any further work, for example after the end of a connection.
var ErrLost = errors.New("the connection is lost")

// dryRun is a System that keeps the new files in memory.
type dryRun struct {
	System
	written map[string]Put
}

func (d dryRun) Put(p Put) error {
	d.written[p.Path] = p
	return nil
}

func (dryRun) Remove(string) error    { return nil }
func (dryRun) Own(string, Info) error { return nil }

func (d dryRun) Read(path string, limit int64) ([]byte, error) {
	p, ok := d.written[path]
	if !ok || p.CopyOf != "" {
		return d.System.Read(cmp.Or(p.CopyOf, path), limit)
	}
	return p.Content, nil
}

func (d dryRun) Sum(path string) (string, error) {
	p, ok := d.written[path]
	if !ok || p.CopyOf != "" {
		return d.System.Sum(cmp.Or(p.CopyOf, path))
	}
	return sum(p.Content), nil
}
