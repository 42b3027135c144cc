package disks

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"unicode/utf16"
)

// This file reads and writes GUID partition tables (UEFI 2.10, chapter 5). The installer needs a fixed order of the writes, so that
// a disk has a valid table after a power cut at any moment.

const (
	mib        = 1 << 20
	entryCount = 128
	entrySize  = 128
	tableBytes = entryCount * entrySize
	nameUnits  = 36 // of UTF-16
)

// guid has its bytes in the order of its text.
type guid [16]byte

func parseGUID(text string) (g guid) {
	b, _ := hex.DecodeString(strings.ReplaceAll(text, "-", "")) // a different kind of ID gives zeros
	copy(g[:], b)
	return g
}

func (g guid) String() string {
	h := hex.EncodeToString(g[:])
	return strings.Join([]string{h[:8], h[8:12], h[12:16], h[16:20], h[20:]}, "-")
}

// swapped converts between the order of the text and the order on the disk.
func (g guid) swapped() guid {
	slices.Reverse(g[:4])
	slices.Reverse(g[4:6])
	slices.Reverse(g[6:8])
	return g
}

// The types of partitions.
var (
	typeBIOS  = parseGUID("21686148-6449-6e6f-744e-656564454649")
	typeEFI   = parseGUID("c12a7328-f81f-11d2-ba4b-00a0c93ec93b")
	typeLinux = parseGUID("0fc63daf-8483-4772-8e79-3d69d8477de4")
	typeRAID  = parseGUID("a19d880f-05fc-4d3b-a006-743f0f84911e")
	typeSwap  = parseGUID("0657fd6d-a4ab-43c4-84e5-0933c84b4f4f")
)

// Partition is an entry of a partition table.
type Partition struct {
	Number      int
	Start, Size int64 // bytes
	Type, ID    guid
	Name        string
	Attributes  uint64
	Content     Signature
	array       string // the level and the size of the RAID of a member, such as "+raid1x2"
}

// Signature is what blkid finds on a device.
type Signature struct{ Type, UUID, Table string }

// header is the header of a table. The numbers of blocks are those of the disk's sector size.
type header struct {
	Magic                             [8]byte
	Revision, Size, CRC, _            uint32
	This, Other, FirstFree, LastFree  uint64
	ID                                guid
	Entries                           uint64
	EntryCount, EntrySize, EntriesCRC uint32
}

type entry struct {
	Type, ID                guid
	First, Last, Attributes uint64
	Name                    [nameUnits]uint16
}

var gptMagic = [8]byte([]byte("EFI PART"))

func (h header) checksum() uint32 {
	h.CRC = 0
	return crc32.ChecksumIEEE(encode(h))
}

func encode(v any) []byte {
	b, err := binary.Append(nil, binary.LittleEndian, v)
	if err != nil {
		panic(err) // a bug: the types have a fixed size
	}
	return b
}

// table is a valid copy of a partition table.
type table struct {
	id         guid
	partitions []Partition
}

// readTable returns the copy of the table whose header is at an offset, if the copy is valid and has the usual size.
func readTable(r io.ReaderAt, d Disk, offset int64) (t table, ok bool) {
	var h header
	if binary.Read(io.NewSectionReader(r, offset, d.Sector), binary.LittleEndian, &h) != nil ||
		h.Magic != gptMagic || h.CRC != h.checksum() || h.EntryCount != entryCount || h.EntrySize != entrySize {
		return t, false
	}
	raw, entries := make([]byte, tableBytes), [entryCount]entry{}
	if _, err := r.ReadAt(raw, int64(h.Entries)*d.Sector); err != nil || crc32.ChecksumIEEE(raw) != h.EntriesCRC ||
		binary.Read(bytes.NewReader(raw), binary.LittleEndian, &entries) != nil {
		return t, false
	}
	t.id = h.ID.swapped()
	for i, e := range entries {
		if e.Type != (guid{}) {
			name, _, _ := strings.Cut(string(utf16.Decode(e.Name[:])), "\x00")
			t.partitions = append(t.partitions, Partition{
				Number: i + 1, Start: int64(e.First) * d.Sector, Size: int64(e.Last-e.First+1) * d.Sector, Type: e.Type.swapped(), ID: e.ID.swapped(), Name: name,
				Attributes: e.Attributes,
			})
		}
	}
	return t, true
}

