package swarm

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// pipeSize is the largest number of bytes that one system call moves from a socket to a file.
const pipeSize = 1 << 20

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

// mover moves data between a socket and a file inside the kernel. No method waits for the socket: the error is EAGAIN instead.
//
// A system call that may block wakes a thread of the Go runtime. With small blocks, the thread needs a fifth of the CPU time of
// a node. A file in memory never blocks, so its mover makes raw system calls.
type mover struct {
	file   *os.File
	isRaw  bool
	pipe   [2]int  // only of a receiver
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

// openPipe prepares the methods fill, store and discard. The caller must call closePipe.
func (m *mover) openPipe() error {
	if err := unix.Pipe2(m.pipe[:], unix.O_CLOEXEC); err != nil {
		return os.NewSyscallError("pipe2", err)
	}
	_, _ = unix.FcntlInt(uintptr(m.pipe[1]), unix.F_SETPIPE_SZ, pipeSize) // a smaller pipe works too
	return nil
}

func (m *mover) closePipe() {
	_ = unix.Close(m.pipe[0])
	_ = unix.Close(m.pipe[1])
}

// fill moves up to limit bytes from a socket into the empty pipe.
func (m *mover) fill(socket uintptr, limit int64) (int, error) {
	return m.call(unix.SYS_SPLICE, socket, 0, uintptr(m.pipe[1]), 0, uintptr(min(limit, pipeSize)), unix.SPLICE_F_NONBLOCK)
}

// store moves size bytes from the pipe to an offset of the file.
func (m *mover) store(offset int64, size int) error {
	end := offset + int64(size)
	for m.offset = offset; m.offset < end; {
		_, err := m.call(unix.SYS_SPLICE, uintptr(m.pipe[0]), 0, m.file.Fd(), uintptr(unsafe.Pointer(&m.offset)), uintptr(end-m.offset), 0) //nolint:gosec // see newMover
		if errors.Is(err, unix.EINVAL) {                                                                                                    // the file system does not support splice
			_, err = copyBlocks(io.NewOffsetWriter(m.file, m.offset), io.LimitReader(m, end-m.offset))
			return err
		}
		if err != nil {
			return &os.PathError{Op: "write", Path: m.file.Name(), Err: err}
		}
	}
	return nil
}

// discard removes size bytes from the pipe.
func (m *mover) discard(size int) error {
	_, err := copyBlocks(io.Discard, io.LimitReader(m, int64(size)))
	return err
}

// Read reads data that is in the pipe.
func (m *mover) Read(b []byte) (int, error) {
	n, err := unix.Read(m.pipe[0], b)
	return max(n, 0), err
}
