package agent_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/test/agenttest"
)

// backgroundCommand is a running luna.
type backgroundCommand struct {
	mu        sync.Mutex
	output    strings.Builder
	interrupt context.CancelFunc
	status    chan int
}

func (a administrator) start(line string) *backgroundCommand {
	ctx, cancel := context.WithCancel(a.Context())
	c := &backgroundCommand{interrupt: cancel, status: make(chan int, 1)}
	root := cli.Root()
	root.SetOut(io.Discard)
	root.SetErr(c)
	go func() {
		c.status <- cli.Run(ctx, root, append(strings.Fields(line), "--server", "unix://"+a.head.Config.Socket))
	}()
	return c
}

func (c *backgroundCommand) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.Write(b)
}

func (c *backgroundCommand) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.String()
}

// holdBuild starts a build of compute, which stops at the kernel until the file is closed: a lease delays each open.
func (s buildSite) holdBuild(a administrator) (*backgroundCommand, io.Closer) {
	kernel, err := os.Open(filepath.Join(s.tree, "boot/vmlinuz-6.1"))
	noError(s.T, err)
	s.Cleanup(func() { kernel.Close() })
	_, err = unix.FcntlInt(kernel.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	noError(s.T, err)
	build := a.start(buildCompute)
	agenttest.Eventually(s, time.Minute, "the build opens the kernel", func() bool {
		lease, err := unix.FcntlInt(kernel.Fd(), unix.F_GETLEASE, 0)
		return err == nil && lease != unix.F_WRLCK
	})
	return build, kernel
}

func TestBuildsWaitForEachOther(t *testing.T) {
	t.Parallel()
	const waits = "waiting: head 'h1' is building osimage 'compute'"
	s := newBuildSite(t)
	h1 := s.on(0)
	h1.luna("osimage clone compute --to other -p " + s.tree + "-other")
	h1.luna("osimage clone compute --to cancelled -p " + s.tree + "-cancelled")
	first, kernel := s.holdBuild(h1)
	same := h1.start(buildCompute)
	other := h1.start("osimage build other --copy_boot")
	cancelled := h1.start("osimage build cancelled --copy_boot")
	for _, build := range []*backgroundCommand{same, other, cancelled} {
		agenttest.Eventually(t, time.Minute, "the build says that it waits", func() bool { return strings.Contains(build.String(), waits) })
	}
	cancelled.interrupt()
	if status := <-cancelled.status; status == 0 || strings.Contains(cancelled.String(), "stopped answering") {
		t.Errorf("status %d after Ctrl-C:\n%s", status, cancelled)
	}
	noError(t, kernel.Close())
	for _, build := range []*backgroundCommand{first, same, other} {
		if status := <-build.status; status != 0 {
			t.Errorf("status %d:\n%s", status, build)
		}
	}
	inv := h1.head.View()
	for name, want := range map[string]int{"other": 1, "cancelled": 0} {
		o, _ := inv.OSImage(name)
		if got := len(inv.SortedVersions(o.ID)); got != want {
			t.Errorf("osimage %s has %d versions, want %d", name, got, want)
		}
	}
}
