package main

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how much later the kernel may end a sleep of the agent. The default of Linux is 50 µs.
const timerSlack = 500 * time.Microsecond

// relaxTimers gives timerSlack to all threads, from which new threads and programs inherit it.
//
// While a thread is in a long system call, such as sendfile, the monitor of the Go runtime sleeps for 20 µs at a time, and hands
// the processor to another thread. With the default slack, these wake-ups add about 5 % to the CPU time of a download.
func relaxTimers() {
	// This fails in a build with cgo, which then keeps the default.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack.Nanoseconds()), 0)
}
