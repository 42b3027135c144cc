package terminal

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// ReadKeys returns the keys that the user presses on a terminal. The user does not need to press Enter. The caller must call
// restore at the end. Without a terminal, and for a process in the background, keys is nil.
func ReadKeys(input io.Reader) (keys <-chan byte, restore func()) {
	if !Is(input) {
		return nil, func() {}
	}
	f := input.(*os.File)
	fd := int(f.Fd())
	old, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if group, errGroup := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err != nil || errGroup != nil || group != unix.Getpgrp() {
		return nil, func() {} // the kernel would stop a background process that changes the mode
	}
	mode := *old
	mode.Lflag &^= unix.ICANON | unix.ECHO // Ctrl-C still sends a signal
	mode.Cc[unix.VMIN], mode.Cc[unix.VTIME] = 1, 0
	if unix.IoctlSetTermios(fd, unix.TCSETS, &mode) != nil {
		return nil, func() {}
	}
	pressed := make(chan byte)
	go func() { // ends with the process
		for b := make([]byte, 1); ; {
			if n, err := f.Read(b); n == 0 || err != nil {
				return
			}
			pressed <- b[0]
		}
	}()
	return pressed, func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, old) } // an error means a closed terminal
}
