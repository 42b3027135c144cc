package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// unameCall is struct seccomp_notif of linux/seccomp.h: a system call that waits for an answer.
type unameCall struct {
	id    uint64
	pid   uint32 // of the thread, in the PID namespace of this process
	flags uint32
	nr    int32
	arch  uint32
	ip    uint64
	args  [6]uint64
}

// unameAnswer is struct seccomp_notif_resp.
type unameAnswer struct {
	id    uint64
	value int64
	errno int32
	flags uint32
}

// auditArch has the values of linux/audit.h for the architectures of Go.
var auditArch = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// fakeUname makes uname(2) return a different kernel release in the programs started by this thread from now
// on. A seccomp filter sends the calls to a goroutine of this process. 32-bit programs use a different system
// call number, and get the real release.
//
// The filter also works for static and setuid programs, unlike the preloaded library of Luna 1.2.
func fakeUname(release string, warn func(string)) error {
	arch, ok := auditArch[runtime.GOARCH]
	if !ok {
		return fmt.Errorf("not supported on %s", runtime.GOARCH)
	}
	// writeUname finds the callers in /proc. The /proc of a foreign PID namespace has different numbers.
	if self, err := os.Readlink("/proc/self"); err != nil || self != strconv.Itoa(os.Getpid()) {
		return errors.New("/proc is not mounted")
	}
	listener, err := filterUname(arch)
	if err != nil {
		return err
	}
	go func() {
		for warned := false; ; {
			call, err := nextUname(listener)
			if err != nil {
				warn(fmt.Sprintf("uname fails from now on: %v", err))
				unix.Close(listener)
				return
			}
			if err := answerUname(listener, call, release); err != nil && !warned {
				warn(fmt.Sprintf("a call of uname failed: %v", err))
				warned = true
			}
		}
	}()
	return nil
}

// filterUname installs the filter for this thread and returns the file descriptor that receives the calls.
func filterUname(arch uint32) (listener int, err error) {
	const archOffset, nrOffset = 4, 0 // in struct seccomp_data
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: archOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: arch, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: nrOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_UNAME, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	// With WAIT_KILLABLE_RECV (Linux 5.19) no signal interrupts the waiting caller.
	for _, more := range []uintptr{unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, 0} {
		fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags|more, uintptr(unsafe.Pointer(&program))) //nolint:gosec // G103: seccomp(2) takes a pointer
		if errno == 0 {
			return int(fd), nil
		}
		err = errno
	}
	return -1, fmt.Errorf("filter system calls: %w", err)
}

// nextUname waits for a call.
func nextUname(listener int) (*unameCall, error) {
	for {
		call := &unameCall{}
		err := seccompIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(call)) //nolint:gosec // G103: an ioctl
		// EINTR: this process got a signal. ENOENT: the caller was killed.
		if err == nil || !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENOENT) {
			return call, err
		}
	}
}

// answerUname answers a call. If the release cannot be written, the call fails.
func answerUname(listener int, call *unameCall, release string) error {
	answer := unameAnswer{id: call.id}
	failed := writeUname(listener, call, release)
	if failed != nil {
		answer.errno = -int32(unix.EFAULT)
	}
	err := seccompIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer)) //nolint:gosec // G103: an ioctl
	if errors.Is(err, unix.ENOENT) {
		return nil // the caller was killed
	}
	return errors.Join(failed, err)
}

// writeUname writes struct utsname with the release into the memory of the caller.
func writeUname(listener int, call *unameCall, release string) error {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return err
	}
	clear(name.Release[:])
	copy(name.Release[:len(name.Release)-1], release)
	memory, err := os.OpenFile("/proc/"+strconv.Itoa(int(call.pid))+"/mem", os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer memory.Close()
	// If the caller has ended, the file may belong to a new process with the same number.
	if err := seccompIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&call.id)); err != nil { //nolint:gosec // G103: an ioctl
		return nil //nolint:nilerr // nobody waits for the answer
	}
	_, err = memory.WriteAt(unsafe.Slice((*byte)(unsafe.Pointer(&name)), unsafe.Sizeof(name)), int64(call.args[0])) //nolint:gosec // G103: the layout of the kernel
	return err
}

func seccompIoctl(listener int, request uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), request, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}
