package root

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan/bootfiles"
)

// A compressed root is an overlay. One tmpfs has the artifact and the changes. The tmpfs is visible only during the installation,
// so the operating system has no mount that it could not unmount at a shutdown.

// changesMemory is the memory in bytes for the files that the installer and the start of the system write.
const changesMemory = 64 * mib

func (t *Target) layers() string { return filepath.Join(t.spare, "layers") }

// PrepareLayers moves the tmpfs from the target to the directory layers, and adds space for an artifact in workDir.
func (t *Target) PrepareLayers(artifact int64) (layers, workDir string, err error) {
	if err := t.enoughMemory(artifact + changesMemory); err != nil {
		return "", "", err
	}
	if err := t.grow(artifact); err != nil {
		return "", "", err
	}
	t.DetachLayers() // of an installer that has crashed
	layers = t.layers()
	// The kernel refuses MS_MOVE below a shared mount.
	if err = os.MkdirAll(layers, 0o700); err == nil {
		err = unix.Mount(t.Path, layers, "", unix.MS_BIND, "")
	}
	if err == nil {
		workDir = filepath.Join(layers, WorkName)
		err = errors.Join(unix.Unmount(t.Path, unix.MNT_DETACH), os.Mkdir(workDir, 0o700))
	}
	if err != nil {
		return "", "", fmt.Errorf("move the tmpfs to %s: %w", layers, err)
	}
	return layers, workDir, nil
}

// DetachLayers removes the directory of PrepareLayers, if it exists. An overlay keeps the tmpfs.
func (t *Target) DetachLayers() {
	if unix.Unmount(t.layers(), unix.MNT_DETACH) == nil {
		_ = os.Remove(t.layers()) // an empty directory does no harm
	}
}

// WriteMemoryFstab adapts the fstab of the tree to a root in memory.
func (t *Target) WriteMemoryFstab() error {
	fstype, err := t.mounted()
	if err != nil {
		return err
	}
	tr, err := tree.Open(t.Path)
	if err != nil {
		return err
	}
	defer tr.Close()
	old, err := tr.Root.ReadFile(fstabPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil // a link out of the tree; the system runs without the entry
	}
	text := bootfiles.WithMemoryRoot(string(old), fstype)
	if text == string(old) {
		return nil
	}
	return tr.Replace(fstabPath, text)
}
