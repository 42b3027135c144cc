package root

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/nodetest"
)

// testTarget returns a target on a machine with this amount of free memory.
func testTarget(t *testing.T, path string, mibFree int64) *Target {
	t.Helper()
	if err := os.MkdirAll(path, 0o755); err != nil {
		t.Fatal(err)
	}
	tg, err := New(path, "/run/luna", nodetest.Quiet())
	if err != nil {
		t.Fatal(err)
	}
	tg.memory = func() (int64, int64, error) { return 4096 * mib, mibFree * mib, nil }
	tg.pageSize = 4096
	return tg
}

func TestTargetNotMounted(t *testing.T) {
	tg := testTarget(t, t.TempDir(), 1000)
	err := tg.CheckMounted()
	if err == nil || !strings.Contains(err.Error(), "nothing is mounted on "+tg.Path+": the partscript must mount") {
		t.Errorf("got error %v", err)
	}
	if _, err := tg.reserve(1, 1); err != nil {
		t.Errorf("a simulated node takes any folder: %v", err)
	}
}

func TestTargetTmpfs(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const path = "/mnt/sys root" // a blank is escaped in mountinfo
	tg := testTarget(t, path, 1000)
	mount := func() {
		t.Helper()
		if err := unix.Mount("tmpfs", path, "tmpfs", unix.MS_NODEV, "size=64m"); err != nil {
			t.Fatal(err)
		}
	}
	mount()
	work, err := tg.reserve(10*mib, 20*mib)
	if err != nil || work != path+"/.luna-install" {
		t.Errorf("an image that fits: got %q, %v", work, err)
	}
	if free, _ := room(path); free > 64*mib {
		t.Errorf("the tmpfs grew to %d MiB for an image that fits", free/mib)
	}

	if _, err := tg.reserve(100*mib, 300*mib); err != nil {
		t.Errorf("an image for which there is memory: %v", err)
	}
	if free, _ := room(path); free < 400*mib {
		t.Errorf("the tmpfs has %d MiB free, it should have grown to more than 400", free/mib)
	}
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil || st.Flags&unix.ST_NODEV == 0 {
		t.Errorf("growing took nodev away (%v)", err)
	}

	_, err = tg.reserve(100*mib, 960*mib)
	if want := "the installation needs 1276 MiB of memory, but only 1000 of 4096 MiB are free"; err == nil || err.Error() != want {
		t.Errorf("an image for which there is no memory: got %v, want %s", err, want)
	}

	tg.memory = func() (int64, int64, error) { return 4096 * mib, 450 * mib, nil }
	if work, window, err := tg.Prepare(100*mib, 300*mib); err != nil || window != 16*mib {
		t.Errorf("memory for a part of the artifact: got %q, window %d, %v", work, window, err)
	}

	// Nested and busy file systems are unmounted, too.
	if err := os.Mkdir(path+"/boot", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", path+"/boot", "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	busy, err := os.Create(path + "/boot/busy")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	if _, err := tg.Restore(nil); err != nil {
		t.Error(err)
	}
	if left, _ := tg.Mounts(); len(left) > 0 {
		t.Errorf("still mounted: %v", left)
	}

	// Earlier mounts are kept on request.
	mount()
	before, err := tg.Mounts()
	if err != nil {
		t.Fatal(err)
	}
	mount()
	if _, err := tg.Restore(before); err != nil {
		t.Error(err)
	}
	if left, _ := tg.Mounts(); len(left) != 1 {
		t.Errorf("mounted after clearing: %v, want the one of before", left)
	}
}

// ext4 creates and mounts a file system in a file.
func ext4(t *testing.T, path, size string) (image string) {
	t.Helper()
	nodetest.Needs(t, "mkfs.ext4", "debugfs", "mount")
	image = filepath.Join(t.TempDir(), "disk")
	f, err := os.Create(image)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	nodetest.Command(t, "mkfs.ext4", "-q", image, size)
	if err := os.MkdirAll(path, 0o755); err != nil {
		t.Fatal(err)
	}
	nodetest.Command(t, "mount", "-o", "loop", image, path)
	t.Cleanup(func() { _ = unix.Unmount(path, 0) })
	return image
}

func TestTargetDisk(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const path = "/mnt/disk"
	tg := testTarget(t, path, 1000)
	ext4(t, path, "128M")
	if work, err := tg.reserve(10*mib, 60*mib); err != nil || work != path+"/.luna-install" {
		t.Errorf("a disk with room for both: got %q, %v", work, err)
	}
	if work, err := tg.reserve(60*mib, 70*mib); err != nil || work != "/run/luna" {
		t.Errorf("a disk with room for the tree: got %q, %v", work, err)
	}
	if _, err := tg.reserve(10*mib, 200*mib); err == nil || !strings.Contains(err.Error(), "MiB free, but the tree and the artifact need 251 MiB") {
		t.Errorf("a small disk: got %v", err)
	}
	tg.memory = func() (int64, int64, error) { return 128 * mib, 100 * mib, nil }
	if _, err := tg.reserve(60*mib, 70*mib); err == nil {
		t.Error("a disk with room for the tree, no memory for the artifact: no error")
	}
}

// writeToJournal creates a file with its directories, and commits the journal.
func writeToJournal(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
}

// TestSettle reads the disk without the journal, like GRUB after a power failure.
func TestSettle(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const path = "/mnt/disk"
	tg := testTarget(t, path, 1000)
	image := ext4(t, path, "64M")
	isReadable := func(file string) bool {
		return strings.Contains(nodetest.Command(t, "debugfs", "-R", "cat "+file, image), "set default=0")
	}
	// The test needs a file that only the journal knows. A sync by any other process of the machine also writes this file system.
	var file string
	for attempt := 0; file == "" || isReadable(file); attempt++ {
		if attempt == 100 {
			t.Fatal("this kernel writes beside the journal at once: the test would prove nothing")
		}
		file = fmt.Sprintf("/boot%d/grub/grub.cfg", attempt)
		writeToJournal(t, path+file, "set default=0\n")
	}
	if err := tg.Settle(); err != nil {
		t.Fatal(err)
	}
	if !isReadable(file) {
		t.Errorf("a boot loader that does not replay the journal does not find %s", file)
	}
	// It is thawed again.
	if err := os.WriteFile(path+"/after", bytes.Repeat([]byte("x"), mib), 0o644); err != nil {
		t.Error(err)
	}
}

// TestSettleReportsLostData: the disk is too small for the data in the page cache. Only syncfs returns the
// error.
func TestSettleReportsLostData(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Needs(t, "mkfs.ext4", "mount")
	const path = "/mnt/lossy"
	small := t.TempDir()
	nodetest.Command(t, "mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", small)
	t.Cleanup(func() { _ = unix.Unmount(small, unix.MNT_DETACH) })
	image := filepath.Join(small, "disk")
	f, err := os.Create(image)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	nodetest.Command(t, "mkfs.ext4", "-q", "-O", "^has_journal", "-E", "nodiscard", image, "64M")
	tg := testTarget(t, path, 1000)
	if err := os.MkdirAll(path, 0o755); err != nil {
		t.Fatal(err)
	}
	nodetest.Command(t, "mount", "-o", "loop", image, path)
	t.Cleanup(func() { _ = unix.Unmount(path, unix.MNT_DETACH) })
	if err := os.WriteFile(path+"/tree", bytes.Repeat([]byte("x"), 20*mib), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := tg.Settle(); err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "the disk has lost data") {
		t.Errorf("the disk is smaller than it says, and settle gives %v", err)
	}
}

// TestLargePages has the tree of the lab, whose 129 MiB take 299 MiB in pages of 64 KiB.
func TestLargePages(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	for _, tt := range []struct{ memory, least, most int64 }{{1000, 40 + 299, 600}, {380, 300, 300}} {
		tg := testTarget(t, "/mnt/root", tt.memory)
		tg.pageSize = 64 << 10
		if err := unix.Mount("tmpfs", tg.Path, "tmpfs", 0, "size=64m"); err != nil {
			t.Fatal(err)
		}
		_, err := tg.reserve(40*mib, 129*mib)
		if free, _ := room(tg.Path); err != nil || free/mib < tt.least || free/mib > tt.most {
			t.Errorf("%+v: the tmpfs has %d MiB, error %v", tt, free/mib, err)
		}
	}
}
