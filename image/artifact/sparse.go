package artifact

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	// sparseBlock is the size of blocks that are tested for zeros. Another value would change the hash of
	// artifacts.
	sparseBlock = 4096
	// minUnreportedHole is the size from which a hole is searched if the file system reports no holes, as NFS
	// before version 4.2. For smaller holes reading the file twice is not worth the time.
	minUnreportedHole = 64 << 20
	// maxExtents limits the map of a fragmented file. archive/tar reads at most 1 MiB.
	maxExtents = 20000
)

type extent struct{ off, length int64 }

// sparseMap lists the extents with data of a file with holes.
type sparseMap struct {
	size int64
	data []extent
}

// findSparse returns the map of a sparse file, or nil for a file without holes. The file system only reports
// where to search. A block is a hole if all bytes are zero, because file systems report different holes for the
// same content, and the artifact must be the same.
func findSparse(f *os.File, st *unix.Stat_t) (*sparseMap, error) {
	fd, size := int(f.Fd()), st.Size
	hole, err := unix.Seek(fd, 0, unix.SEEK_HOLE)
	if errors.Is(err, unix.EINVAL) || err == nil && hole >= size && size-st.Blocks*512 < minUnreportedHole {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m := &sparseMap{size: size}
	buf := make([]byte, 64*sparseBlock)
	for at := int64(0); at < size; {
		data, err := unix.Seek(fd, at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			break
		} else if err != nil {
			return nil, err
		}
		end, err := unix.Seek(fd, data, unix.SEEK_HOLE)
		if err != nil {
			return nil, err
		}
		// Read whole blocks, because an extent may start inside of a block.
		at = max(at, data-data%sparseBlock)
		end = min(size, end+(-end&(sparseBlock-1)))
		for at < end {
			n, err := f.ReadAt(buf[:min(int64(len(buf)), end-at)], at)
			if n == 0 || err != nil && err != io.EOF {
				return nil, errors.Join(errChanged, err)
			}
			for block := range slices.Chunk(buf[:n], sparseBlock) {
				if !allZero(block) {
					m.add(at, int64(len(block)))
				}
				at += int64(len(block))
			}
		}
	}
	if len(m.data) == 1 && m.data[0] == (extent{0, size}) {
		return nil, nil // compressed by the file system, not sparse
	}
	m.coalesce()
	return m, nil
}

// add adds an extent, or extends the last extent.
func (m *sparseMap) add(off, length int64) {
	length = min(length, m.size-off)
	if n := len(m.data); n > 0 && m.data[n-1].off+m.data[n-1].length == off {
		m.data[n-1].length += length
		return
	}
	m.data = append(m.data, extent{off, length})
}

// coalesce turns small holes into data, until the map has at most maxExtents extents.
func (m *sparseMap) coalesce() {
	for gap := int64(2 * sparseBlock); len(m.data) > maxExtents; gap *= 2 {
		kept := m.data[:1]
		for _, e := range m.data[1:] {
			if last := &kept[len(kept)-1]; e.off-(last.off+last.length) < gap {
				last.length = e.off + e.length - last.off
			} else {
				kept = append(kept, e)
			}
		}
		m.data = kept
	}
}

// text encodes the map: decimal numbers in lines, padded to a block of the tar.
func (m *sparseMap) text() []byte {
	data := m.data
	if n := len(data); n == 0 || data[n-1].off+data[n-1].length < m.size {
		data = append(slices.Clip(data), extent{m.size, 0}) // GNU tar marks a hole at the end like this
	}
	b := fmt.Appendf(nil, "%d\n", len(data))
	for _, e := range data {
		b = fmt.Appendf(b, "%d\n%d\n", e.off, e.length)
	}
	return append(b, make([]byte, padding(int64(len(b))))...)
}

func (m *sparseMap) reader(f io.ReaderAt) io.Reader {
	parts := make([]io.Reader, len(m.data))
	for i, e := range m.data {
		parts[i] = io.NewSectionReader(f, e.off, e.length)
	}
	return io.MultiReader(parts...)
}

// writeSparseHeader writes the header and the map of a sparse file in GNU tar's sparse format 1.0. It returns
// the number of data bytes that must follow. tw writes to w.
func writeSparseHeader(tw *tar.Writer, w io.Writer, hdr *tar.Header, m *sparseMap) (data int64, err error) {
	for _, e := range m.data {
		data += e.length
	}
	text := m.text()
	// tar.Writer ignores records with this prefix. So the header is encoded with an alias first.
	const name, alias = "GNU.sparse.", "\x01NU.sparse."
	h := *hdr
	h.Size = int64(len(text)) + data
	h.PAXRecords = map[string]string{alias + "major": "1", alias + "minor": "0", alias + "realsize": strconv.FormatInt(m.size, 10)}
	maps.Copy(h.PAXRecords, hdr.PAXRecords)
	var out bytes.Buffer
	if err := errors.Join(tw.Flush(), tar.NewWriter(&out).WriteHeader(&h)); err != nil {
		return 0, err
	}
	_, err = w.Write(append(bytes.ReplaceAll(out.Bytes(), []byte(alias), []byte(name)), text...))
	return data, err
}

// padding returns the number of zeros between n bytes and the next block of the tar.
func padding(n int64) int64 { return -n & 511 }

var zeros [sparseBlock]byte

// allZero reports whether a block has only zeros.
func allZero(b []byte) bool { return bytes.Equal(b, zeros[:len(b)]) }
