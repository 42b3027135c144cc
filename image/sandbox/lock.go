package sandbox

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// LockedError is returned by [Chroot] and [LockImageDir] if another process uses the image directory.
type LockedError struct {
	ImageDir string    `json:"-"`
	PID      int       `json:"pid"`   // of the process with the lock; 0: unknown
	User     string    `json:"user"`  // who runs the process
	Host     string    `json:"host"`  // of the process, as the image directory may be on a shared file system
	Since    time.Time `json:"since"` // when the process locked the image directory
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return "another process uses the image directory: wait until the process has ended"
	}
	return fmt.Sprintf("%s has been using the image directory since %s, with process %d on %s: wait until the process has ended",
		e.User, e.Since.Local().Format(time.DateTime), e.PID, e.Host)
}

// LockImageDir locks an image directory until the returned file is closed or the process ends. The lock file is beside the
// image directory, so no build packs the lock file, and is never removed. The content describes the process with the
// lock.
func LockImageDir(imageDir, user string) (*os.File, error) {
	name := filepath.Join(filepath.Dir(imageDir), "."+filepath.Base(imageDir)+".lock")
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o644)
	if err != nil {
		return nil, fmt.Errorf("lock the image directory: %w", err)
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		locked := &LockedError{ImageDir: imageDir}
		_ = json.NewDecoder(f).Decode(locked) // the process may not have written the file yet
		return nil, errors.Join(locked, f.Close())
	}
	host, _ := os.Hostname() // only for the message
	holder := LockedError{PID: os.Getpid(), User: cmp.Or(user, "root"), Host: host, Since: time.Now().UTC().Truncate(time.Second)}
	if err == nil {
		err = errors.Join(f.Truncate(0), json.NewEncoder(f).Encode(holder))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
	}
	return f, nil
}
