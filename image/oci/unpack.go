package oci

import (
	"archive/tar"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/apex/log"
	securejoin "github.com/cyphar/filepath-securejoin"
	umoci "github.com/opencontainers/umoci/oci/layer"
	"golang.org/x/sys/unix"
)

const (
	xattrKey     = "SCHILY.xattr."
	capabilities = "security.capability"
	label        = "security.selinux"
	// progressInterval is the minimum time between two progress reports.
	progressInterval = 100 * time.Millisecond
)

// umoci has only a global logger. Its relevant warning is about lost attributes, which are an error here.
func init() { log.SetLevel(log.ErrorLevel) }

// Unpack applies the layers to the empty directory imageDir, and verifies their digests. No entry is written outside of the
// image directory: names and symbolic links are resolved as in a chroot. Other users must not have access to the image directory meanwhile.
// progress receives the read and the total number of bytes. After an error the image directory is useless.
func (i *Image) Unpack(ctx context.Context, imageDir string, progress func(done, total int64)) error {
	if os.Geteuid() != 0 {
		return errors.New("only root can set the owners of files: run the agent as root")
	}
	u := &unpacker{imageDir: imageDir, plain: i.plain, meter: meter{report: progress}}
	for _, l := range i.layers {
		u.meter.total += l.size
	}
	// Most images have no entry for the root. This entry also removes an inherited ACL.
	if err := umoci.NewTarExtractor(nil).UnpackEntry(imageDir, implied("."), nil); err != nil {
		return err
	}
	for n, l := range i.layers {
		err := u.layer(ctx, l)
		if stopped, ok := errors.AsType[*downloadError](err); ok {
			err = stopped // the present file is not the cause
		} else if _, corrupt := errors.AsType[flate.CorruptInputError](err); corrupt || errors.Is(err, gzip.ErrChecksum) || errors.Is(err, tar.ErrHeader) {
			err = fmt.Errorf("the data is damaged: %w", err)
		} else if errors.Is(err, io.ErrUnexpectedEOF) {
			err = fmt.Errorf("the data is incomplete: %w", err)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && i.plain:
			return err
		case err != nil:
			return fmt.Errorf("layer %d of %d: %w", n+1, len(i.layers), err)
		}
	}
	progress(u.meter.total, u.meter.total)
	return nil
}

type unpacker struct {
	imageDir string
	plain    bool
	meter    meter
	acls     []textACL // of the present layer
	dir      string    // of the previous entry
}

// implied returns the entry for a directory that has none.
func implied(name string) *tar.Header {
	return &tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: 0o755, ModTime: time.Unix(0, 0)}
}

// implyDirectory creates a missing directory with its parents. umoci would use the umask of the agent and the present time.
func (u *unpacker) implyDirectory(extractor *umoci.TarExtractor, name string) error {
	file, err := u.find(name)
	if err == nil {
		_, err = os.Lstat(file)
	}
	if !errors.Is(err, fs.ErrNotExist) || name == "." {
		return nil // umoci reports other errors
	}
	if err := u.implyDirectory(extractor, path.Dir(name)); err != nil {
		return err
	}
	return extractor.UnpackEntry(u.imageDir, implied(name), nil)
}

// layer applies one layer.
func (u *unpacker) layer(ctx context.Context, l layer) error {
	stored, err := l.open()
	if err != nil {
		return err
	}
	end := sync.OnceValue(stored.Close)
	defer end() //nolint:errcheck // only read
	raw := verify(io.TeeReader(reader{ctx, stored}, &u.meter), l.digest)
	plain, _, err := Decompress(raw)
	if err != nil {
		return err
	}
	defer plain.Close()
	ahead := newReadAhead(verify(plain, l.diffID))
	if err = u.entries(ctx, ahead); err == nil {
		_, err = io.Copy(io.Discard, ahead) // the digests are verified at the end of the data
	}
	if err != nil {
		_ = end() // ends a read that waits for the network
	}
	ahead.close()
	if err == nil {
		_, err = io.Copy(io.Discard, raw)
	}
	return err
}

// entries applies the entries of a tar.
func (u *unpacker) entries(ctx context.Context, r io.Reader) error {
	extractor := umoci.NewTarExtractor(nil)
	in := &endWatcher{r: r}
	entries := tar.NewReader(in)
	for {
		hdr, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF) && in.ended && u.plain: // only the end marker shows that a tar file is complete
			return io.ErrUnexpectedEOF
		case errors.Is(err, io.EOF):
			return u.setACLs()
		case err == nil:
			if err = u.entry(extractor, hdr, reader{ctx, entries}); err != nil {
				return fmt.Errorf("/%s: %w", cleanName(hdr.Name), err)
			}
		default:
			return err
		}
	}
}

