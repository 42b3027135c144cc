package hardware

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/clustervision/luna/plan"
)

// The types of structures in the SMBIOS specification (DMTF DSP0134).
const (
	typeProcessor = 4
	typeMemory    = 17
	typeEnd       = 127
)

// structure is an entry of the SMBIOS table.
type structure struct {
	fields  []byte // with the header
	strings []string
}

// structures splits the table. A damaged structure ends the list.
func structures(table []byte) (all []structure) {
	const header = 4
	for len(table) >= header && table[0] != typeEnd && table[1] >= header && int(table[1]) <= len(table) {
		texts, rest, complete := bytes.Cut(table[table[1]:], []byte{0, 0})
		if !complete {
			break
		}
		all = append(all, structure{table[:table[1]], strings.Split(string(texts), "\x00")})
		table = rest
	}
	return all
}

// number returns a field, or 0 if the structure is from an earlier version of the specification.
func (s structure) number(offset, size int) int64 {
	var value [4]byte
	if offset+size <= len(s.fields) {
		copy(value[:], s.fields[offset:offset+size])
	}
	return int64(binary.LittleEndian.Uint32(value[:]))
}

// text returns the string whose number is in a field.
func (s structure) text(offset int) string {
	if n := int(s.number(offset, 1)); n > 0 && n <= len(s.strings) {
		return words(s.strings[n-1])
	}
	return ""
}

// processorName is for arm64, where the kernel knows only the numbers of the model.
func processorName(table []structure) string {
	const version = 0x10
	for _, s := range table {
		if s.fields[0] == typeProcessor && s.text(version) != "" {
			return s.text(version)
		}
	}
	return ""
}

// The offsets in a structure of typeMemory.
const (
	memorySize, memorySlot, memoryBank, memoryType   = 0x0c, 0x10, 0x11, 0x12
	memorySpeed, memoryExtendedSize, memoryUsedSpeed = 0x15, 0x1c, 0x20
)

var memoryTypes = map[int64]string{0x18: "DDR3", 0x1a: "DDR4", 0x1e: "LPDDR4", 0x1f: "persistent", 0x20: "HBM", 0x21: "HBM2", 0x22: "DDR5", 0x23: "LPDDR5", 0x24: "HBM3"}

// dimms returns the installed memory modules. The vendor is left out, because equal machines have modules of several vendors.
func dimms(table []structure) (parts []plan.HardwarePart) {
	const flash, unknown = 0x09, 0xffff
	slots := map[string]int{}
	for _, s := range table {
		if s.fields[0] == typeMemory {
			slots[s.text(memorySlot)]++
		}
	}
	for _, s := range table {
		if s.fields[0] != typeMemory || s.number(memorySize, 2) == 0 || s.number(memoryType, 1) == flash {
			continue
		}
		name, slot := cmp.Or(memoryTypes[s.number(memoryType, 1)], "RAM"), s.text(memorySlot)
		if speed := cmp.Or(s.number(memoryUsedSpeed, 2), s.number(memorySpeed, 2)); speed != 0 && speed != unknown {
			name += fmt.Sprintf(" %d MT/s", speed)
		}
		if slots[slot] > 1 { // some boards number the slots of each channel from 0
			slot = strings.TrimSpace(s.text(memoryBank) + " " + slot)
		}
		parts = add(parts, name, s.moduleSize(), slot)
	}
	return parts
}

// moduleSize returns the bytes of a memory module, or 0 if the size is unknown.
func (s structure) moduleSize() int64 {
	const unknown, extended, inKiB = 0xffff, 0x7fff, 0x8000
	switch size := s.number(memorySize, 2); {
	case size == unknown:
		return 0
	case size == extended:
		return s.number(memoryExtendedSize, 4) << 20
	case size&inKiB != 0:
		return (size &^ inKiB) << 10
	default:
		return size << 20
	}
}
