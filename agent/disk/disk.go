// Package disk reports how full the disks of a head are.
package disk

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
)

// Usage returns how full the file systems of the paths are. Unreadable paths are left out.
func Usage(paths ...string) []api.Disk {
	disks := []api.Disk{}
	seen := map[uint64]bool{}
	for _, path := range paths {
		var file unix.Stat_t
		var fs unix.Statfs_t
		if unix.Stat(path, &file) != nil || seen[file.Dev] || unix.Statfs(path, &fs) != nil {
			continue
		}
		seen[file.Dev] = true
		disks = append(disks, api.Disk{
			Path: path, Free: fs.Bavail * uint64(fs.Bsize),
			Used: percentOf(fs.Blocks-fs.Bfree, fs.Bavail), UsedInodes: percentOf(fs.Files-fs.Ffree, fs.Ffree),
		})
	}
	return disks
}

// percentOf returns the used share in percent, like df. For a file system without counters, percentOf returns
// 0.
func percentOf(used, free uint64) float64 {
	if used+free == 0 {
		return 0
	}
	return 100 * float64(used) / float64(used+free)
}

// Warning describes a nearly full disk. Warning returns "" if the disk has enough space.
func Warning(d api.Disk) string {
	const nearlyFull = 90 // percent
	switch {
	case d.Used > nearlyFull:
		return fmt.Sprintf("the disk of %s is %.0f %% full, %d MiB are free: make room", d.Path, d.Used, d.Free>>20)
	case d.UsedInodes > nearlyFull:
		return fmt.Sprintf("the disk of %s has %.0f %% of its inodes in use: remove files", d.Path, d.UsedInodes)
	}
	return ""
}
