// Package disk writes files in a way safe against power cuts, and reports how full the disks of a head are.
package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
)

// WriteFile replaces a file. After a power cut, the file has either the old or the new content.
func WriteFile(path string, content []byte) error {
	return WriteWith(path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// WriteWith is WriteFile for content that a function writes. If the function fails, the file does not change.
func WriteWith(path string, write func(io.Writer) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails after the rename
	err = errors.Join(write(f), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes renames and removals in a directory durable.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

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
