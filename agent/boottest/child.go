package boottest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
)

// childName is the name of the child process.
const childName = "luna-osimage-test"

// hasChild is set if this program calls Child.
var hasChild atomic.Bool

// message is a line from the child. The last line has the checks.
type message struct {
	Event  api.JobEvent
	Checks []api.TestCheck
}

// runInChild runs the job in new namespaces. The child is their process 1, so QEMU ends with the child.
func (j *job) runInChild(ctx context.Context, log *os.File, progress func(api.JobEvent)) ([]api.TestCheck, error) {
	if !hasChild.Load() {
		return nil, errors.New("this program does not call agent.ImageTestChild")
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = []string{childName}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stderr = &stderr
	cmd.ExtraFiles = []*os.File{log}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET, Setpgid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("create the private network, which needs root: %w", err)
	}
	sendErr := json.NewEncoder(in).Encode(j)
	checks := follow(out, progress)
	err = cmp.Or(cmd.Wait(), sendErr)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil || checks == nil:
		return nil, errors.New(cmp.Or(strings.TrimSpace(stderr.String()), fmt.Sprint("the process of the test has ended: ", err)))
	}
	return checks, nil
}

func follow(out io.Reader, progress func(api.JobEvent)) []api.TestCheck {
	lines := json.NewDecoder(out)
	for {
		var m message
		if lines.Decode(&m) != nil || m.Checks != nil {
			return m.Checks
		}
		progress(m.Event)
	}
}

// Child runs a test and exits, if this process is the child of an agent. Otherwise Child returns.
func Child(start StartHead) {
	if os.Args[0] != childName || os.Getpid() != 1 {
		hasChild.Store(true)
		return
	}
	if err := child(start); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func child(start StartHead) error {
	var j job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // returns when the agent is gone
		os.Exit(1)
	}()
	// The agent has priority for CPU and memory, and the test must not inherit the priority. A failure does not change the result.
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, 0)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	if err := j.mount(); err != nil {
		return fmt.Errorf("create the private directory: %w", err)
	}
	if err := j.connect(); err != nil {
		return fmt.Errorf("create the private network, for which the agent needs CAP_NET_ADMIN and /dev/net/tun: %w", err)
	}
	out := json.NewEncoder(os.Stdout)
	r := &run{job: &j, progress: func(e api.JobEvent) { _ = out.Encode(message{Event: e}) }} // fails if the agent is gone
	if err := r.all(context.Background(), start, os.NewFile(3, "console log")); err != nil {
		return err
	}
	return out.Encode(message{Checks: r.checks})
}

// mount changes to a private tmpfs, which has the artifacts without the permission to write.
func (j *job) mount() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", logDir(j.DataDir), "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0700"); err != nil {
		return err
	}
	if err := os.Chdir(logDir(j.DataDir)); err != nil {
		return err
	}
	if err := os.Mkdir("artifacts", 0o700); err != nil {
		return err
	}
	for sum, from := range j.Artifacts {
		to := filepath.Join("artifacts", sum)
		if err := os.WriteFile(to, nil, 0o600); err != nil {
			return err
		}
		for _, flags := range []uintptr{unix.MS_BIND, unix.MS_BIND | unix.MS_REMOUNT | unix.MS_RDONLY} {
			if err := unix.Mount(from, to, "", flags, ""); err != nil {
				return fmt.Errorf("%s: %w", from, err)
			}
		}
	}
	return os.WriteFile(keyFile, j.Key, 0o600)
}

// connect creates the only network: a cable between the temporary head and the machine.
func (j *job) connect() error {
	tap := &netlink.Tuntap{Name: j.Hardware.Tap, Mode: netlink.TUNTAP_MODE_TAP}
	if err := netlink.LinkAdd(tap); err != nil {
		return err
	}
	address, err := netlink.ParseAddr(j.Address.String())
	if err != nil {
		return err
	}
	if j.Address.Addr().Is6() {
		address.Flags = unix.IFA_F_NODAD // the check for a duplicate would wait for the machine
	}
	loopback := &netlink.Device{Name: "lo"}
	const maxMTU = 65521 // of a tap device
	return errors.Join(netlink.LinkSetMTU(tap, min(j.MTU, maxMTU)), netlink.AddrAdd(tap, address), netlink.LinkSetUp(tap), netlink.LinkSetUp(loopback))
}
