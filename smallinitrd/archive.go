package smallinitrd

import (
	"bytes"
	"path"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// archive is a cpio archive for the kernel, in memory.
type archive struct {
	buffer bytes.Buffer
	cpio   *cpio.Writer
	dirs   map[string]bool
}

func newArchive() *archive {
	a := &archive{dirs: map[string]bool{".": true}}
	a.cpio = cpio.NewWriter(&a.buffer)
	return a
}

// add adds a file after its directories, because the kernel does not create missing directories. The content of a symbolic
// link is the target. Errors are impossible: the archive is in memory, and the header has the size of the content.
func (a *archive) add(name string, mode cpio.FileMode, content []byte) {
	if dir := path.Dir(name); !a.dirs[dir] {
		a.dirs[dir] = true
		a.add(dir, cpio.TypeDir|0o755, nil)
	}
	_ = a.cpio.WriteHeader(&cpio.Header{Name: name, Mode: mode, Links: 1, Size: int64(len(content))})
	_, _ = a.cpio.Write(content)
}

// compress ends and compresses the archive.
func (a *archive) compress(withZstd bool) ([]byte, error) {
	if err := a.cpio.Close(); err != nil {
		return nil, err
	}
	if withZstd {
		w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
		if err != nil {
			return nil, err
		}
		defer w.Close()
		return w.EncodeAll(a.buffer.Bytes(), nil), nil
	}
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err == nil {
		_, err = w.Write(a.buffer.Bytes())
	}
	if err == nil {
		err = w.Close()
	}
	return out.Bytes(), err
}
