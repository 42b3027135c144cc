package disks

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/released"
)

// prober returns the signature in a part of a disk.
type prober func(offset, size int64) (Signature, error)

// inspectDevice reads the content of a disk. It opens the disk only for reading, and assembles no array.
func inspectDevice(ctx context.Context, d Disk, owner string) Disk {
	f, err := os.Open(d.device())
	if err == nil {
		defer f.Close()
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // writes to partitions do not update the cache of the disk
		err = inspect(&d, f, owner, func(offset, size int64) (Signature, error) { return blkid(ctx, d.device(), offset, size) })
	}
	if err != nil {
		d.Unusable = "cannot be read: " + err.Error()
	}
	return d
}

// inspect sets the fields of a disk that describe its content.
func inspect(d *Disk, r io.ReaderAt, owner string, probe prober) error {
	d.Inspected = true
	whole, err := probe(0, d.Size)
	if err != nil {
		return err
	}
	t, hasTable := readTable(r, *d, d.Sector)
	if !hasTable && isBlankOrProtective(r) {
		t, hasTable = readTable(r, *d, d.Size-d.Sector)
	}
	for i, p := range t.partitions {
		t.partitions[i].Content, err = probe(p.Start, p.Size)
		if err != nil && p.ID.belongsTo(owner) {
			return err
		}
		if t.partitions[i].Content.Type == raidMember {
			t.partitions[i].array = arrayOf(r, p)
		}
	}
	d.classify(owner, t, whole)
	if hasTable || d.Foreign != "" {
		return nil
	}
	d.Foreign, err = unknownData(r, d.Size)
	return err
}

// arrayOf reads the level and the number of disks from the superblock of a RAID member in version 1.2 (struct mdp_superblock_1).
func arrayOf(r io.ReaderAt, p Partition) string {
	const offset, magic = 4096, 0xa92b4efc
	var super struct {
		Magic uint32
		_     [68]byte
		Level int32
		_     [16]byte
		Disks uint32
	}
	if binary.Read(io.NewSectionReader(r, p.Start+offset, mib), binary.LittleEndian, &super) != nil || super.Magic != magic {
		return ""
	}
	return fmt.Sprint("+raid", super.Level, "x", super.Disks)
}

// classify divides the content of a disk into own partitions and foreign data. A disk without a table has an empty t.
func (d *Disk) classify(owner string, t table, whole Signature) {
	d.present = t
	d.whole = whole
	d.Partitions = nil
	d.others = nil
	var foreign []string
	for _, p := range t.partitions {
		if p.ID.belongsTo(owner) {
			d.Partitions = append(d.Partitions, p)
		} else if id, ok := p.markFor(owner); ok {
			p.ID = id
			d.others = append(d.others, p)
		} else {
			foreign = append(foreign, strings.TrimSpace(size(p.Size)+" "+p.Content.Type))
		}
	}
	d.record = recordOf(t.id)
	if !t.id.belongsTo(owner) {
		d.record.request = 0 // each owner has its own requests
	}
	switch {
	case whole.Type != "":
		d.Foreign = "the signature " + whole.Type
	case d.others != nil:
		d.Foreign = "the file systems of " + released.OtherOwner
	case foreign != nil:
		d.Foreign = "foreign partitions: " + strings.Join(foreign[:min(len(foreign), 4)], ", ")
	case t.id.belongsTo(owner) && whole.Table != "dos", t.id == guid{} && whole.Table == "":
		d.Foreign = ""
	default:
		d.Foreign = strings.TrimSpace("a partition table " + whole.Table)
	}
}

// isBlankOrProtective reports whether the first sector permits the use of the backup table. Otherwise a program has replaced the table.
func isBlankOrProtective(r io.ReaderAt) bool {
	sector := make([]byte, 512)
	_, err := r.ReadAt(sector, 0)
	return err == nil && (isBlank(sector) || sector[450] == 0xee && sector[510] == 0x55)
}

// isBlank reports whether data looks like a disk that was never written. Some SSDs return ones.
func isBlank(data []byte) bool {
	return bytes.Count(data, []byte{0}) == len(data) || bytes.Count(data, []byte{0xff}) == len(data)
}

// unknownData looks for data without a signature: at both ends of a disk, and in samples between them.
func unknownData(r io.ReaderAt, diskSize int64) (string, error) {
	const sample, samples, edge = 64 << 10, 64, 2 * mib
	var offsets []int64
	for at := int64(0); at < edge; at += sample {
		offsets = append(offsets, at, diskSize-at-sample)
	}
	for i := range int64(samples) {
		offsets = append(offsets, diskSize/samples*i&^(mib-1))
	}
	slices.Sort(offsets)
	data := make([]byte, sample)
	for _, at := range offsets {
		n, err := r.ReadAt(data, max(at, 0))
		if err != nil && !errors.Is(err, io.EOF) {
			return "", err
		}
		if !isBlank(data[:n]) {
			return "data without a signature at " + size(at), nil
		}
	}
	return "", nil
}

// blkid probes a part of a device, without the cache and without the partitions of the kernel.
func blkid(ctx context.Context, device string, offset, length int64) (s Signature, _ error) {
	out, err := exec.CommandContext(ctx, "blkid", "-p", "-o", "export", "-O", fmt.Sprint(offset), "-S", fmt.Sprint(length), device).CombinedOutput()
	switch exit := (*exec.ExitError)(nil); {
	case errors.As(err, &exit) && exit.ExitCode() == 2 && len(out) == 0: // nothing was found
		return s, nil
	case errors.As(err, &exit) && exit.ExitCode() == 8:
		return Signature{Type: "of several file systems"}, nil
	case err != nil:
		return s, fmt.Errorf("blkid: %w: %s", err, printable(out))
	}
	values := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[name] = value
	}
	return Signature{Type: values["TYPE"], UUID: values["UUID"], Table: values["PTTYPE"]}, nil
}
