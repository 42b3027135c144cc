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
	names  map[string]bool
}

func newArchive() *archive {
	a := &archive{names: map[string]bool{".": true}}
	a.cpio = cpio.NewWriter(&a.buffer)
	return a
}

// add adds a new file after its directories, because the kernel does not create missing directories. The content of a symbolic
// link is the target. Errors are impossible: the archive is in memory, and the header has the size of the content.
func (a *archive) add(name string, mode cpio.FileMode, content []byte) {
	if a.names[name] {
		return
	}
	a.names[name] = true
	a.add(path.Dir(name), cpio.TypeDir|0o755, nil)
	_ = a.cpio.WriteHeader(&cpio.Header{Name: name, Mode: mode, Links: 1, Size: int64(len(content))})
	_, _ = a.cpio.Write(content)
}

// compressor compresses archives with zstd or gzip.
type compressor struct {
	withZstd bool
	fast     bool          // for a large archive, for which the best compression takes too long
	zstd     *zstd.Encoder // is used for all archives, because its tables have tens of megabytes
}

// compress ends and compresses an archive.
func (c *compressor) compress(a *archive) (_ []byte, err error) {
	if err := a.cpio.Close(); err != nil {
		return nil, err
	}
	zstdLevel, gzipLevel := zstd.SpeedBestCompression, 8 // level 9 of gzip takes three times as long, and saves 0.4 %
	if c.fast {
		zstdLevel, gzipLevel = zstd.SpeedBetterCompression, gzip.DefaultCompression
	}
	if c.withZstd {
		if c.zstd == nil {
			if c.zstd, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstdLevel), zstd.WithEncoderConcurrency(1)); err != nil {
				return nil, err
			}
		}
		return c.zstd.EncodeAll(a.buffer.Bytes(), nil), nil
	}
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzipLevel)
	if err == nil {
		_, err = w.Write(a.buffer.Bytes())
	}
	if err == nil {
		err = w.Close()
	}
	return out.Bytes(), err
}
