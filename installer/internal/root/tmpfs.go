package root

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/internal/tree"
)

// MountTmpfs mounts a tmpfs on the target. The pages are interleaved over the NUMA nodes, so that the image takes the same
// amount of memory from each processor. flags are mount options with commas. Options for other file systems are ignored.
func (t *Target) MountTmpfs(flags string) error {
	options := "mode=0755"
	for flag := range strings.SplitSeq(flags, ",") {
		switch name, _, _ := strings.Cut(flag, "="); name {
		case "size", "nr_inodes", "mpol", "huge":
			options += "," + flag
		}
	}
	err := unix.Mount("tmpfs", t.Path, "tmpfs", 0, "mpol=interleave,"+options)
	if errors.Is(err, unix.EINVAL) { // a kernel without NUMA
		err = unix.Mount("tmpfs", t.Path, "tmpfs", 0, options)
	}
	if err != nil {
		return fmt.Errorf("mount a tmpfs with the options %s: %w: check the kernel option rootflags", options, err)
	}
	return nil
}

// writeTmpfsFstab adds the root to the fstab of the tree, unless the fstab has a tmpfs as its root.
func (t *Target) writeTmpfsFstab() error {
	tr, err := tree.Open(t.Path)
	if err != nil {
		return err
	}
	defer tr.Close()
	old, err := tr.Root.ReadFile(fstabPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil // a link out of the tree; the system runs without the entry
	}
	text := string(old)
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 2 && !strings.HasPrefix(f[0], "#") && f[1] == "/" && f[2] == "tmpfs" {
			return nil
		}
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return tr.Replace(fstabPath, text+"tmpfs   /       tmpfs    defaults        0 0\n")
}
