package root

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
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
