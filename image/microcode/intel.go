package microcode

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/clustervision/luna/internal/sendfile"
)

// Intel's file is a sequence of updates. An update has a header, data, and an optional table of further CPUs. The format is that
// of arch/x86/kernel/cpu/microcode/intel.c in Linux.
const (
	intelHeaderSize = 48
	oldDataSize     = 2000 // of an update whose header has no sizes
	tableHeaderSize = 20
	tableEntrySize  = 12
	maxTableSize    = 64 << 10
)

type intelHeader struct {
	Version, Revision, Date, Signature, Checksum, Loader, Platforms, DataSize, TotalSize uint32
}

// update is an update in Intel's file.
type update struct {
	header intelHeader
	table  string // the entries of the table of further CPUs
}

// intelUpdates returns the updates for the named CPUs, in their order. The kernel selects the revision.
func intelUpdates(file *io.SectionReader, names []string) (selected sendfile.Parts, _ error) {
	seen := map[update]bool{} // the files of several steppings can have the same update
	for at := int64(0); at < file.Size(); {
		u, err := readUpdate(io.NewSectionReader(file, at, file.Size()-at))
		if err != nil {
			return nil, err
		}
		size := int64(u.header.TotalSize)
		if !seen[u] && u.isFor(names) {
			seen[u] = true
			selected = append(selected, rangeOf(file, at, size)...)
		}
		at += size
	}
	return selected, nil
}

// readUpdate reads the first update without its data.
func readUpdate(r *io.SectionReader) (update, error) {
	var h intelHeader
	if err := binary.Read(r, binary.LittleEndian, &h); err != nil {
		return update{}, err
	}
	if h.DataSize == 0 {
		h.DataSize = oldDataSize
		h.TotalSize = intelHeaderSize + oldDataSize
	}
	tableStart := intelHeaderSize + int64(h.DataSize)
	tableSize := int64(h.TotalSize) - tableStart
	switch {
	case h.Version != 1, h.Loader != 1, int64(h.TotalSize) > r.Size():
		return update{}, errFormat
	case tableSize == 0:
		return update{header: h}, nil
	case tableSize < tableHeaderSize, tableSize > maxTableSize:
		return update{}, errFormat
	}
	table := make([]byte, tableSize)
	if _, err := r.ReadAt(table, tableStart); err != nil {
		return update{}, err
	}
	count := int64(binary.LittleEndian.Uint32(table))
	if tableSize != tableHeaderSize+count*tableEntrySize {
		return update{}, errFormat
	}
	return update{h, string(table[tableHeaderSize:])}, nil
}

// isFor reports whether the update is for one of the named CPUs.
func (u update) isFor(names []string) bool {
	for entry := range slices.Chunk([]byte(u.table), tableEntrySize) {
		if matches(binary.LittleEndian.Uint32(entry), binary.LittleEndian.Uint32(entry[4:]), names) {
			return true
		}
	}
	return matches(u.header.Signature, u.header.Platforms, names)
}

// matches reports whether one of the named CPUs has the CPUID signature and one of the platforms. An update without platforms
// counts for all platforms.
func matches(signature, platforms uint32, names []string) bool {
	family := signature >> 8 & 0xf
	if family == 0xf {
		family += signature >> 20 & 0xff
	}
	model := signature >> 4 & 0xf
	if family >= 6 {
		model |= signature >> 12 & 0xf0
	}
	isNamed := func(platform uint32) bool {
		return slices.Contains(names, Intel(family, model, signature&0xf, platform))
	}
	for flag := uint32(1); flag <= 0x80; flag <<= 1 {
		if (platforms == 0 || platforms&flag != 0) && isNamed(flag) {
			return true
		}
	}
	return isNamed(0)
}
