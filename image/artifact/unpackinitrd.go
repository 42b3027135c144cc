package artifact

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

// UnpackInitrd unpacks an initrd into an empty directory. An initrd consists of cpio archives. The last archives can be
// compressed with zstd or gzip. What Linux would not unpack is an error: see init/initramfs.c. Device files are left out, because
// the kernel creates them in /dev. Set-user-ID bits are left out too, because all programs of an initrd run as root.
func UnpackInitrd(r io.Reader, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	in := bufio.NewReaderSize(r, 1<<20)
	magic, err := unpackPlain(in, root)
	if err != nil || magic == "" {
		return err
	}
	var content io.Reader
	switch {
	case magic == "\x28\xb5\x2f\xfd":
		d, err := zstd.NewReader(in)
		if err != nil {
			return err
		}
		defer d.Close()
		content = d
	case strings.HasPrefix(magic, "\x1f\x8b"):
		if content, err = gzip.NewReader(in); err != nil {
			return err
		}
	default:
		return fmt.Errorf("the initrd has an unknown format (%x)", magic)
	}
	magic, err = unpackPlain(bufio.NewReaderSize(content, 1<<20), root)
	if err != nil || magic == "" {
		return err
	}
	return fmt.Errorf("the compressed part of the initrd has more than cpio archives (%x), and Linux unpacks no nested compression", magic)
}

// unpackPlain unpacks uncompressed archives, and returns the first bytes of what follows them, or "" at the end.
func unpackPlain(in *bufio.Reader, root *os.Root) (magic string, err error) {
	const alignment = 4
	rest := &countingReader{Reader: in}
	for {
		start, err := in.Peek(4)
		switch {
		case err != nil && !errors.Is(err, io.EOF):
			return "", err
		case len(start) > 0 && start[0] == 0:
			_, _ = io.CopyN(io.Discard, rest, 1) // padding
		case string(start) != "0707":
			return string(start), nil
		case rest.offset%alignment != 0:
			return "", errors.New("an archive of the initrd does not start at a multiple of four bytes, as Linux demands")
		default:
			if err := unpackCPIO(rest, root); err != nil {
				return "", err
			}
		}
	}
}

type countingReader struct {
	io.Reader
	offset int64
}

func (r *countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.offset += int64(n)
	return n, err
}

// unpackCPIO unpacks one archive. Of several hard links to a file, only the last one in the archive has the content.
func unpackCPIO(r io.Reader, root *os.Root) error {
	in := cpio.NewReader(r)
	links := map[int64]string{} // the first name by inode number
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Name == "." {
			continue
		}
		mode := os.FileMode(h.Mode.Perm())
		switch h.Mode & cpio.ModeType {
		case cpio.TypeDir:
			if err = root.Mkdir(h.Name, mode); errors.Is(err, unix.EEXIST) {
				err = nil // also in an earlier archive
			}
		case cpio.TypeSymlink:
			err = root.Symlink(h.Linkname, h.Name)
		case cpio.TypeReg:
			if first, ok := links[h.Inode]; ok {
				err = root.Link(first, h.Name)
			} else if h.Links > 1 {
				links[h.Inode] = h.Name
			}
			if err == nil {
				err = writeContent(root, h, in)
			}
		}
		if err != nil {
			return err
		}
	}
}

// writeContent writes a file, or replaces the content from an earlier archive. A hard link without content keeps the content
// of the other names.
func writeContent(root *os.Root, h *cpio.Header, content io.Reader) error {
	flags := os.O_CREATE | os.O_WRONLY
	if h.Size > 0 || h.Links < 2 {
		flags |= os.O_TRUNC
	}
	f, err := root.OpenFile(h.Name, flags, os.FileMode(h.Mode.Perm()))
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}
