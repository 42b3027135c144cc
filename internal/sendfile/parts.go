// Package sendfile describes content that consists of ranges of files and of bytes in memory, such as the initrd for one node. It
// sends the ranges with sendfile(2).
package sendfile

import "slices"

// Parts are the consecutive parts of some content. They hold no open file and never change, so requests can share them.
type Parts []part

type part struct {
	data   []byte // nil: the part is in a file
	file   int    // counts from 0
	offset int64  // in the file
	size   int64
}

// Range returns a range of the first file.
func Range(offset, size int64) Parts { return Parts{{offset: offset, size: size}} }

// Whole returns the whole of a further file.
func Whole(file int, size int64) Parts { return Parts{{file: file, size: size}} }

// Bytes returns bytes that are not in a file.
func Bytes(data []byte) Parts { return Parts{{data: data, size: int64(len(data))}} }

// Join concatenates parts. It merges adjacent ranges, because each part costs a system call and a packet.
func Join(all ...Parts) (joined Parts) {
	for _, p := range slices.Concat(all...) {
		last := len(joined) - 1
		if last >= 0 && p.continues(joined[last]) {
			joined[last].size += p.size
		} else if p.size > 0 {
			joined = append(joined, p)
		}
	}
	return joined
}

func (p part) continues(previous part) bool {
	inFile := p.data == nil && previous.data == nil && p.file == previous.file
	return inFile && p.offset == previous.offset+previous.size
}

// Size returns the number of bytes.
func (all Parts) Size() (total int64) {
	for _, p := range all {
		total += p.size
	}
	return total
}

// at returns up to limit bytes of the part at a position. After the end, the part is empty.
func (all Parts) at(position, limit int64) part {
	for _, p := range all {
		if position >= p.size {
			position -= p.size
			continue
		}
		size := min(p.size-position, limit)
		if p.data != nil {
			return part{data: p.data[position:][:size], size: size}
		}
		return part{file: p.file, offset: p.offset + position, size: size}
	}
	return part{}
}
