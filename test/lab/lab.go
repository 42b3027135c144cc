package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	locks      = "/run/luna-lab" // one file for each lab, locked while the lab exists
	namespaces = "/run/netns"    // directory with the names of network namespaces, see ip(8)
	groups     = "/sys/fs/cgroup"
	closeTime  = 30 * time.Second
)

// name matches valid names of labs, networks, hosts and machines. The names are part of interface names, and the kernel
// limits these to 15 bytes.
var name = regexp.MustCompile(`^[a-z][a-z0-9-]{0,10}$`)

// Lab is a set of networks with hosts and machines. Several goroutines can call its methods.
type Lab struct {
	dir    string
	prefix string   // prefix of the names of namespaces and control groups
	lock   *os.File // locked until Close

	making sync.Mutex       // held while a machine starts
	taps   map[string]*link // by name of the machine; guarded by making

	mu        sync.Mutex
	networks  map[string]bool
	hosts     map[string]*Host
	machines  map[string]*Machine
	processes []*Process
	files     []*os.File // console logs of nodes
	trunks    int        // number of trunks created so far
	closed    bool
}

// Check returns nil if this machine can run a lab. The error lists the missing programs and files that the demo needs.
// Some tests need further packages.
func Check() error {
	if os.Geteuid() != 0 {
		return errors.New("lab: network namespaces need root: run as root")
	}
	var missing []string
	for _, program := range []string{"ip", "tc", "nsenter", "qemu-system-x86_64", "mmdebstrap"} {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, program)
		}
	}
	for _, file := range []string{"/usr/lib/ipxe/undionly.kpxe"} {
		if _, err := os.Stat(file); err != nil {
			missing = append(missing, file)
		}
	}
	if missing != nil {
		return fmt.Errorf("lab: not found: %s: run make deps", strings.Join(missing, ", "))
	}
	return nil
}

// New creates a lab with one network, "lan", and no hosts. The directory dir must exist. Logs, consoles and disks are
// written to dir and stay there after Close. Labs of one process need different names.
//
// New first removes the remains of labs whose process was killed.
func New(ctx context.Context, dir, labName string) (*Lab, error) {
	if !name.MatchString(labName) {
		return nil, fmt.Errorf("lab: name %q: want 1 to 11 lower-case letters, digits and dashes", labName)
	}
	if err := Check(); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	l := &Lab{
		dir:      dir,
		prefix:   "luna-" + labName + "-" + strconv.Itoa(os.Getpid()),
		networks: map[string]bool{},
		hosts:    map[string]*Host{},
		machines: map[string]*Machine{},
		taps:     map[string]*link{},
	}
	if l.lock, err = sweepAndLock(ctx, l.prefix); err != nil {
		return nil, err
	}
	err = ip(ctx, "", "netns add "+l.bridges())
	if err == nil {
		_, err = l.network(ctx, "")
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Dir returns the directory with logs, consoles and disks.
func (l *Lab) Dir() string { return l.dir }

// bridges returns the namespace with the bridges, the ports of hosts and the taps of machines.
func (l *Lab) bridges() string { return l.prefix + ".switch" }

// network returns the name of the bridge of a network, and creates the bridge if necessary. The default network is
// "lan".
func (l *Lab) network(ctx context.Context, network string) (bridge string, err error) {
	if network == "" {
		network = "lan"
	}
	if !name.MatchString(network) {
		return "", fmt.Errorf("lab: network %q: want 1 to 11 lower-case letters, digits and dashes", network)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return "", errClosed
	}
	bridge = "br-" + network
	if l.networks[network] {
		return bridge, nil
	}
	// Without its own address, a bridge takes the lowest address of its ports. A new port would then interrupt SNMP.
	address := fmt.Sprintf("06:00:00:00:%02x:%02x", len(l.networks)/256, len(l.networks)%256)
	// The default forward_delay blocks a new port for 15 s.
	if err := ip(ctx, l.bridges(), "link add "+bridge+" address "+address+" type bridge forward_delay 0", "link set "+bridge+" up"); err != nil {
		return "", fmt.Errorf("lab: make network %s: %w", network, err)
	}
	l.networks[network] = true
	return bridge, nil
}

var errClosed = errors.New("lab: closed already")

// Close kills the processes of the lab and their children, and removes the namespaces. The files in the directory stay.
// Close can be called again.
func (l *Lab) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	l.closed = true
	processes, files := l.processes, l.files
	l.mu.Unlock()

	// Do not use the context of the caller: the lab must also be removed after that context has ended.
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	for _, p := range processes {
		p.Kill9()
	}
	for _, f := range files {
		f.Close()
	}
	err := remove(ctx, l.prefix)
	if err == nil {
		err = os.Remove(l.lock.Name())
	}
	return errors.Join(err, l.lock.Close())
}

// sweepAndLock removes the remains of dead labs, and returns the locked file of a new lab. Only one lab does so at a time, because a
// sweep would take a new file without its lock for the remains of a lab.
func sweepAndLock(ctx context.Context, prefix string) (*os.File, error) {
	if err := os.MkdirAll(locks, 0o750); err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	dir, err := os.Open(locks)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return nil, fmt.Errorf("lab: lock %s: %w", locks, err)
	}
	if err := sweep(ctx); err != nil {
		return nil, err
	}
	return takeLock(prefix)
}