// encodeTable returns the first and the last MiB of a disk with the table. New partitions use neither of them, so the zeros around
// the table erase boot code and the signatures of RAID, LVM and file systems on the whole disk.
func encodeTable(d Disk, t table) (first, last []byte) {
	var entries [entryCount]entry
	for _, p := range t.partitions {
		e := &entries[p.Number-1]
		*e = entry{Type: p.Type.swapped(), ID: p.ID.swapped(), First: uint64(p.Start / d.Sector), Last: uint64((p.Start+p.Size)/d.Sector - 1)}
		e.Attributes = p.Attributes
		copy(e.Name[:], utf16.Encode([]rune(p.Name)))
	}
	raw, end, blocks := encode(entries), uint64(d.Size/d.Sector-1), uint64(tableBytes/d.Sector)
	h := header{
		Magic: gptMagic, Revision: 1 << 16, Size: uint32(binary.Size(header{})), This: 1, Other: end, FirstFree: 2 + blocks, LastFree: end - blocks - 1,
		ID: t.id.swapped(), Entries: 2, EntryCount: entryCount, EntrySize: entrySize, EntriesCRC: crc32.ChecksumIEEE(raw),
	}
	first, last = make([]byte, mib), make([]byte, mib)
	copy(first[446:], []byte{0, 0, 2, 0, 0xee, 0xff, 0xff, 0xff, 1, 0, 0, 0}) // the protective MBR
	if d.active {
		first[446] = 0x80
	}
	binary.LittleEndian.PutUint32(first[458:], uint32(min(end, 1<<32-1)))
	copy(first[510:], []byte{0x55, 0xaa})
	h.CRC = h.checksum()
	copy(first[d.Sector:], encode(h))
	copy(first[2*d.Sector:], raw)

	h.This, h.Other, h.Entries = end, 1, end-blocks
	h.CRC = h.checksum()
	copy(last[mib-d.Sector:], encode(h))
	copy(last[mib-d.Sector-tableBytes:], raw)
	return first, last
}

// medium is an open disk.
type medium interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// write is a write that reaches the disk before the next write begins.
type write struct {
	offset int64
	data   []byte
}

// writeTable replaces the table. The valid copy is replaced last.
func writeTable(m medium, d Disk, t table) error {
	first, last := encodeTable(d, t)
	for _, p := range t.partitions { // a person may have placed a preserved partition close to a table
		first = first[:min(int64(len(first)), p.Start)]
		last = last[max(0, int64(len(last))-(d.Size-p.Start-p.Size)):]
	}
	writes := []write{{0, first}, {d.Size - int64(len(last)), last}}
	if _, ok := readTable(m, d, d.Sector); ok {
		slices.Reverse(writes)
	} else if _, ok := readTable(m, d, d.Size-d.Sector); !ok {
		// On an empty disk, the backup header alone is a valid table without partitions. A disk writes one sector completely or not
		// at all, so the next installation recognizes the disk.
		_, empty := encodeTable(d, table{id: t.id})
		writes = slices.Insert(writes, 0, write{d.Size - mib, empty})
	}
	return writeAll(m, writes)
}

// amendTable replaces the table of a disk in use. The boot code and all other sectors stay.
func amendTable(m medium, d Disk, t table) error {
	first, last := encodeTable(d, t)
	length := d.Sector + tableBytes
	writes := []write{{d.Sector, first[d.Sector:][:length]}, {d.Size - length, last[mib-length:]}}
	if _, ok := readTable(m, d, d.Sector); ok {
		slices.Reverse(writes)
	}
	return writeAll(m, writes)
}

func writeAll(m medium, writes []write) error {
	for _, w := range writes {
		if _, err := m.WriteAt(w.data, w.offset); err != nil {
			return err
		}
		if err := m.Sync(); err != nil {
			return err
		}
	}
	return nil
}
