package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/soak"
)

// smallDisk mounts a small file system and returns its directory.
func smallDisk(t *testing.T, kind string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a small file system takes root")
	}
	dir := filepath.Join(t.TempDir(), kind)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	var err error
	switch kind {
	case "tmpfs":
		err = unix.Mount("tmpfs", dir, "tmpfs", 0, "size=12m")
	case "ext4":
		image := dir + ".img"
		for _, cmd := range [][]string{
			{"truncate", "-s", "24M", image},
			{"mkfs.ext4", "-q", "-m", "0", image},
			{"mount", "-o", "loop", image, dir},
		} {
			if out, runErr := exec.Command(cmd[0], cmd[1:]...).CombinedOutput(); runErr != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w: %s", strings.Join(cmd, " "), runErr, out))
			}
		}
	}
	if err != nil {
		t.Fatalf("making a small %s: %v", kind, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Errorf("unmounting %s: %v", dir, err)
		}
	})
	return dir
}

// fillDisk fills the file system of a directory. Call free to delete the file.
func fillDisk(t *testing.T, dir string) (free func()) {
	t.Helper()
	path := filepath.Join(dir, "ballast")
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, size := range []int{1 << 20, 4096, 1} {
		for chunk := make([]byte, size); err == nil; {
			_, err = file.Write(chunk)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
		err = nil
	}
	_ = file.Sync()
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
}

// formOn creates a cluster of three heads. The first head uses the given directory and is the leader
// or a follower.
func (c *cluster) formOn(dir string, leads bool) []*head {
	c.t.Helper()
	cfg := c.config("h1")
	cfg.Dir = filepath.Join(dir, "raft")
	first := c.start(cfg)
	if err := first.Bootstrap(c.ctx()); err != nil {
		c.t.Fatal(err)
	}
	c.until("h1 leads", first.IsLeader)
	heads := []*head{first, c.join(first, "h2"), c.join(first, "h3")}
	c.until("the right head leads", func() bool {
		leader := c.leader()
		if leader == first && !leads || leader != first && leads {
			avoid := "h1"
			if leads {
				avoid = map[string]string{"h2": "h3", "h3": "h2"}[leader.name]
			}
			_ = leader.TransferLeadership(c.ctx(), avoid)
			return false
		}
		return true
	})
	return heads
}

func TestFullDisk(t *testing.T) {
	for _, test := range []struct {
		kind        string
		leads, soak bool
	}{{"tmpfs", true, false}, {"tmpfs", false, true}, {"ext4", true, true}, {"ext4", false, false}} {
		t.Run(fmt.Sprintf("%s leads %t", test.kind, test.leads), func(t *testing.T) {
			if test.soak {
				soak.Only(t, "the other two cases cover both file systems and both roles")
			}
			dir := smallDisk(t, test.kind)
			c := newCalmCluster(t)
			c.timing.Heartbeat, c.timing.Election, c.timing.Lease = 500*time.Millisecond, 500*time.Millisecond, 300*time.Millisecond
			heads := c.formOn(dir, test.leads)
			victim := heads[0]
			free := fillDisk(t, dir)
			var lines []string
			write := func() uint64 {
				lines = append(lines, fmt.Sprint(len(lines), strings.Repeat("x", 3000)))
				return c.write(lines[len(lines)-1])
			}
			began := time.Now()
			changed := victim.DiskChanged()
			for victim.DiskError() == nil {
				began = time.Now()
				write()
			}
			<-changed
			index := write()
			t.Logf("the other heads wrote again %s after the last write to the full disk; %v", time.Since(began), victim.DiskError())
			if err := victim.DiskError(); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "raft.db") {
				t.Errorf("DiskError: %v", err)
			}

			c.notDisturbed(victim, write)
			victim.failingSnapshot()

			free()
			c.until("h1 can write again", func() bool { return victim.DiskError() == nil })
			began = time.Now()
			index = max(index, write())
			victim.has(index, lines...)
			t.Logf("the head with the full disk had all entries %s after there was space", time.Since(began))
			c.canLead(victim, write)

			free = fillDisk(t, dir)
			for victim.DiskError() == nil {
				write()
			}
			applied := victim.AppliedIndex()
			victim.kill()
			victim.restart() // on the full disk
			if got := victim.AppliedIndex(); got < applied {
				t.Errorf("after a start on a full disk the applied index is %d, %d before", got, applied)
			}
			if err := victim.DiskError(); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("DiskError after a start on a full disk: %v", err)
			}
			c.notDisturbed(victim, write)
			free()
			c.until("h1 can write again", func() bool { return victim.DiskError() == nil })
			victim.has(write(), lines...)
			c.canLead(victim, write)
			if err := victim.Snapshot(c.ctx()); err != nil {
				t.Errorf("a snapshot with free space: %v", err)
			}
			victim.kill()
			victim.restart()
			victim.has(write(), lines...)
		})
	}
}

