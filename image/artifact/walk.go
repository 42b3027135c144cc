package artifact

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Member is a file of any type in an artifact.
type Member struct {
	*tar.Header
	Xattrs map[string][]byte // by name, with the ACLs
	// Extents has the offset and the length of each part with data. A file without holes has one extent.
	Extents [][2]int64
	Data    io.Reader // the extents, without the holes between them
}

// Walk calls visit for each member of an artifact. A directory comes before its files. Walk does not verify the hash of the
// artifact.
func Walk(r io.Reader, visit func(Member) error) error {
	in, err := zstd.NewReader(r)
	if err != nil {
		return fmt.Errorf("start the decompressor: %w", err)
	}
	defer in.Close()
	for {
		t := newTarReader(in) // a reader cannot continue after a sparse file
		hdr, sparse, err := t.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return tarError(err)
		}
		if sparse == nil {
			sparse = &sparseMap{data: []extent{{0, hdr.Size}}}
		}
		m, size := Member{Header: hdr, Xattrs: map[string][]byte{}}, int64(0)
		for _, e := range sparse.data {
			m.Extents, size = append(m.Extents, [2]int64{e.off, e.length}), size+e.length
		}
		for key, value := range hdr.PAXRecords {
			if name, ok := strings.CutPrefix(key, xattrKey); ok && keepXattr(unescapeKey(name)) {
				m.Xattrs[unescapeKey(name)] = []byte(value)
			}
		}
		data := &io.LimitedReader{R: in, N: size}
		m.Data = data
		if err := visit(m); err != nil {
			return fmt.Errorf("/%s: %w", hdr.Name, err)
		}
		if _, err := io.CopyN(io.Discard, in, data.N+padding(size)); err != nil {
			return tarError(err)
		}
	}
}
