package squashfs

import (
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
)

const (
	magic          = "hsqs"
	superblockSize = 96
	metadataSize   = 8192           // of a block of a table, before the compression
	none           = math.MaxUint32 // no fragment, or no attributes
)

// The basic types of inodes. Only the extended types have attributes and 64-bit sizes, so all inodes have these types.
const (
	kindDirectory = 1 + iota
	kindFile
	kindSymlink
	kindBlockDevice
	kindCharDevice
	kindFIFO
	extended = 7 // the difference between an extended type and its basic type
)

type superblock struct {
	Magic                                            [4]byte
	Inodes, Time, BlockSize, Fragments               uint32
	Compression, BlockLog, Flags, IDs, Major, Minor  uint16
	Root, BytesUsed, IDTable, XattrTable, InodeTable uint64
	DirectoryTable, FragmentTable, ExportTable       uint64
}

var littleEndian = binary.LittleEndian

// encode returns values with a fixed size in the byte order of squashfs.
func encode(values ...any) (b []byte) {
	for _, v := range values {
		var err error
		if b, err = binary.Append(b, littleEndian, v); err != nil {
			panic(err) // a bug: the type has no fixed size
		}
	}
	return b
}

// table is a sequence of compressed metadata blocks.
type table struct {
	z       compressor
	packed  []byte
	starts  []uint64 // of the blocks in packed
	pending []byte   // less than a block
}

// position returns the start of the current block in the table, and the offset in this block.
func (t *table) position() (block uint32, offset uint16) {
	return uint32(len(t.packed)), uint16(len(t.pending))
}

// ref returns the position as one number.
func (t *table) ref() uint64 { return uint64(len(t.packed))<<16 | uint64(len(t.pending)) }

func (t *table) add(values ...any) {
	for t.pending = append(t.pending, encode(values...)...); len(t.pending) >= metadataSize; {
		t.endBlock(metadataSize)
	}
}

func (t *table) endBlock(size int) {
	const raw = 1 << 15
	plain := t.pending[:size]
	data := t.z.pack(plain)
	length := storedLength(plain, data, raw)
	t.starts = append(t.starts, uint64(len(t.packed)))
	t.packed = append(littleEndian.AppendUint16(t.packed, uint16(length)), data...)
	t.pending = t.pending[size:]
}

// write writes the table, and returns its position.
func (t *table) write(out *output) uint64 {
	if len(t.pending) > 0 {
		t.endBlock(len(t.pending))
	}
	return out.write(t.packed)
}

// writeIndexed writes the table, a header, and the positions of the blocks. It returns the position of the header.
func (t *table) writeIndexed(out *output, header ...any) uint64 {
	start := t.write(out)
	for _, block := range t.starts {
		header = append(header, start+block)
	}
	return out.write(encode(header...))
}

// tables has the metadata of a squashfs.
type tables struct {
	z                                          compressor
	inodes, directories, ids, xattrs, xattrIDs table
	idIndex                                    map[int]uint16
	xattrIndex                                 map[string]uint32 // by the encoded attributes
}

func newTables(z compressor) *tables {
	empty := table{z: z}
	t := &tables{z, empty, empty, empty, empty, empty, map[int]uint16{}, map[string]uint32{}}
	// No file has this attribute. Without a table of attributes, the kernel would tell SELinux that labels are not supported.
	t.addXattrs(map[string][]byte{"user.unused": nil})
	return t
}

// owner returns the indexes of a user and a group in the table of IDs.
func (t *tables) owner(uid, gid int) (user, group uint16, _ error) {
	for _, id := range []int{uid, gid} {
		if _, ok := t.idIndex[id]; ok {
			continue
		}
		if len(t.idIndex) == math.MaxUint16 {
			return 0, 0, errors.New("the files have more than 65,535 different users and groups")
		}
		t.idIndex[id] = uint16(len(t.idIndex))
		t.ids.add(uint32(id))
	}
	return t.idIndex[uid], t.idIndex[gid], nil
}

var xattrTypes = map[string]uint16{"user": 0, "security": 2}

