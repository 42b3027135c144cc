package artifact

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"golang.org/x/sys/unix"
)

// The layout decides where the frames of an artifact end. Each boundary depends only on the files near the boundary, so a
// change of a tree changes few frames. Other values would change the hash of every artifact: see indexFormat.
const (
	// largeFile is the size above which a file has its own frames.
	largeFile = 1 << 20
	// maxGroup is the maximum weight of a group of other files. The average group has half of this weight.
	maxGroup = 3 << 20
	// headerWeight is the usual size of the headers of an entry. The real size is unknown until the file is read.
	headerWeight = 1536
)

// frameCutter splits the tar of a group. Only the content of a large file is long enough for several frames.
var frameCutter = cutter{min: 1 << 20, max: chunkSize, bits: 12}

// group is a sequence of entries that shares no frame with other entries.
type group struct {
	entries []entry
	record  // is complete after the pack
	reused  bool
}

func (e *entry) isLarge() bool { return e.isFile() && e.first == "" && e.stat.Size > largeFile }

// weight estimates the size of an entry in the tar. The weight is the same on every file system.
func (e *entry) weight() int64 {
	if e.isFile() && e.first == "" {
		return headerWeight + e.stat.Size
	}
	return headerWeight
}

// layOut splits the entries of a tree into groups, and leaves out sockets. Each large file is a group. A sequence of other
// entries is split before the entry with the lowest hash of its path, until no part is heavier than maxGroup.
func layOut(entries []entry) (groups []group) {
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.stat.Mode&unix.S_IFMT == unix.S_IFSOCK })
	ranks, before := make([]uint64, len(entries)), make([]int64, len(entries)+1)
	for i := range entries {
		sum := sha256.Sum256([]byte(entries[i].path))
		ranks[i], before[i+1] = binary.LittleEndian.Uint64(sum[:]), before[i]+min(entries[i].weight(), maxGroup)
	}
	var split func(from, to int)
	split = func(from, to int) {
		switch {
		case from == to:
		case before[to]-before[from] <= maxGroup:
			groups = append(groups, group{entries: entries[from:to]})
		default:
			rest := ranks[from+1 : to]
			at := from + 1 + slices.Index(rest, slices.Min(rest))
			split(from, at)
			split(at, to)
		}
	}
	from := 0
	for i := range entries {
		if entries[i].isLarge() {
			split(from, i)
			split(i, i+1)
			from = i + 1
		}
	}
	split(from, len(entries))
	return groups
}

// cutter does content-defined chunking: data that moves in a file is cut at the same bytes as before. A chunk ends after a
// line feed if the hash of the preceding 32 bytes begins with enough zero bits. Line feeds occur in text, in programs and
// in compressed data, and a search for one byte is ten times faster than a rolling hash.
type cutter struct {
	min, max int  // sizes of a chunk in bytes
	bits     uint // one of 2^bits line feeds ends a chunk
}

// first returns the length of the first chunk. data must have at least max bytes, or be the end of the input.
func (c cutter) first(data []byte) int {
	data = data[:min(len(data), c.max)]
	for at := c.min; at < len(data); {
		i := bytes.IndexByte(data[at:], '\n')
		if i < 0 {
			break
		}
		at += i + 1
		h := uint64(1)
		for w := data[at-32 : at]; len(w) >= 8; w = w[8:] {
			h = (h ^ h>>32 ^ binary.LittleEndian.Uint64(w)) * 0x9E3779B97F4A7C15
		}
		if h>>(64-c.bits) == 0 {
			return at
		}
	}
	return len(data)
}
