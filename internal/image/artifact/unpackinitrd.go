package artifact

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

// UnpackInitrd unpacks an initrd into an empty directory. An initrd consists of cpio archives. The last archives can be
// compressed with zstd or gzip. Device files are left out, because the kernel creates
// them in /dev. Set-user-ID bits are left out too, because all programs of an initrd run as root.
func UnpackInitrd(r io.Reader, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	in := bufio.NewReaderSize(r, 1<<20)
	for {
		magic, err := in.Peek(4)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case magic[0] == 0: // padding
			_, _ = in.ReadByte()
		case string(magic) == "0707":
			if err := unpackCPIO(in, root); err != nil {
				return err
			}
		case string(magic) == "\x28\xb5\x2f\xfd":
			d, err := zstd.NewReader(in)
			if err != nil {
				return err
			}
			defer d.Close()
			return UnpackInitrd(d, dir)
		case string(magic[:2]) == "\x1f\x8b":
			d, err := gzip.NewReader(in)
			if err != nil {
				return err
			}
			return UnpackInitrd(d, dir)
		default:
			return fmt.Errorf("the initrd has an unknown format (%x)", magic)
		}
	}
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