// addXattrs returns the index of a set of attributes, or none. ACLs are left out.
func (t *tables) addXattrs(all map[string][]byte) uint32 {
	var list []byte
	var count, size uint32
	for _, name := range slices.Sorted(maps.Keys(all)) {
		prefix, rest, _ := strings.Cut(name, ".")
		if kind, ok := xattrTypes[prefix]; ok {
			list = append(list, encode(kind, uint16(len(rest)), []byte(rest), uint32(len(all[name])), all[name])...)
			count, size = count+1, size+uint32(len(name)+1+len(all[name]))
		}
	}
	if count == 0 {
		return none
	}
	index, ok := t.xattrIndex[string(list)]
	if !ok {
		index = uint32(len(t.xattrIndex))
		t.xattrIndex[string(list)] = index
		t.xattrIDs.add(t.xattrs.ref(), count, size)
		t.xattrs.add(list)
	}
	return index
}

// write writes all tables in the order that the kernel requires. The first inode is the root.
func (t *tables) write(out *output, inodes []*inode, fragments []fragment) superblock {
	// With the export table, an overlay can keep hard links when it copies a file.
	const exportable = 1 << 7
	t.addInode(inodes[0], uint32(len(inodes)+1))
	s := superblock{
		Magic: [4]byte([]byte(magic)), Major: 4, Flags: exportable, BlockSize: blockSize, BlockLog: blockLog, Compression: t.z.id,
		Inodes: uint32(len(inodes)), Fragments: uint32(len(fragments)), IDs: uint16(len(t.idIndex)), Root: inodes[0].ref,
	}
	fragmentTable, exportTable := table{z: t.z}, table{z: t.z}
	fragmentTable.add(fragments)
	for _, n := range inodes {
		exportTable.add(n.ref)
	}
	s.InodeTable = t.inodes.write(out)
	s.DirectoryTable = t.directories.write(out)
	s.FragmentTable = fragmentTable.writeIndexed(out)
	s.ExportTable = exportTable.writeIndexed(out)
	s.IDTable = t.ids.writeIndexed(out)
	xattrs := t.xattrs.write(out)
	s.XattrTable = t.xattrIDs.writeIndexed(out, xattrs, uint32(len(t.xattrIndex)), uint32(0))
	s.BytesUsed = uint64(out.at)
	return s
}

// addInode adds an inode to its table. The files of a directory come first, because the directory has their positions.
func (t *tables) addInode(n *inode, parent uint32) {
	var fields []any
	switch n.kind {
	case kindDirectory:
		names := slices.Sorted(maps.Keys(n.children))
		for _, name := range names {
			if child := n.children[name]; !child.isWritten {
				t.addInode(child, n.number)
			}
		}
		block, offset := t.directories.position()
		size, index := t.addListing(n, names)
		const dots = 3 // the kernel counts "." and ".."
		fields = append([]any{n.links, size + dots, block, parent, uint16(len(index)), offset, n.xattrs}, index...)
	case kindFile:
		fields = []any{n.start, n.size, uint64(0), n.links, n.fragment, n.offset, n.xattrs, n.lengths}
	case kindSymlink:
		fields = []any{n.links, uint32(len(n.target)), []byte(n.target), n.xattrs}
	case kindBlockDevice, kindCharDevice:
		fields = []any{n.links, n.device, n.xattrs}
	case kindFIFO:
		fields = []any{n.links, n.xattrs}
	}
	n.ref, n.isWritten = t.inodes.ref(), true
	t.inodes.add(n.kind+extended, n.mode, n.uid, n.gid, n.mtime, n.number)
	t.inodes.add(fields...)
}

// addListing adds the entries of a directory in runs. The inodes of a run are in one block, and have similar numbers. The index
// has the first run of each further block, so that the kernel finds a name in a large directory quickly.
func (t *tables) addListing(dir *inode, names []string) (size uint32, index []any) {
	const maxRun = 256
	indexed, _ := t.directories.position()
	for len(names) > 0 {
		if block, _ := t.directories.position(); block != indexed && len(index) < math.MaxUint16 {
			indexed, index = block, append(index, encode(size, block, uint32(len(names[0])-1), []byte(names[0])))
		}
		first, count := dir.children[names[0]], 0
		var entries []byte
		for _, name := range names[:min(len(names), maxRun)] {
			n := dir.children[name]
			distance := int64(n.number) - int64(first.number)
			if n.ref>>16 != first.ref>>16 || distance != int64(int16(distance)) {
				break
			}
			entries = append(entries, encode(uint16(n.ref), int16(distance), n.kind, uint16(len(name)-1), []byte(name))...)
			count++
		}
		run := encode(uint32(count-1), uint32(first.ref>>16), first.number, entries)
		t.directories.add(run)
		size, names = size+uint32(len(run)), names[count:]
	}
	return size, index
}
