package swarm

import (
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// receiveSize is the largest number of bytes that one system call receives. They fit into the cache of a core.
const receiveSize = 256 << 10

// socket is a TCP connection.
type socket interface {
	net.Conn
	syscall.Conn
}

// blocks has buffers that fit into the cache of a core.
var blocks = sync.Pool{New: func() any { return new([128 << 10]byte) }}

// copyBlocks is like [io.Copy], with a buffer from blocks.
func copyBlocks(w io.Writer, r io.Reader) (int64, error) {
	buf := blocks.Get().(*[128 << 10]byte)
	defer blocks.Put(buf)
	// The structs hide the methods ReadFrom and WriteTo, which would use other buffers.
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, buf[:])
}

// mover moves data between a socket and a file. No method waits for the socket: the error is EAGAIN instead.
//
// A system call that may block wakes a thread of the Go runtime. With small blocks, the thread needs a fifth of the CPU time of
// a node. A file in memory never blocks, so its mover makes raw system calls.
type mover struct {
	file   *os.File
	isRaw  bool
	data   []byte  // argument of system calls. The field keeps the bytes on the heap
	offset int64   // argument of system calls
	header [8]byte // argument of system calls
}

// newMover returns a mover for a file. The mover is on the heap, so the addresses of its fields do not change.
//
//go:noinline
func newMover(f *os.File) *mover {
	var st unix.Statfs_t
	err := unix.Fstatfs(int(f.Fd()), &st)
	return &mover{file: f, isRaw: err == nil && (st.Type == unix.TMPFS_MAGIC || st.Type == unix.RAMFS_MAGIC)}
}

// call makes a system call that returns a number of bytes. The result 0 is the error [io.ErrUnexpectedEOF].
func (m *mover) call(trap, a1, a2, a3, a4, a5, a6 uintptr) (int, error) {
	defer runtime.KeepAlive(m)
	call := unix.Syscall6
	if m.isRaw {
		call = unix.RawSyscall6
	}
	for {
		switch n, _, errno := call(trap, a1, a2, a3, a4, a5, a6); {
		case errno == unix.EINTR:
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.ErrUnexpectedEOF
		default:
			return int(n), nil
		}
	}
}

// sendHeader sends the bytes from to end of m.header. With more, the header shares a packet with the next data.
func (m *mover) sendHeader(socket uintptr, from, end int, more bool) (int, error) {
	flags := uintptr(unix.MSG_NOSIGNAL)
	if more {
		flags |= unix.MSG_MORE
	}
	return m.call(unix.SYS_SENDTO, socket, uintptr(unsafe.Pointer(&m.header[from])), uintptr(end-from), flags, 0, 0) //nolint:gosec // see newMover
}

// receiveHeader receives into the bytes from to end of m.header.
func (m *mover) receiveHeader(socket uintptr, from, end int) (int, error) {
	return m.call(unix.SYS_READ, socket, uintptr(unsafe.Pointer(&m.header[from])), uintptr(end-from), 0, 0, 0) //nolint:gosec // see newMover
}

// send sends up to size bytes from an offset of the file. The kernel sends the pages of the file without a copy.
func (m *mover) send(socket uintptr, offset, size int64) (int, error) {
	m.offset = offset
	return m.call(unix.SYS_SENDFILE, socket, m.file.Fd(), uintptr(unsafe.Pointer(&m.offset)), uintptr(size), 0, 0) //nolint:gosec // see newMover
}

// receive receives into the start of data.
func (m *mover) receive(socket uintptr, data []byte) (int, error) {
	m.data = data[:min(len(data), receiveSize)]
	return m.call(unix.SYS_READ, socket, uintptr(unsafe.Pointer(&m.data[0])), uintptr(len(m.data)), 0, 0, 0) //nolint:gosec // see mover.data
}

// store writes data to an offset of the file.
func (m *mover) store(data []byte, offset int64) error {
	for m.data = data; len(m.data) > 0; {
		n, err := m.call(unix.SYS_PWRITE64, m.file.Fd(), uintptr(unsafe.Pointer(&m.data[0])), uintptr(len(m.data)), uintptr(offset), 0, 0) //nolint:gosec // see mover.data
		if err != nil {
			return &os.PathError{Op: "write", Path: m.file.Name(), Err: err}
		}
		m.data = m.data[n:]
		offset += int64(n)
	}
	return nil
}
