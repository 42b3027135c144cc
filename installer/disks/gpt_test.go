package disks

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// memoryDisk loses its power after a number of changed sectors. backward reverses the order of the sectors in a write.
type memoryDisk struct {
	data     []byte
	left     int
	backward bool
}

var errPower = errors.New("power cut")

func (m *memoryDisk) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(m.data).ReadAt(p, at)
}
func (m *memoryDisk) Sync() error { return nil }

func (m *memoryDisk) WriteAt(p []byte, at int64) (int, error) {
	for i := 0; i < len(p); i += 512 {
		from := i
		if m.backward {
			from = len(p) - 512 - i
		}
		if sector := m.data[int(at)+from:][:512]; !bytes.Equal(sector, p[from:from+512]) {
			if m.left--; m.left < 0 {
				return 0, errPower
			}
			copy(sector, p[from:])
		}
	}
	return len(p), nil
}

// TestPowerCutDuringPartitioning cuts the power after each sector. The next boot must find an empty or an own disk, with the kept
// partition if the disk had one.
func TestPowerCutDuringPartitioning(t *testing.T) {
	disk := Disk{Name: "a", Size: 6 * mib, Sector: 512}
	part := func(number int, start int64) Partition {
		return Partition{Number: number, Start: start * mib, Size: mib, Type: typeLinux, ID: newID(owner, "x"), Name: "luna keep ext4 /x"}
	}
	preserved := part(9, 3)
	before := &memoryDisk{data: make([]byte, disk.Size), left: 1000}
	for round, next := range [][]Partition{{part(1, 1), preserved}, {part(1, 2), part(5, 4), preserved}} {
		for cut, err := 0, errPower; err != nil; cut++ {
			var m *memoryDisk
			for _, backward := range []bool{true, false} {
				m = &memoryDisk{slices.Clone(before.data), cut, backward}
				err = writeTable(m, disk, table{newID(owner, "table"), next})
				found := disk
				if err := inspect(&found, m, owner, func(int64, int64) (Signature, error) { return Signature{}, nil }); err != nil {
					t.Fatal(err)
				}
				if found.Foreign != "" || round > 0 && !slices.Contains(found.Partitions, preserved) || err == nil && !slices.Equal(found.Partitions, next) {
					t.Fatalf("table %d, after %d sectors: foreign %q, partitions %v", round, cut, found.Foreign, found.Partitions)
				}
			}
			if err == nil {
				before = m
			}
		}
	}
}
