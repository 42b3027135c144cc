package boottest

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// ownMemoryMiB is the memory for QEMU and for the temporary head.
	ownMemoryMiB = 768
	// spareSpace stays free in the data directory, for the Raft log.
	spareSpace = 512 * mib
	// logsKept is the number of console logs on a head.
	logsKept = 50
)

func checkMemory(machineMiB int) error {
	free := freeMemory(os.DirFS("/")) / mib
	if need := int64(machineMiB + ownMemoryMiB); free < need {
		return fmt.Errorf("the test needs %d MiB of memory, and only %d MiB are free: use another head, or a smaller machine with --memory", need, free)
	}
	return nil
}

// freeMemory returns the bytes that the machine and the control groups of this process can give.
func freeMemory(system fs.FS) int64 {
	after := func(file, key string) string {
		text, _ := fs.ReadFile(system, file) // a missing file sets no limit
		_, rest, _ := strings.Cut("\n"+string(text), "\n"+key)
		line, _, _ := strings.Cut(rest, "\n")
		return line
	}
	number := func(file, key string) (n int64) {
		_, _ = fmt.Sscan(after(file, key), &n) // "max" gives 0
		return n
	}
	free := number("proc/meminfo", "MemAvailable:") << 10
	const top = "sys/fs/cgroup"
	for group := path.Join(top, after("proc/self/cgroup", "0::")); strings.HasPrefix(group, top); group = path.Dir(group) {
		if limit := number(group+"/memory.max", ""); limit > 0 {
			free = min(free, limit-number(group+"/memory.stat", "anon "))
		}
	}
	return free
}

func checkSpace(dir string, written int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	if free := int64(st.Bavail) * st.Bsize; free < written+spareSpace {
		return fmt.Errorf("the test needs %d MiB in %s, and only %d MiB are free: delete files, or use another head", (written+spareSpace)/mib, dir, free/mib)
	}
	return nil
}

func logDir(dataDir string) string { return filepath.Join(dataDir, "tests") }

// newLog creates a console log that only root can read, and deletes the oldest logs.
func newLog(dataDir, osimage string) (*os.File, error) {
	dir := logDir(dataDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	old, _ := fs.Glob(os.DirFS(dir), "2*.log") // the pattern is valid
	for _, name := range old[:max(0, len(old)+1-logsKept)] {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	name := time.Now().UTC().Format("20060102-150405.000-") + osimage + ".log"
	return os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
}
