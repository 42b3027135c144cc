package initrd

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/image/artifact"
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

// moveResult writes prefix and the result of a build, dir/name, to the path to, completely or not at all.
func moveResult(prefix []byte, dir, name, to string) error {
	in, err := openResult(dir, name)
	if err != nil {
		return err
	}
	defer in.Close()
	part := to + ".part"
	err = writeFile(io.MultiReader(bytes.NewReader(prefix), in), part, 0o644)
	if err == nil {
		err = os.Rename(part, to)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(part))
	}
	return artifact.SyncDir(filepath.Dir(to))
}

// copyFile copies a file to disk.
func copyFile(from, to string, mode os.FileMode) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	return writeFile(in, to, mode)
}

// writeFile writes a file to disk.
func writeFile(in io.Reader, to string, mode os.FileMode) error {
	out, err := os.OpenFile(to, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Chmod(mode), out.Sync(), out.Close())
}