// takeLock creates and locks the lock file of a lab. A closing lab of the same name can remove the file between open and lock.
// Then takeLock creates the file again.
func takeLock(prefix string) (*os.File, error) {
	path := filepath.Join(locks, prefix)
	for {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return nil, fmt.Errorf("lab: %w", err)
		}
		if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			f.Close()
			return nil, fmt.Errorf("lab: %s is in use by a living lab: choose another name", prefix)
		}
		locked, err1 := f.Stat()
		named, err2 := os.Stat(path)
		if err1 == nil && err2 == nil && os.SameFile(locked, named) {
			return f, nil
		}
		f.Close()
	}
}

// sweep removes the remains of labs without a process.
func sweep(ctx context.Context) error {
	entries, err := os.ReadDir(locks)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("lab: %w", err)
	}
	for _, entry := range entries {
		f, err := os.OpenFile(filepath.Join(locks, entry.Name()), os.O_RDWR, 0)
		if err != nil {
			continue // removed by a different process
		}
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			if err = remove(ctx, entry.Name()); err == nil {
				err = os.Remove(f.Name())
			}
		}
		f.Close()
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("lab: remove what %s left: %w", entry.Name(), err)
		}
	}
	return nil
}

// remove kills the processes in the namespaces of a lab, and deletes the namespaces.
func remove(ctx context.Context, prefix string) error {
	entries, err := os.ReadDir(namespaces)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	var errs []error
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), prefix+".") {
			continue
		}
		err := killAll(ctx, entry.Name())
		if err == nil {
			err = ip(ctx, "", "netns del "+entry.Name())
		}
		errs = append(errs, err)
	}
	errs = append(errs, removeGroups(ctx, prefix))
	return errors.Join(errs...)
}

// removeGroups kills the processes in the control groups of a lab, and deletes the groups. killAll does not find
// processes that have already lost their network. The last process leaves the group a moment after the network.
func removeGroups(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var roots []string
	for _, hierarchy := range []string{"", "unified", "systemd"} {
		some, err := filepath.Glob(filepath.Join(groups, hierarchy, prefix+".*"))
		if err != nil {
			return err
		}
		roots = append(roots, some...)
	}
	for _, root := range roots {
		for {
			killGroup(root)
			err := removeDirs(root)
			if err == nil {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("remove the control group %s: %w", root, err)
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return nil
}

// killGroup kills the processes of a control group and its subgroups.
func killGroup(root string) {
	_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error { // removeGroups tries again
		if err != nil || filepath.Base(path) != "cgroup.procs" {
			return nil //nolint:nilerr // a group that has gone
		}
		text, _ := os.ReadFile(path) //nolint:gosec // a file of the kernel
		for pid := range strings.FieldsSeq(string(text)) {
			if n, err := strconv.Atoi(pid); err == nil && n > 1 {
				_ = syscall.Kill(n, syscall.SIGKILL)
			}
		}
		return nil
	})
}

// removeDirs removes a tree of directories with rmdir(2), which also works for control groups.
func removeDirs(root string) error {
	var dirs []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	for _, dir := range slices.Backward(dirs) { // subdirectories first
		err = errors.Join(err, os.Remove(dir))
	}
	return err
}

// killAll kills the processes in a namespace until the namespace has no processes.
func killAll(ctx context.Context, namespace string) error {
	for {
		out, err := exec.CommandContext(ctx, "ip", "netns", "pids", namespace).Output()
		if err != nil {
			return fmt.Errorf("list the processes in %s: %w", namespace, err)
		}
		pids := strings.Fields(string(out))
		if len(pids) == 0 {
			return nil
		}
		for _, field := range pids {
			// Skip the current process: a thread can be in the namespace for a moment.
			if pid, err := strconv.Atoi(field); err == nil && pid != os.Getpid() {
				_ = syscall.Kill(pid, syscall.SIGKILL) // the process may have ended
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("processes %s in %s do not die: %w", strings.Join(pids, " "), namespace, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// ip runs commands of ip(8) in a namespace. The namespace "" is the current namespace.
func ip(ctx context.Context, namespace string, lines ...string) error {
	return batch(ctx, "ip", namespace, lines)
}

// tc runs commands of tc(8) in a namespace.
func tc(ctx context.Context, namespace string, lines ...string) error {
	return batch(ctx, "tc", namespace, lines)
}

// batch runs the commands in a single process, and stops at the first error.
func batch(ctx context.Context, program, namespace string, lines []string) error {
	args := []string{"-batch", "-"}
	if namespace != "" {
		args = append([]string{"-netns", namespace}, args...)
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %s: %s: %w", program, strings.Join(lines, "; "),
			strings.Join(strings.Fields(stderr.String()), " "), err)
	}
	return nil
}
