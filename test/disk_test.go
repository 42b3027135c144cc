package test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// testDisk is a separate file system for the data of one head.
type testDisk struct {
	dir, file string
	device    string // loop0
}

// newDisk creates a disk with the given size for a head before the start of the agent. The disk is
// an ext4 file system on a loop device, so full disks and I/O errors behave realistically.
func newDisk(t *testing.T, s *site.Site, h *site.Head, mib int) *testDisk {
	t.Helper()
	d := &testDisk{dir: h.Dir(), file: filepath.Join(s.Lab.Dir(), h.Name+".disk")}
	must(t, os.MkdirAll(d.dir, 0o700))
	shell(t, "", `truncate -s "$1"M "$2" && mkfs.ext4 -q -m 0 "$2"`, strconv.Itoa(mib), d.file)
	d.mount(t)
	t.Cleanup(func() {
		if err := unix.Unmount(d.dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return d
}

func (d *testDisk) mount(t *testing.T) {
	t.Helper()
	d.device = filepath.Base(strings.TrimSpace(shell(t, "", `mount -o loop,errors=remount-ro "$1" "$2" && findmnt -no SOURCE "$2"`, d.file, d.dir)))
}

// fill fills the disk except for some KiB, until free or the end of the test.
func (d *testDisk) fill(t *testing.T, leave int) {
	t.Helper()
	t.Cleanup(func() { d.free(t) })
	shell(t, d.dir, `dd if=/dev/zero of=ballast bs=1M 2>/dev/null || true
dd if=/dev/zero of=ballast bs=4k oflag=append conv=notrunc 2>/dev/null || true
truncate -s -"$1"K ballast; sync -f .`, strconv.Itoa(leave))
}

func (d *testDisk) free(t *testing.T) {
	t.Helper()
	if err := os.Remove(filepath.Join(d.dir, "ballast")); !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
}

// makeReadOnly triggers an error in the file system. The kernel then makes the file system
// read-only, even for open files.
func (d *testDisk) makeReadOnly(t *testing.T) {
	t.Helper()
	must(t, os.WriteFile("/sys/fs/ext4/"+d.device+"/trigger_fs_error", []byte("1"), 0))
}

// repair checks and remounts the file system, as an administrator would. No process may use the
// disk.
func (d *testDisk) repair(t *testing.T) {
	t.Helper()
	must(t, site.Until(t.Context(), 10*time.Second, "the disk is not in use", func() error { return unix.Unmount(d.dir, 0) }))
	// A mount namespace of another test can still hold the failed file system. For the same file, mount would return that one.
	shell(t, "", `cp "$1" "$1.new" && mv "$1.new" "$1"`, d.file)
	shell(t, "", `e2fsck -fy "$1" >/dev/null || [ $? -le 1 ]`, d.file)
	d.mount(t)
}

// writeLoad changes a node through a head repeatedly, and measures the longest time between two
// acknowledged changes. Times without a running test machine do not count.
type writeLoad struct {
	done  chan struct{}
	stop  context.CancelFunc
	acked int
	worst time.Duration
	err   error // error of the last change
}

func startWrites(t *testing.T, h *site.Head) *writeLoad {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	w := &writeLoad{done: make(chan struct{}), stop: stop}
	t.Cleanup(stop)
	suspended := suspendedTime(t)
	go func() {
		defer close(w.done)
		client := agenttest.Client(h.Socket())
		defer client.HTTP.CloseIdleConnections()
		pace := time.NewTicker(50 * time.Millisecond)
		defer pace.Stop()
		last, lost := time.Now(), suspended()
		for n := 0; ctx.Err() == nil; n++ {
			<-pace.C
			// Wait for the result of the last change.
			_, err := client.Change(context.WithoutCancel(ctx), "node", "node001", map[string]any{"port": strconv.Itoa(n)}, api.Edit{})
			now, lostNow := time.Now(), suspended()
			w.worst = max(w.worst, now.Sub(last)-(lostNow-lost))
			if w.err = err; err == nil {
				w.acked++
				last, lost = now, lostNow
			}
		}
	}()
	return w
}

// end stops the changes and verifies the maximum interruption.
func (w *writeLoad) end(t *testing.T, during string) {
	t.Helper()
	w.stop()
	<-w.done
	t.Logf("%s: %d writes, longest interruption %.2f s", during, w.acked, w.worst.Seconds())
	if w.acked == 0 {
		t.Errorf("%s: no write succeeded: %v", during, w.err)
	}
	labtest.Outage(t, fmt.Sprintf("%s: interruption of writes (last error: %v)", during, w.err), w.worst, maxOutage)
}

// makeLeader restarts each different leader until the given head is elected.
func makeLeader(t *testing.T, s *site.Site, h *site.Head) {
	t.Helper()
	for range 20 {
		leader := leaderOf(t, s, h)
		if leader == h {
			return
		}
		if leader != nil {
			must(t, leader.Agent.Stop(syscall.SIGTERM, 20*time.Second))
			must(t, leader.Start(t.Context()))
		}
		waitForMesh(t, s)
	}
	t.Fatalf("%s was not elected as leader", h.Name)
}

func leaderOf(t *testing.T, s *site.Site, asked *site.Head) *site.Head {
	t.Helper()
	var list []site.HeadStatus
	must(t, asked.JSON(t.Context(), &list, "head", "list"))
	for _, seen := range list {
		if seen.Leader {
			return s.Head(seen.Name)
		}
	}
	return nil
}

// waitForMesh waits until every head is healthy. The long timeout allows for a busy machine.
func waitForMesh(t *testing.T, s *site.Site) {
	t.Helper()
	must(t, site.Until(t.Context(), 2*time.Minute, "every head is healthy", func() error { return s.Settle(t.Context()) }))
}

// waitForWarning waits until the list of heads on the head asked contains one of the given warnings
// about a head. Without words, waitForWarning waits until the head has no warnings.
func waitForWarning(t *testing.T, asked, about *site.Head, words ...string) {
	t.Helper()
	must(t, site.Until(t.Context(), time.Minute, fmt.Sprintf("%s shows a warning about %s: %q", asked.Name, about.Name, words), func() error {
		var list []struct {
			Name     string
			Warnings []string
		}
		if err := asked.JSON(t.Context(), &list, "head", "list"); err != nil {
			return err
		}
		for _, h := range list {
			if h.Name != about.Name {
				continue
			}
			all := strings.Join(h.Warnings, "\n")
			if len(words) == 0 && all == "" {
				return nil
			}
			for _, w := range words {
				if strings.Contains(all, w) {
					return nil
				}
			}
			return fmt.Errorf("the warnings are %q", all)
		}
		return errors.New("the head is not in the list")
	}))
}

// waitForSameInventory waits until every head has the same inventory.
func waitForSameInventory(t *testing.T, s *site.Site) {
	t.Helper()
	must(t, site.Until(t.Context(), time.Minute, "every head has the same inventory", func() error {
		want, err := readInventory(t.Context(), s.Heads[0])
		if err != nil {
			return err
		}
		for _, h := range s.Heads[1:] {
			if got, err := readInventory(t.Context(), h); err != nil || got != want {
				return fmt.Errorf("%s: %w\n%s\n%s:\n%s", h.Name, err, got, s.Heads[0].Name, want)
			}
		}
		return nil
	}))
}

// TestFailingDisk verifies the behaviour of a head with a full or read-only disk. The head shows a
// warning, does not disturb the remaining heads, and recovers as soon as the disk is writable.
func TestFailingDisk(t *testing.T) {
	s := newSite(t, "disk", 0)
	labtest.Context(t, 20*time.Minute)
	var d *testDisk
	for i := range 3 {
		h, err := s.Add(t.Context(), fmt.Sprintf("h%d", i+1), netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}))
		must(t, err)
		if i == 0 {
			d = newDisk(t, s, h, 192)
		}
		must(t, h.Start(t.Context()))
	}
	must(t, s.Mesh(t.Context()))
	waitForMesh(t, s)
	failing := s.Heads[0]
	luna(t, failing, "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	tree := kernelTree(t, s.Lab)
	shell(t, tree, "head -c 1M /dev/urandom >boot/initrd.img-6.1.0; head -c 64M /dev/urandom >incompressible")
	addGroup(t, failing, tree)
	luna(t, failing, "node", "add", "-g", "compute", "-n", "node001")

	t.Run("FullDuringPack", func(t *testing.T) { testFullDuringBuild(t, s, d, failing) })
	t.Run("FullAtStart", func(t *testing.T) { testFullAtStart(t, s, d, failing) })
	t.Run("ReadOnlyLeader", func(t *testing.T) { testReadOnlyLeader(t, s, d, failing) })
}

// checkAgentRunning verifies that the agent still runs with the given process ID.
func checkAgentRunning(t *testing.T, h *site.Head, pid int) {
	t.Helper()
	if !h.Agent.Running() || h.Agent.Pid() != pid {
		t.Errorf("the agent of %s ended or restarted", h.Name)
	}
}

// testFullDuringBuild fills the disk while a head builds an image.
func testFullDuringBuild(t *testing.T, s *site.Site, d *testDisk, failing *site.Head) {
	makeLeader(t, s, failing)
	pid := failing.Agent.Pid()
	d.fill(t, 24<<10)
	w := startWrites(t, s.Heads[1])
	_, err := failing.Luna(t.Context(), "osimage", "pack", "compute", "--copy_boot")
	refused(t, err, 1, "MiB of files does not fit")
	checkAgentRunning(t, failing, pid)
	w.end(t, "while a pack fills the disk")
	var image struct{ Versions []any }
	must(t, failing.JSON(t.Context(), &image, "osimage", "show", "compute"))
	if len(image.Versions) > 0 {
		t.Errorf("the failed pack has published %v", image.Versions)
	}
	if left := shell(t, d.dir, `find . -name 'draft-*' -o -name 'initrd-*'`); left != "" {
		t.Errorf("temporary files remain:\n%s", left)
	}
	d.free(t)
	luna(t, failing, "osimage", "pack", "compute", "--copy_boot")
	waitForWarning(t, s.Heads[1], failing)
	waitForMesh(t, s)
	waitForSameInventory(t, s)
	must(t, wholeArtifacts(failing))
}

// wholeArtifacts returns an error if the hash of an artifact differs from the file name.
func wholeArtifacts(h *site.Head) error {
	all, err := filepath.Glob(filepath.Join(h.Dir(), "artifacts", strings.Repeat("[0-9a-f]", 64)))
	for _, path := range all {
		b, read := os.ReadFile(path)
		if got := fmt.Sprintf("%x", sha256.Sum256(b)); read != nil || got != filepath.Base(path) {
			err = errors.Join(err, read, fmt.Errorf("%s is incomplete", path))
		}
	}
	return err
}

// startDamaged starts a head with possibly unusable data. startDamaged returns nil as soon as the
// head answers as a member, or the exit error of the agent.
func startDamaged(t *testing.T, h *site.Head) error {
	t.Helper()
	must(t, h.Launch())
	must(t, site.Until(t.Context(), 2*time.Minute, h.Name+" is a member, or the agent has ended", func() error {
		if !h.Agent.Running() {
			return nil
		}
		_, err := h.Luna(t.Context(), "head", "list")
		return err
	}))
	if h.Agent.Running() {
		return nil
	}
	return h.Agent.Wait(t.Context())
}

// testFullAtStart verifies that a head starts with a full disk and the old state, and takes part in
// the cluster again as soon as space is available.
func testFullAtStart(t *testing.T, s *site.Site, d *testDisk, failing *site.Head) {
	must(t, failing.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	d.fill(t, 0)
	w := startWrites(t, s.Heads[1])
	luna(t, s.Heads[2], "node", "add", "-g", "compute", "-n", "node[1000-2999]")
	luna(t, s.Heads[2], "node", "delete", "node[1000-2999]")
	must(t, startDamaged(t, failing))
	pid := failing.Agent.Pid()
	waitForWarning(t, failing, failing, "no space left")
	waitForWarning(t, s.Heads[2], failing, "no space left")
	w.end(t, "while a head starts with a full disk")
	luna(t, failing, "node", "add", "-g", "compute", "-n", "node004")
	waitForNode(t, s.Heads[2], "node004")
	checkAgentRunning(t, failing, pid)
	d.free(t)
	waitForWarning(t, s.Heads[2], failing)
	waitForMesh(t, s)
	waitForSameInventory(t, s)
	checkAgentRunning(t, failing, pid)
}

func testReadOnlyLeader(t *testing.T, s *site.Site, d *testDisk, failing *site.Head) {
	makeLeader(t, s, failing)
	pid := failing.Agent.Pid()
	w := startWrites(t, s.Heads[1])
	d.makeReadOnly(t)
	luna(t, s.Heads[2], "node", "add", "-g", "compute", "-n", "node002")
	waitForWarning(t, s.Heads[2], failing, "read-only file system", "input/output error")
	// The head with the failed disk forwards the change to the leader, but cannot apply the change.
	luna(t, failing, "node", "add", "-g", "compute", "-n", "node003")
	waitForNode(t, s.Heads[2], "node003")
	w.end(t, "while the disk is read-only")
	checkAgentRunning(t, failing, pid)
	if leaderOf(t, s, s.Heads[2]) == failing {
		t.Errorf("%s is the leader but cannot write", failing.Name)
	}
	must(t, failing.Agent.Stop(syscall.SIGTERM, 30*time.Second))
	d.repair(t)
	must(t, failing.Start(t.Context()))
	waitForMesh(t, s)
	waitForSameInventory(t, s)
	must(t, wholeArtifacts(failing))
}

// TestDiskFullDuringSnapshot verifies that a head survives a full disk when a Raft snapshot is due,
// and writes a snapshot later.
// testFullAtStart covers a snapshot without sufficient space, too.
func TestDiskFullDuringSnapshot(t *testing.T) {
	soak.Only(t, "testFullAtStart also fails a snapshot")
	s := newSite(t, "disksnap", 0)
	var d *testDisk
	for i := range 3 {
		h, err := s.Add(t.Context(), fmt.Sprintf("h%d", i+1), netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}))
		must(t, err)
		if i == 2 {
			d = newDisk(t, s, h, 192)
		}
		must(t, h.Start(t.Context()))
	}
	must(t, s.Mesh(t.Context()))
	waitForMesh(t, s)
	failing := s.Heads[2]
	pid := failing.Agent.Pid()
	luna(t, s.Heads[0], "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	addGroup(t, s.Heads[0], kernelTree(t, s.Lab))
	luna(t, s.Heads[0], "node", "add", "-g", "compute", "-n", "node[001-999]")

	changes := 0
	changeAll := func() { // a few bytes in the log, and much work for a start
		changes++
		luna(t, s.Heads[0], "node", "set", "%compute", fmt.Sprint("comment=", changes))
	}
	snapshots := func() []string {
		all, err := filepath.Glob(filepath.Join(d.dir, "raft/snapshots/*[0-9]"))
		must(t, err)
		return all
	}
	for range 5 {
		changeAll()
	}
	d.fill(t, 1500) // enough for the log, but not for a snapshot with the undo data of these changes
	w := startWrites(t, s.Heads[0])
	must(t, site.Until(t.Context(), 6*time.Minute, "a snapshot fails", func() error {
		changeAll()
		text, err := os.ReadFile(failing.Agent.Log())
		if err != nil || !strings.Contains(string(text), "failed to take snapshot") {
			return fmt.Errorf("%v, %w", snapshots(), err)
		}
		return nil
	}))
	w.end(t, "while a snapshot is due and the disk is full")
	checkAgentRunning(t, failing, pid)
	before := snapshots()
	d.free(t)
	waitForWarning(t, s.Heads[0], failing)
	waitForMesh(t, s)
	must(t, site.Until(t.Context(), 6*time.Minute, "a snapshot succeeds", func() error {
		changeAll()
		if slices.Equal(snapshots(), before) {
			return fmt.Errorf("%v", snapshots())
		}
		return nil
	}))
	waitForSameInventory(t, s)
	checkAgentRunning(t, failing, pid)
}
