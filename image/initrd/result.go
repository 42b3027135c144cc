package initrd

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/atomicfile"
)

// epoch is the modification time of the input files of a build. With a fixed time each build has the same
// result.
var epoch = time.Unix(1_000_000_000, 0)

// openResult opens the result of a build, dir/name. The build is not trusted: the result may be a link to a file of this
// machine, or a device.
func openResult(dir, name string) (*os.File, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	in, err := root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if info, err := in.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(errors.New("the result of the build is not a regular file"), err, in.Close())
	}
	return in, nil
}

// joinResult writes prefix and the result of a build, dir/name, to the path to. If the build had noCompressor, the result is
// compressed with gzip, in a third of the time that the gzip of the image directory would need. Its first bytes do not tell:
// dracut 112 puts a plain archive before the compressed one.
func joinResult(prefix []byte, dir, name, compressor, to string) error {
	in, err := openResult(dir, name)
	if err != nil {
		return err
	}
	defer in.Close()
	return writeFile(to, 0o644, func(w io.Writer) error {
		if _, err := w.Write(prefix); err != nil {
			return err
		}
		if compressor == noCompressor {
			return copyCompressed(w, in)
		}
		_, err := io.Copy(w, in)
		return err
	})
}

// finishInitrd creates the initrd at the path to from the microcode and the result of dracut, completely or not at all.
// The check reads the bytes that nodes get.
func finishInitrd(microcode []byte, work, compressor, to string) error {
	part := to + ".part"
	defer os.Remove(part)
	if err := joinResult(microcode, filepath.Join(work, upperDir), buildDir+"/initrd", compressor, part); err != nil {
		return err
	}
	if err := checkInitrd(part, filepath.Join(work, "unpacked")); err != nil {
		return err
	}
	if err := os.Rename(part, to); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(to))
}

func copyCompressed(w io.Writer, in io.Reader) error {
	buffered := bufio.NewWriterSize(w, 1<<20)
	out, err := gzip.NewWriterLevel(buffered, 7)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close(), buffered.Flush())
}

// writeFile writes a file to disk.
func writeFile(to string, mode os.FileMode, write func(io.Writer) error) error {
	out, err := os.OpenFile(to, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	return errors.Join(write(out), out.Chmod(mode), out.Sync(), out.Close())
}
