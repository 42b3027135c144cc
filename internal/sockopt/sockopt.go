// Package sockopt gives access to the options of sockets.
package sockopt

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// Control calls f with the file descriptor of a connection.
func Control(conn syscall.Conn, f func(fd int) error) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = f(int(fd)) })
	return errors.Join(err, failed)
}

// GrowReceiveBuffer sets the size of a socket's buffer. Without CAP_NET_ADMIN, the size is limited to net.core.rmem_max.
func GrowReceiveBuffer(fd, size int) error {
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, size) == nil {
		return nil
	}
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size)
}
