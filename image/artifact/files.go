package artifact

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"strings"

	"github.com/zeebo/blake3"
	"golang.org/x/sync/errgroup"
)

// FileState has all that an artifact stores about a file, except its time.
type FileState struct {
	Type     byte // as in a tar header
	Mode     int64
	UID, GID int
	Target   string // of a symbolic link
	Content  digest // of the data, or of the numbers of a device
	Xattrs   digest
}

// Differences names the properties in which two files differ. Files of different types differ only in their type.
func (f FileState) Differences(other FileState) (names []string) {
	if f.Type != other.Type {
		return []string{"type"}
	}
	note := func(name string, differs bool) {
		if differs {
			names = append(names, name)
		}
	}
	note("content", f.Content != other.Content)
	note("link", f.Target != other.Target)
	note("mode", f.Mode != other.Mode)
	note("owner", f.UID != other.UID || f.GID != other.GID)
	note("attributes", f.Xattrs != other.Xattrs)
	return names
}

// ReadFiles returns the files of the artifact in r by their absolute paths. Each hard link has the state of its file.
func ReadFiles(ctx context.Context, r io.Reader) (map[string]FileState, error) {
	decompress, stop, err := decompressor()
	if err != nil {
		return nil, err
	}
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	emitFrames := func(emit func([]byte) error) error { return readFrames(r, emit) }
	stream := &chunkReader{next: ordered(ctx, g, maxWorkers(), 2*maxWorkers(), emitFrames, decompress)}
	files := map[string]FileState{}
	g.Go(func() error {
		if err := readStates(newTarReader(stream), files); err != nil {
			return tarError(err)
		}
		_, err := io.Copy(io.Discard, stream) // returns the error of a missing trailer
		return err
	})
	return files, g.Wait()
}

func readStates(t *tarReader, files map[string]FileState) error {
	h := blake3.New()
	buf := make([]byte, smallFile)
	for {
		hdr, sparse, err := t.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name := path.Clean("/" + hdr.Name)
		if hdr.Typeflag == tar.TypeLink {
			files[name] = files[path.Clean("/"+hdr.Linkname)]
			continue
		}
		h.Reset()
		if err := t.writeContent(h, hdr, sparse, buf); err != nil {
			return err
		}
		files[name] = FileState{
			Type: hdr.Typeflag, Mode: hdr.Mode, UID: hdr.Uid, GID: hdr.Gid, Target: hdr.Linkname,
			Content: digest(h.Sum(nil)), Xattrs: xattrDigest(hdr),
		}
	}
}

// writeContent writes what identifies the content of the present entry. The map of a sparse file stands for its holes, which
// can have terabytes.
func (t *tarReader) writeContent(w io.Writer, hdr *tar.Header, sparse *sparseMap, buf []byte) (err error) {
	switch {
	case hdr.Typeflag != tar.TypeReg:
		_, err = fmt.Fprint(w, hdr.Devmajor, hdr.Devminor)
	case sparse == nil:
		_, err = io.CopyBuffer(w, t, buf)
	default:
		var size int64
		for _, e := range sparse.data {
			size += e.length
		}
		fmt.Fprint(w, *sparse)
		_, err = io.CopyN(w, t.in, size+padding(size))
		t.Reader = tar.NewReader((*headerCopier)(t)) // the old reader would skip the data again
	}
	return err
}

func xattrDigest(hdr *tar.Header) digest {
	maps.DeleteFunc(hdr.PAXRecords, func(key, _ string) bool { return !strings.HasPrefix(key, xattrKey) })
	return blake3.Sum256(fmt.Appendf(nil, "%q", hdr.PAXRecords)) // fmt sorts the keys
}
