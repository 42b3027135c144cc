package artifact

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// maxHeader limits the memory for the headers of one entry. The sparse map, the attributes and the name have at most
// 1 MiB each.
const maxHeader = 8 << 20

// tarReader reads the entries of a tar. For a sparse file it returns the map and the data separately. [tar.Reader] returns
// the holes as zeros, so a hole of 1 TiB would cost minutes of CPU time.
//
// [tar.Reader] reads the sparse map itself and does not return it. Therefore tarReader keeps a copy of the headers that
// [tar.Reader] has read. The sparse map is at the end of the headers.
type tarReader struct {
	*tar.Reader
	in      io.Reader
	headers []byte // of the entry that next returned last
	copying bool
}

func newTarReader(in io.Reader) *tarReader {
	t := &tarReader{in: in}
	t.Reader = tar.NewReader((*headerCopier)(t))
	return t
}

// headerCopier is the input of the [tar.Reader] in a tarReader.
type headerCopier tarReader

func (c *headerCopier) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	if c.copying {
		c.headers = append(c.headers, p[:n]...)
		if len(c.headers) > maxHeader {
			return n, corrupt("a header is too long")
		}
	}
	return n, err
}

// next returns the header of the next entry and, for a sparse file, its map. Before the next call, the content of a sparse
// file must be read by copySparse.
func (t *tarReader) next() (*tar.Header, *sparseMap, error) {
	t.headers, t.copying = t.headers[:0], true
	hdr, err := t.Next()
	t.copying = false
	if err != nil {
		return nil, nil, err
	}
	major, sparse := hdr.PAXRecords["GNU.sparse.major"]
	if !sparse {
		return hdr, nil, nil
	}
	if major != "1" || hdr.PAXRecords["GNU.sparse.minor"] != "0" || hdr.Typeflag != tar.TypeReg {
		return nil, nil, corrupt(hdr.Name + ": unknown format of a sparse file")
	}
	m, err := parseSparseMap(t.headers, hdr.Size)
	if err != nil {
		return nil, nil, corrupt(hdr.Name + ": wrong map of a sparse file")
	}
	return hdr, m, nil
}

// parseSparseMap parses the sparse map at the end of an entry's headers.
func parseSparseMap(headers []byte, size int64) (*sparseMap, error) {
	const block, magic = 512, 257
	start := len(headers) - block
	for start >= 0 && !bytes.HasPrefix(headers[start+magic:], []byte("ustar")) {
		start -= block
	}
	text := strings.Fields(strings.TrimRight(string(headers[start+block:]), "\x00"))
	numbers := make([]int64, len(text))
	for i := range text {
		var err error
		if numbers[i], err = strconv.ParseInt(text[i], 10, 64); err != nil {
			return nil, err
		}
	}
	if len(numbers) == 0 || len(numbers)%2 == 0 || numbers[0] != int64(len(numbers)/2) {
		return nil, fmt.Errorf("%d numbers", len(numbers))
	}
	m := &sparseMap{size: size}
	end := int64(0)
	for i := 1; i < len(numbers); i += 2 {
		e := extent{off: numbers[i], length: numbers[i+1]}
		if e.off < end || e.off > size || e.length < 0 || e.length > size-e.off {
			return nil, fmt.Errorf("data at %d+%d after %d of %d", e.off, e.length, end, size)
		}
		end = e.off + e.length
		m.data = append(m.data, e)
	}
	return m, nil
}

// copySparse writes the data of a sparse file to fd and leaves the holes.
func (u *unpacker) copySparse(fd int, m *sparseMap, t *tarReader, buf []byte) error {
	// Set the size first, because no write reaches a hole at the end of the file.
	if err := unix.Ftruncate(fd, m.size); err != nil {
		return fmt.Errorf("create a sparse file of %d bytes: %w", m.size, err)
	}
	total := int64(0)
	for _, e := range m.data {
		total += e.length
		if err := copyData(e, t.in, buf, fd, u.writeSparse); err != nil {
			return err
		}
	}
	if _, err := io.CopyN(io.Discard, t.in, padding(total)); err != nil {
		return tarError(err)
	}
	t.Reader = tar.NewReader((*headerCopier)(t)) // the old reader would skip the data again
	return nil
}

// writeSparse writes the blocks of b that are not zero. Pack stores small holes of a fragmented file as zeros.
func (u *unpacker) writeSparse(fd int, b []byte, off int64) error {
	for start := 0; start < len(b); {
		end := start
		for end < len(b) && !allZero(b[end:min(end+sparseBlock, len(b))]) {
			end = min(end+sparseBlock, len(b))
		}
		if err := u.writeAt(fd, b[start:end], off+int64(start)); err != nil {
			return err
		}
		start = end + sparseBlock
	}
	return nil
}
