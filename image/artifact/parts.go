package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	// partSize is the size of an encoded part: the length and the checksum.
	partSize = 12
	// keptLists is the number of lists of parts that a store keeps in memory. A list has 0.04 % of the size of its artifact.
	keptLists = 16
)

// partCutter splits artifacts into parts of 40 KiB on average. Heads with other values would find no common parts.
var partCutter = cutter{min: 8 << 10, max: 256 << 10, bits: 7}

// part identifies a piece of an artifact. The checksum can be weak, because Assemble verifies the SHA-256 of the result.
type part struct {
	length int64
	check  uint64
}

// Parts is the encoded list of the parts of an artifact, in order. The content decides where a part ends. So two artifacts
// have the same parts where they have the same bytes, in any format and at any offset.
type Parts []byte

// MaxParts returns the maximum length of the Parts of an artifact with this size.
func MaxParts(size int64) int64 { return (size/int64(partCutter.min) + 1) * partSize }

// all returns the offset of each part, and the part.
func (p Parts) all(yield func(int64, part) bool) {
	for offset := int64(0); len(p) >= partSize; p = p[partSize:] {
		next := part{int64(binary.LittleEndian.Uint32(p)), binary.LittleEndian.Uint64(p[4:])}
		if !yield(offset, next) {
			return
		}
		offset += next.length
	}
}

// partLists has the newest results of Store.Parts.
type partLists struct {
	lock chan struct{} // is full while a goroutine uses kept
	kept []partList
}

type partList struct {
	file  os.FileInfo
	parts Parts
}

// Parts returns the parts of an artifact. Only one call at a time reads an artifact, and the result stays in memory. So many
// requests cost no more than one. The caller must not change the result.
func (s *Store) Parts(ctx context.Context, sum string) (Parts, error) {
	select {
	case s.lists.lock <- struct{}{}:
		defer func() { <-s.lists.lock }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	f, err := os.Open(s.Path(sum))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	for _, l := range s.lists.kept {
		if l.file.Name() == sum && os.SameFile(l.file, info) && l.file.ModTime().Equal(info.ModTime()) {
			return l.parts, nil
		}
	}
	parts, err := listParts(ctx, f)
	if err != nil {
		return nil, fmt.Errorf("list the parts of an artifact: %w", err)
	}
	if s.lists.kept = append(s.lists.kept, partList{info, parts}); len(s.lists.kept) > keptLists {
		s.lists.kept = slices.Delete(s.lists.kept, 0, 1)
	}
	return parts, nil
}

func listParts(ctx context.Context, r io.Reader) (parts Parts, err error) {
	buf := make([]byte, 4*partCutter.max)
	var data []byte
	for end := false; !end; {
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		kept := copy(buf, data)
		n, err := io.ReadFull(r, buf[kept:])
		if end = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF); err != nil && !end {
			return nil, err
		}
		for data = buf[:kept+n]; len(data) >= partCutter.max || end && len(data) > 0; data = data[n:] {
			n = partCutter.first(data)
			parts = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(parts, uint32(n)), checksum(data[:n]))
		}
	}
	return parts, nil
}

// Assembly builds an artifact from the parts that other artifacts of the store have, and from downloaded parts.
type Assembly struct {
	// Missing is the number of bytes that must be downloaded.
	Missing int64

	store  *Store
	parts  Parts
	wanted map[part]int64 // number of occurrences of each part that is not found yet
	found  map[part]location
}

// location is the place of a part in the store.
type location struct {
	sum    string
	offset int64
}

// Assemble starts the assembly of an artifact with this size. The list may come from another head.
func (s *Store) Assemble(parts Parts, size int64) (*Assembly, error) {
	a := &Assembly{store: s, parts: parts, wanted: map[part]int64{}, found: map[part]location{}}
	for _, p := range parts.all {
		if p.length == 0 || p.length > int64(partCutter.max) {
			return nil, fmt.Errorf("the list of parts has a part of %d bytes", p.length)
		}
		a.wanted[p]++
		a.Missing += p.length
	}
	if a.Missing != size {
		return nil, fmt.Errorf("the list of parts describes %d bytes instead of %d", a.Missing, size)
	}
	return a, nil
}

// Search looks for missing parts in an artifact of the store.
func (a *Assembly) Search(ctx context.Context, sum string) error {
	parts, err := a.store.Parts(ctx, sum)
	for offset, p := range parts.all {
		if n := a.wanted[p]; n > 0 {
			a.found[p] = location{sum, offset}
			a.Missing -= n * p.length
			delete(a.wanted, p)
		}
	}
	return err
}

// Download writes a range of the new artifact to w.
type Download func(w io.Writer, offset, length int64) error

// Commit writes the artifact, and adds it to the store if its SHA-256 is sum. Commit downloads adjacent missing parts with
// one call. A part that is damaged in the store counts as missing. After an error the store is unchanged.
func (a *Assembly) Commit(ctx context.Context, sum string, download Download) error {
	draft, err := a.store.Create()
	if err != nil {
		return err
	}
	_, err = a.store.commit(draft, func() (string, error) {
		h := sha256.New()
		if err := a.write(ctx, io.MultiWriter(h, draft), download); err != nil {
			return "", err
		}
		if got := hex.EncodeToString(h.Sum(nil)); got != sum {
			return "", fmt.Errorf("%w: the hash is %s instead of %s", ErrMismatch, got, sum)
		}
		return sum, nil
	})
	return err
}

func (a *Assembly) write(ctx context.Context, w io.Writer, download Download) error {
	files := map[string]*os.File{}
	for _, l := range a.found {
		if _, tried := files[l.sum]; !tried {
			files[l.sum], _ = os.Open(a.store.Path(l.sum)) // nil if the artifact was removed
			defer files[l.sum].Close()
		}
	}
	var written, end int64
	buf := make([]byte, partCutter.max)
	for offset, p := range a.parts.all {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		end = offset + p.length
		l, data := a.found[p], buf[:p.length]
		if files[l.sum] == nil {
			continue
		}
		if _, err := files[l.sum].ReadAt(data, l.offset); err != nil || checksum(data) != p.check {
			continue
		}
		if written < offset {
			if err := download(w, written, offset-written); err != nil {
				return err
			}
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
		written = end
	}
	if written < end {
		return download(w, written, end-written)
	}
	return nil
}
