package squashfs

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"strings"

	"github.com/clustervision/luna/image/artifact"
)

// maxHoles is the size of holes that any file may have in the squashfs, in bytes.
const maxHoles = 1 << 20

// supplement has the properties of a file that the squashfs lacks.
type supplement struct {
	Path   []byte            `json:"path"` // a name can be invalid UTF-8
	Xattrs map[string][]byte `json:"xattrs,omitempty"`
	// Size is 0, or the size of a sparse file. The squashfs has the data of the Extents without the holes.
	Size    int64      `json:"size,omitempty"`
	Extents [][2]int64 `json:"extents,omitempty"`
}

// inode is a file of any type.
type inode struct {
	kind, mode, uid, gid uint16 // kind is a basic type; uid and gid are indexes in the table of IDs
	mtime, number        uint32
	links, xattrs        uint32 // xattrs is an index in the table of attributes
	ref                  uint64 // the position in the table of inodes, if isWritten
	isWritten            bool

	children map[string]*inode // of a directory
	target   string            // of a symbolic link
	device   uint32
	content
}

// converter collects the members of an artifact.
type converter struct {
	data        *dataWriter
	tables      *tables
	byPath      map[string]*inode
	inodes      []*inode // by number, from 1
	supplements []supplement
}

// Convert reads a tar artifact, and writes a squashfs with the same files to w. Without withZstd, the squashfs uses zlib,
// which every kernel can read.
func Convert(ctx context.Context, tarZst io.Reader, w io.WriterAt, withZstd bool) error {
	z, err := newCompressor(withZstd)
	if err != nil {
		return err
	}
	return convert(ctx, tarZst, w, z, &artifact.Blocks{})
}

func convert(ctx context.Context, tarZst io.Reader, w io.WriterAt, z compressor, cache *artifact.Blocks) error {
	out := &output{w: w, at: superblockSize}
	c := &converter{data: newDataWriter(ctx, out, z, cache), tables: newTables(z), byPath: map[string]*inode{}}
	err := artifact.Walk(tarZst, c.add)
	if failed := c.data.close(); failed != nil {
		return failed
	} else if err != nil {
		return err
	}
	if len(c.inodes) == 0 {
		return errors.New("the artifact is empty")
	}
	super := c.tables.write(out, c.inodes, c.data.fragments)
	list, err := json.Marshal(c.supplements)
	if err != nil {
		return err
	}
	out.write(list)
	out.write(make([]byte, -out.at&4095)) // a loop device ignores an incomplete block
	out.at = 0
	out.write(encode(super))
	return out.err
}

var kinds = map[byte]uint16{
	tar.TypeDir: kindDirectory, tar.TypeReg: kindFile, tar.TypeSymlink: kindSymlink,
	tar.TypeBlock: kindBlockDevice, tar.TypeChar: kindCharDevice, tar.TypeFifo: kindFIFO,
}

// add adds a member to its directory.
func (c *converter) add(m artifact.Member) (err error) {
	name := path.Clean("/" + m.Name)
	parent := c.byPath[path.Dir(name)]
	if c.byPath[name] != nil || name != "/" && (parent == nil || parent.kind != kindDirectory) || name == "/" && m.Typeflag != tar.TypeDir {
		return errors.New("the artifact has the file twice, or not in a directory")
	}
	var n *inode
	if m.Typeflag != tar.TypeLink {
		if n, err = c.newInode(name, m); err != nil {
			return err
		}
	} else if n = c.byPath[path.Clean("/"+m.Linkname)]; n == nil || n.kind == kindDirectory {
		return errors.New("the artifact lacks the file of the hard link")
	}
	n.links++
	c.byPath[name] = n
	if parent != nil {
		parent.children[path.Base(name)] = n
		if n.kind == kindDirectory {
			parent.links++
		}
	}
	return nil
}

// newInode returns the inode of a member, and writes its content.
func (c *converter) newInode(name string, m artifact.Member) (n *inode, err error) {
	n = &inode{
		kind: kinds[m.Typeflag], mode: uint16(m.Mode & 0o7777), number: uint32(len(c.inodes) + 1), target: m.Linkname,
		mtime:  uint32(min(max(m.ModTime.Unix(), 0), math.MaxUint32)),
		device: uint32(m.Devminor&0xff | m.Devmajor<<8 | m.Devminor&^0xff<<12),
	}
	c.inodes = append(c.inodes, n)
	if n.uid, n.gid, err = c.tables.owner(m.Uid, m.Gid); err != nil {
		return nil, err
	}
	n.xattrs = c.tables.addXattrs(m.Xattrs)
	s := supplement{Path: []byte(name), Xattrs: maps.Clone(m.Xattrs)}
	switch n.kind {
	case 0:
		return nil, fmt.Errorf("unknown file type %q", m.Typeflag)
	case kindDirectory:
		n.links, n.children = 1, map[string]*inode{}
	case kindFile:
		stored := int64(0)
		for _, e := range m.Extents {
			stored += e[1]
		}
		if m.Size-stored > max(maxHoles, stored) {
			s.Size, s.Extents = m.Size, m.Extents
			err = c.data.add(&n.content, m.Data, stored)
		} else {
			err = c.data.add(&n.content, withHoles(m), m.Size)
		}
	}
	// A write to a file removes its capabilities.
	maps.DeleteFunc(s.Xattrs, func(name string, _ []byte) bool {
		return !strings.HasPrefix(name, "system.") && (s.Size == 0 || name != "security.capability")
	})
	if s.Size > 0 || len(s.Xattrs) > 0 {
		c.supplements = append(c.supplements, s)
	}
	return n, err
}

// withHoles returns the content of a file, with zeros in its holes.
func withHoles(m artifact.Member) io.Reader {
	var parts []io.Reader
	end := int64(0)
	for _, e := range append(m.Extents[:len(m.Extents):len(m.Extents)], [2]int64{m.Size, 0}) {
		parts = append(parts, io.LimitReader(zeros{}, e[0]-end), io.LimitReader(m.Data, e[1]))
		end = e[0] + e[1]
	}
	return io.MultiReader(parts...)
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// readSupplements returns the list at the end of a squashfs.
func readSupplements(r io.ReaderAt) (list []supplement, err error) {
	head := make([]byte, superblockSize)
	if _, err := r.ReadAt(head, 0); err != nil || !bytes.HasPrefix(head, []byte(magic)) {
		return nil, errors.Join(errors.New("the file is not a squashfs"), err)
	}
	const bytesUsed = 40 // offset of superblock.BytesUsed
	end := int64(littleEndian.Uint64(head[bytesUsed:]))
	if err := json.NewDecoder(io.NewSectionReader(r, end, math.MaxInt64-end)).Decode(&list); err != nil {
		return nil, fmt.Errorf("read the list after the squashfs: %w", err)
	}
	return list, nil
}
