package netguard

import (
	"errors"
	"syscall"
	"time"
)

// releaseTime bounds the wait for a port that the process has just closed.
const releaseTime = 2 * time.Second

// WhenFree calls open, and repeats the call for a short time while the port is in use. A new child process has copies of all
// sockets until it starts its program. So a closed port can stay in use for a moment.
func WhenFree[T any](open func() (T, error)) (T, error) {
	end := time.Now().Add(releaseTime)
	for {
		opened, err := open()
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(end) {
			return opened, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