// TestStartOnFullDiskAlone starts a single head on a full disk. The head must restore the state, must
// not lead and must refuse writes. With free space, the head accepts writes without a restart.
func TestStartOnFullDiskAlone(t *testing.T) {
	for _, kind := range []string{"tmpfs", "ext4"} {
		t.Run(kind, func(t *testing.T) {
			dir := smallDisk(t, kind)
			c := newCluster(t)
			cfg := c.config("h1")
			cfg.Dir = filepath.Join(dir, "raft")
			h := c.start(cfg)
			if err := h.Bootstrap(c.ctx()); err != nil {
				t.Fatal(err)
			}
			var lines []string
			index := uint64(0)
			for i := range 40 { // more than the free space in the blocks that ext4 has allocated
				lines = append(lines, fmt.Sprint(i, strings.Repeat("x", 3000)))
				index = c.write(lines[i])
			}
			h.kill()
			free := fillDisk(t, dir)
			for range 2 {
				h.restart()
				h.has(index, lines...)
				if err := h.DiskError(); !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("DiskError: %v", err)
				}
				ctx, cancel := context.WithTimeout(c.ctx(), 3*h.cfg.Timing.Election)
				if _, _, err := h.Apply(ctx, []byte("x")); err == nil {
					t.Error("the head accepts a write")
				}
				cancel()
				if h.IsLeader() {
					t.Error("the head leads")
				}
				h.kill()
			}
			h.restart()
			free()
			lines = append(lines, "room")
			h.has(c.write("room"), lines...)
			h.kill()
			h.restart()
			h.has(index, lines...)
		})
	}
}

// notDisturbed checks the writes of the cluster during a failure of the victim's disk. The victim must
// know the leader.
func (c *cluster) notDisturbed(victim *head, write func() uint64) {
	c.t.Helper()
	leader := c.leader()
	if leader == victim {
		c.t.Fatal("the head with the full disk leads")
	}
	term := leader.raft.CurrentTerm()
	for range 100 {
		write()
	}
	if !leader.IsLeader() || leader.raft.CurrentTerm() != term {
		c.t.Errorf("leadership has moved from %s in term %d, to term %d", leader.name, term, leader.raft.CurrentTerm())
	}
	c.until("the head with the full disk follows", func() bool { name, _ := victim.Leader(); return name == leader.name })
	var not *NotLeaderError
	if _, _, err := victim.Apply(c.ctx(), []byte("x")); !errors.As(err, &not) || not.Leader != leader.name {
		c.t.Errorf("Apply on a head with a full disk: %v", err)
	}
}

// failingSnapshot checks the removal of an incomplete snapshot on a full disk.
func (h *head) failingSnapshot() {
	h.c.t.Helper()
	if err := h.Snapshot(h.c.ctx()); err == nil {
		h.c.t.Log("there was enough space for a snapshot")
	}
	left, err := filepath.Glob(filepath.Join(h.snaps.dir, "*.tmp", "state.bin"))
	if err != nil || len(left) > 0 {
		h.c.t.Errorf("a failed snapshot has left %q, %v", left, err)
	}
}

// canLead checks that a head can be the leader again.
func (c *cluster) canLead(victim *head, write func() uint64) {
	c.t.Helper()
	c.until("h1 leads again", func() bool {
		leader := c.leader()
		if leader != victim {
			_ = leader.TransferLeadership(c.ctx(), map[string]string{"h2": "h3", "h3": "h2"}[leader.name])
		}
		return leader == victim
	})
	write()
}

// replaceFd replaces the open file descriptor of raft.db with a different file. Then the system calls
// of bbolt fail like on a broken disk.
func (h *head) replaceFd(t *testing.T, path string, flags int) {
	t.Helper()
	links, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		to, _ := os.Readlink("/proc/self/fd/" + link.Name())
		fd, err := strconv.Atoi(link.Name())
		if to != h.store.path || err != nil {
			continue
		}
		other, err := unix.Open(path, flags, 0)
		if err == nil {
			err = errors.Join(unix.Dup3(other, fd, unix.O_CLOEXEC), unix.Close(other))
		}
		if err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatalf("%s is not open", h.store.path)
}

