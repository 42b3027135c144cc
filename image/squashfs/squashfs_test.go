package squashfs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/squashfs"
	"github.com/clustervision/luna/test/imagetest"
)

var must = imagetest.Must

// convert returns the path of a squashfs with the files of an artifact.
func convert(t *testing.T, artifact []byte, withZstd bool) string {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "squashfs"))
	must(t, err)
	defer f.Close()
	must(t, squashfs.Convert(t.Context(), bytes.NewReader(artifact), f, withZstd))
	return f.Name()
}

// mount mounts a squashfs as a node does. The test continues in a thread with its own mounts.
func mount(t *testing.T, file string) (root string) {
	t.Helper()
	imagetest.NeedRoot(t)
	runtime.LockOSThread() // the thread ends with the test
	must(t, unix.Unshare(unix.CLONE_NEWNS))
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	root, layers := t.TempDir(), t.TempDir()
	must(t, unix.Mount("tmpfs", layers, "tmpfs", 0, "size=64m"))
	err := squashfs.Mount(file, layers, root)
	must(t, errors.Join(err, unix.Unmount(layers, unix.MNT_DETACH), os.Remove(file)))
	t.Cleanup(func() { must(t, unix.Unmount(root, 0)) })
	return root
}

// wholeSeconds removes the expected differences: fractions of seconds, times before 1970, and small holes. A tmpfs before Linux 6.6
// has no attributes user.*, so the attribute of a file in the supplement is left out, too.
func wholeSeconds(files map[string]imagetest.Seen) {
	for name, f := range files {
		if f.Mtime, _, _ = strings.Cut(f.Mtime, "."); f.Mtime[0] == '-' {
			f.Mtime = "0"
		}
		if f.Size < 1<<20 {
			f.Holes = ""
		}
		if name == "a/sparse" {
			f.Xattrs = nil
		}
		files[name] = f
	}
}

// TestKernelReadsAllFiles compares a tree with the root of a node. The tree has files of every kind, and tables with several blocks.
func TestKernelReadsAllFiles(t *testing.T) {
	tree := imagetest.EveryKind(t)
	noise := make([]byte, 2<<17+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for i, size := range []int{1<<17 - 1, 1 << 17, 1<<17 + 1, len(noise)} {
		must(t, os.WriteFile(filepath.Join(tree, fmt.Sprint("noise", i)), noise[:size], 0o644))
	}
	for i := range 2100 {
		name := filepath.Join(tree, "usr", fmt.Sprint(strings.Repeat("n", i%40), i))
		must(t, errors.Join(os.WriteFile(name, noise[i:2*i], 0o644), os.Chown(name, i, i), unix.Setxattr(name, "user.n", noise[i:i+8], 0)))
	}
	must(t, os.Link(filepath.Join(tree, "a/file"), filepath.Join(tree, "usr/n-hard")))
	imagetest.Run(t, "setcap", "cap_net_raw+ep", filepath.Join(tree, "a/all-hole"))
	must(t, errors.Join(os.Chown(tree, 7, 8), os.Chmod(tree, 0o751)))
	artifact, _ := imagetest.Pack(t, tree)
	for name, withZstd := range map[string]bool{"zstd": true, "zlib": false} {
		t.Run(name, func(t *testing.T) {
			file := convert(t, artifact, withZstd)
			imagetest.Run(t, "cmp", file, convert(t, artifact, withZstd))
			imagetest.Run(t, "unsquashfs", "-lls", file)
			imagetest.SameTree(t, tree, mount(t, file), wholeSeconds)
		})
	}
}

// TestChanges verifies that the root behaves like a tmpfs, and that only written data takes memory.
func TestChanges(t *testing.T) {
	artifact, _ := imagetest.Pack(t, imagetest.EveryKind(t))
	root := mount(t, convert(t, artifact, true))
	for _, name := range []string{"/a/file", "/a/lastlog"} {
		must(t, imagetest.AppendTo(root+name))
	}
	must(t, errors.Join(os.Chown(root+"/a/b/big", 1, 1), os.Rename(root+"/a-b", root+"/renamed")))
	if seen := imagetest.Look(t, root); seen["shared/hard"].Content != seen["a/file"].Content || seen["renamed/grüße–日本語"].Size == 0 {
		t.Errorf("a hard link is broken, or a renamed directory is empty: %+v", seen["shared/hard"])
	}
	imagetest.Run(t, "rsync", "-aHAXx", "--exclude=/a", root+"/", t.TempDir()) // as luna osimage grab
	var dir, file unix.Stat_t
	var fs unix.Statfs_t
	must(t, errors.Join(unix.Stat(root, &dir), unix.Stat(root+"/usr/bin/su", &file), unix.Statfs(root, &fs)))
	if used := int64(fs.Blocks-fs.Bfree) * fs.Bsize; used > 1<<20 || dir.Dev != file.Dev {
		t.Errorf("the changes take %d bytes; the devices are %d and %d", used, dir.Dev, file.Dev)
	}
}

func TestEmptyTree(t *testing.T) {
	tree := t.TempDir()
	artifact, _ := imagetest.Pack(t, tree)
	imagetest.SameTree(t, tree, mount(t, convert(t, artifact, true)), wholeSeconds)
}

func TestConvertFails(t *testing.T) {
	tree := t.TempDir()
	imagetest.Write(t, tree, map[string]string{"file": strings.Repeat("text", 1<<16)})
	artifact, _ := imagetest.Pack(t, tree)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	must(t, err)
	defer full.Close()
	if err := squashfs.Convert(t.Context(), bytes.NewReader(artifact), full, true); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("full disk: %v", err)
	}
	out, err := os.Create(filepath.Join(tree, "out"))
	must(t, err)
	defer out.Close()
	if err := squashfs.Convert(t.Context(), bytes.NewReader(artifact[:len(artifact)/2]), out, true); err == nil {
		t.Error("a truncated artifact is converted")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := squashfs.Convert(ctx, bytes.NewReader(artifact), out, true); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
}
