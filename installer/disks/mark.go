package disks

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/clustervision/luna/plan"
)

// A later installation needs only the marks in the partition table. The format of the marks never changes.

// The keys of the partitions of the boot loader. The key of a file system is its mount point.
const (
	keyBIOS = "bios"
	keyEFI  = "efi"
)

// keyOf returns the key of volume number v in set number s.
func keyOf(volume plan.Volume, s, v int) string {
	if volume.FileSystem == plan.Swap {
		return fmt.Sprint("swap", s, ".", v)
	}
	return volume.Mount
}

func tag(text string) [6]byte {
	sum := sha256.Sum256([]byte("luna disks " + text))
	return [6]byte(sum[:])
}

// newID returns an ID for a table, a partition, an array or a file system. The ID begins with a hash of the owner, ends with a hash of
// the key, and has random bits between them (a UUID of version 8).
func newID(owner, key string) (g guid) {
	_, _ = rand.Read(g[:]) // never fails
	*(*[6]byte)(g[:6]), *(*[6]byte)(g[10:]) = tag(owner), tag(key)
	g[6], g[8] = g[6]&0x0f|0x80, g[8]&0x3f|0x80
	return g
}

func (g guid) belongsTo(owner string) bool { return [6]byte(g[:6]) == tag(owner) }
func (g guid) hasKey(key string) bool      { return [6]byte(g[10:]) == tag(key) }

// isMark reports whether newID can have made the ID.
func (g guid) isMark() bool { return g[6]>>4 == 8 && g[8]>>6 == 2 }

// sameKey reports whether two IDs are marks with the same key.
func (g guid) sameKey(other guid) bool { return [6]byte(g[10:]) == [6]byte(other[10:]) }

// sibling returns a new ID with the owner and the key of a mark.
func (g guid) sibling() guid {
	random := newID("", "")
	copy(g[6:10], random[6:10])
	return g
}

// markFor returns an ID of the owner for a partition that Luna has created for anybody. If a person has replaced the ID of the
// partition, the key comes from the file system or from the name.
func (p Partition) markFor(owner string) (id guid, ok bool) {
	content := parseGUID(p.Content.UUID)
	id = newID(owner, p.label().key)
	switch {
	case p.ID.isMark() && (p.isNamed() || p.ID.sameKey(content)):
		copy(id[6:], p.ID[6:])
	case p.isNamed() && content.isMark() && p.Content.Type != "":
		copy(id[10:], content[10:])
	case !p.isNamed():
		return id, false
	}
	return id, true
}

// record is the part of the ID of a table that describes the installations. One sector has the ID, so a record changes completely or
// not at all.
type record struct {
	request uint64 // the last request that an installation has finished
	system  bool   // the disk is a part of a finished installation with a root
	absent  bool   // the table is from release 0b8a2b7, or a person has replaced its ID
}

const (
	keyWithoutRecord = "table" // in the tables of release 0b8a2b7
	systemBit        = 1 << 47
)

// tableID returns the ID of a table with the record in the place of the key.
func (r record) tableID(owner string) guid {
	id := newID(owner, keyWithoutRecord)
	if r.absent {
		return id
	}
	bits := r.request
	if r.system {
		bits |= systemBit
	}
	copy(id[10:], binary.BigEndian.AppendUint64(nil, bits)[2:])
	return id
}

func recordOf(id guid) record {
	if !id.isMark() || id.hasKey(keyWithoutRecord) {
		return record{absent: true}
	}
	bits := binary.BigEndian.Uint64(id[8:])
	return record{request: bits & (systemBit - 1), system: bits&systemBit != 0}
}

// The states of a partition.
const (
	stateNew  = "new"  // the file system may be incomplete
	stateMade = "made" // the file system is complete
	stateKeep = "keep" // the file system is complete, and was declared with keep
)

// label is the name of a partition, such as "luna keep xfs+raid1x2 /data". The table cuts a long key, which is only for people.
type label struct{ state, format, key string }

const (
	labelPrefix   = "luna "
	unknownFormat = "unknown"
)

func (l label) String() string { return labelPrefix + l.state + " " + l.format + " " + l.key }

func (p Partition) isNamed() bool { return strings.HasPrefix(p.Name, labelPrefix) }

// label parses the name of an own partition. A name that somebody has changed counts as kept.
func (p Partition) label() label {
	words := strings.Fields(p.Name)
	if len(words) != 4 || !p.isNamed() {
		return label{stateKeep, unknownFormat + p.array, "'" + printable([]byte(p.Name)) + "'"}
	}
	return label{words[1], words[2], words[3]}
}

// fits reports whether a volume can preserve a partition with the format. If the type of the file system is unknown, its signature
// or its mount decides.
func (v *volume) fits(format string) bool {
	return format == v.format || format == unknownFormat+strings.TrimPrefix(v.format, v.FileSystem)
}

// formatOf returns what must be the same for the preservation of a volume on a number of disks.
func formatOf(v plan.Volume, disks int) string {
	if v.RAID == "" {
		return v.FileSystem
	}
	return fmt.Sprint(v.FileSystem, "+", v.RAID, "x", disks)
}
