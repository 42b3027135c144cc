package main

import (
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestRelaxTimers asks a thread that has existed before, as the monitor of the runtime has.
func TestRelaxTimers(t *testing.T) {
	slack := make(chan int)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for range slack {
			nanoseconds, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			slack <- nanoseconds
		}
	}()
	defer close(slack)
	ask := func() int {
		slack <- 0
		return <-slack
	}
	want := ask()
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_GETPID, 0, 0, 0)
	if hasCgo := errno == syscall.ENOTSUP; !hasCgo {
		want = int(timerSlack.Nanoseconds())
	}
	relaxTimers()
	if got := ask(); got != want {
		t.Errorf("the thread has a slack of %d ns, want %d", got, want)
	}
}