// TestBrokenDisk checks the repair after a failed write and after a failed fsync.
func TestBrokenDisk(t *testing.T) {
	for name, test := range map[string]struct {
		file  string // "" is raft.db
		flags int
	}{
		"write fails": {"", unix.O_RDONLY},
		"fsync fails": {"/dev/zero", unix.O_RDWR},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCalmCluster(t)
			victim := c.formOn(t.TempDir(), true)[0]
			var lines []string
			write := func() uint64 {
				lines = append(lines, fmt.Sprint(len(lines)))
				return c.write(lines[len(lines)-1])
			}
			write()
			before, err := os.Stat(victim.store.path)
			if err != nil {
				t.Fatal(err)
			}
			victim.replaceFd(t, cmp.Or(test.file, victim.store.path), test.flags)
			write()
			c.until("h1 can write again", func() bool {
				return victim.DiskError() == nil && len(victim.log.loud("raft log can be written again")) > 0
			})
			if log := victim.log.loud("raft log cannot be written"); len(log) != 1 {
				t.Errorf("logged %q", log)
			}
			victim.has(write(), lines...)
			after, err := os.Stat(victim.store.path)
			if err != nil || os.SameFile(before, after) {
				t.Errorf("the head still uses the old file, %v", err)
			}
			c.canLead(victim, write)
			victim.kill()
			victim.restart()
			victim.has(write(), lines...)
		})
	}
}

// failWrites makes all writes to a store fail until the returned function is called.
func failWrites(s *store) (repair func()) {
	var repaired atomic.Bool
	s.disk.update(func() {
		s.disk.repair = func() error {
			if repaired.Load() {
				return s.repair()
			}
			return syscall.EIO
		}
	})
	s.disk.fail(syscall.EIO)
	return func() { repaired.Store(true) }
}

// TestHangingDisk checks the election of a new leader when the disk of the leader does not answer.
func TestHangingDisk(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.formOn(t.TempDir(), true)
	victim := heads[0]
	c.write("one")
	changed := victim.DiskChanged()
	hanging, release := make(chan struct{}), make(chan struct{})
	go func() {
		_ = victim.store.write(0, func() error {
			close(hanging)
			<-release
			return nil
		})
	}()
	<-hanging
	late := make(chan error, 1)
	began := time.Now()
	go func() {
		_, _, err := victim.Apply(c.ctx(), []byte("late"))
		late <- err
	}()
	<-changed
	if err := victim.DiskError(); err == nil || !strings.Contains(err.Error(), "does not answer") {
		t.Errorf("DiskError: %v", err)
	}
	c.until("another head leads", func() bool { return heads[1].IsLeader() || heads[2].IsLeader() })
	for _, h := range heads[1:] {
		if h.IsLeader() {
			if _, _, err := h.Apply(c.ctx(), []byte("two")); err != nil {
				t.Error(err)
			}
		}
	}
	t.Logf("the other heads wrote again after %s", time.Since(began))
	close(release)
	if err := <-late; err == nil {
		t.Error("the former leader has written an entry")
	}
	victim.has(c.write("three"), "one", "two", "three")
	if err := victim.DiskError(); err != nil {
		t.Error(err)
	}
}

// TestNoLeadershipForAFullDisk checks the state of a full disk in gossip. A head with a full disk must
// not receive leadership.
func TestNoLeadershipForAFullDisk(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.formOn(t.TempDir(), false)
	victim, leader := heads[0], c.leader()
	repair := failWrites(victim.store)
	c.write("one")
	c.until("all heads know that h1 cannot write", func() bool { return heads[1].member("h1").Unfit && heads[2].member("h1").Unfit })
	if err := leader.TransferLeadership(c.ctx(), "h2", "h3"); err == nil {
		t.Error("h1 or an excluded head has received leadership")
	}
	if err := leader.TransferLeadership(c.ctx()); err != nil {
		t.Fatal(err)
	}
	if next := c.leader(); next == victim || next == leader {
		t.Errorf("%s leads", next.name)
	}
	repair()
	c.until("all heads know that h1 can write", func() bool { return !heads[1].member("h1").Unfit && !heads[2].member("h1").Unfit })
	victim.has(c.write("two"), "one", "two")
}