// entry applies one entry.
func (u *unpacker) entry(extractor *umoci.TarExtractor, hdr *tar.Header, content io.Reader) error {
	const volumeLabel = 'V'
	if hdr.Typeflag == tar.TypeXGlobalHeader || hdr.Typeflag == volumeLabel {
		return nil
	}
	name, size := cleanName(hdr.Name), hdr.Size
	if base := path.Base(name); base == ".wh.." || base == ".wh..." {
		return errors.New("the whiteout names no file of its directory")
	}
	sparse := hdr.Typeflag == tar.TypeGNUSparse || hdr.PAXRecords["GNU.sparse.major"] != "" || hdr.PAXRecords["GNU.sparse.size"] != ""
	data := content
	if sparse {
		hdr.Typeflag, hdr.Size, data = tar.TypeReg, 0, strings.NewReader("")
	}
	whiteout := strings.HasPrefix(path.Base(name), ".wh.")
	if dir := path.Dir(name); dir != u.dir && !whiteout {
		u.dir = dir
		if err := u.implyDirectory(extractor, dir); err != nil {
			return err
		}
	}
	hdr.Name = "./" + name
	hdr.Xattrs = u.allAttributes(hdr) //nolint:staticcheck // umoci reads only this field
	if err := extractor.UnpackEntry(u.imageDir, hdr, data); err != nil {
		return err
	}
	if !sparse && len(hdr.PAXRecords) == 0 || hdr.Typeflag == tar.TypeLink || whiteout {
		return nil
	}
	u.noteACLs(name, hdr)
	attributes := u.attributes(hdr)
	if !sparse && len(attributes) == 0 {
		return nil
	}
	file, err := u.find(name)
	if err == nil && sparse {
		err = writeSparse(file, hdr, size, content)
	}
	for attribute, value := range attributes {
		if err == nil {
			err = setAttribute(file, attribute, []byte(value))
		}
	}
	return err
}

// gnuEscapes are the characters that GNU tar escapes in the name of an attribute. The tools for containers escape nothing.
var gnuEscapes = strings.NewReplacer("%3D", "=", "%25", "%")

// allAttributes returns the extended attributes of an entry, including the empty ones, which archive/tar leaves out.
func (u *unpacker) allAttributes(hdr *tar.Header) map[string]string {
	all := map[string]string{}
	for key, value := range hdr.PAXRecords {
		if u.plain {
			key = gnuEscapes.Replace(key)
		}
		name, isAttribute := strings.CutPrefix(key, xattrKey)
		mayBeEmpty := strings.HasPrefix(name, "user.")
		if isAttribute && (value != "" || mayBeEmpty) {
			all[name] = value
		}
	}
	return all
}

// attributes returns the extended attributes that a file needs to work. They are set again after umoci, which ignores a
// file system without them, and omits labels. The labels in a container image are those of the machine that has built it.
func (u *unpacker) attributes(hdr *tar.Header) map[string]string {
	all := map[string]string{}
	for _, name := range []string{capabilities, aclAccess, aclDefault, label} {
		if value := hdr.PAXRecords[xattrKey+name]; value != "" && (name != label || u.plain) {
			all[name] = value
		}
	}
	if value := hdr.PAXRecords["RHT."+label]; value != "" && u.plain { // tar --selinux
		all[label] = value + "\x00"
	}
	return all
}

func setAttribute(file, name string, value []byte) error {
	err := unix.Lsetxattr(file, name, value, 0)
	if errors.Is(err, unix.ENOTSUP) {
		return fmt.Errorf("the file system of the image directory cannot store the attribute %s: choose a directory on a local file system with --path", name)
	} else if err != nil {
		return fmt.Errorf("set the attribute %s: %w", name, err)
	}
	return nil
}

// find returns the path of an entry on this machine. The last element of the name may be a symbolic link.
func (u *unpacker) find(name string) (string, error) {
	dir, base := path.Split(name)
	dir, err := securejoin.SecureJoin(u.imageDir, dir)
	return filepath.Join(dir, base), err
}

// writeSparse fills an empty file, and leaves holes in place of blocks of zeros.
func writeSparse(file string, hdr *tar.Header, size int64, content io.Reader) error {
	const block = 4096
	f, err := os.OpenFile(file, os.O_WRONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		return err
	}
	buf, zeros := make([]byte, 16*block), make([]byte, block)
	for at := int64(0); at < size; {
		n, err := io.ReadFull(content, buf[:min(int64(len(buf)), size-at)])
		if err != nil {
			return err
		}
		for b := range slices.Chunk(buf[:n], block) {
			if !bytes.Equal(b, zeros[:len(b)]) {
				if _, err := f.WriteAt(b, at); err != nil {
					return err
				}
			}
			at += int64(len(b))
		}
	}
	return errors.Join(f.Close(), os.Chtimes(file, hdr.ModTime, hdr.ModTime))
}

// endWatcher records whether a read has found no more data.
type endWatcher struct {
	r     io.Reader
	ended bool
}

func (w *endWatcher) Read(b []byte) (int, error) {
	n, err := w.r.Read(b)
	w.ended = w.ended || n == 0 && errors.Is(err, io.EOF)
	return n, err
}

// meter counts the written bytes, and reports them.
type meter struct {
	report      func(done, total int64)
	done, total int64
	last        time.Time
}

func (m *meter) Write(b []byte) (int, error) {
	if m.done += int64(len(b)); time.Since(m.last) >= progressInterval {
		m.last = time.Now()
		m.report(min(m.done, m.total), m.total)
	}
	return len(b), nil
}
