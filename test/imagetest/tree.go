package imagetest

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/pkg/xattr"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/test/lab"
)

// EveryKind creates a tree with files of every type and with unusual names.
func EveryKind(t testing.TB) string {
	t.Helper()
	NeedRoot(t, "setcap", "setfacl")
	root := filepath.Join(t.TempDir(), "tree")
	p := func(rel string) string { return filepath.Join(root, rel) }
	for _, d := range []string{"", "a", "a/b", "a-b", "locked", "acl", "old", "empty", "shared", "usr", "usr/bin"} {
		Must(t, os.Mkdir(p(d), 0o755))
	}
	write := func(rel string, content []byte, mode os.FileMode) {
		Must(t, os.WriteFile(p(rel), content, mode))
	}
	write("a/file", []byte("hello\n"), 0o644)
	write("a/empty", nil, 0o600)
	write("a/b/big", bytes.Repeat([]byte("0123456789abcdef"), 600_000), 0o644)
	write("a/zeros", make([]byte, 1<<20), 0o644)
	write("usr/bin/su", []byte("#!"), 0o755)
	write("locked/none", []byte("x"), 0)
	write("a-b/latin\xe9\xff", []byte("not utf-8"), 0o644)
	write("a-b/grüße–日本語", []byte("utf-8"), 0o644)
	write("a-b/line\nbreak = %3D \\", []byte("odd"), 0o644)
	write("a-b/"+strings.Repeat("n", 255), []byte("long"), 0o644)
	deep := "a/" + strings.Repeat(strings.Repeat("d", 200)+"/", 5)
	Must(t, os.MkdirAll(p(deep), 0o750))
	write(deep+"deep", []byte("deep"), 0o644)
	Must(t, os.Link(p(deep+"deep"), p(deep+"twin")))
	Must(t, os.Symlink(strings.Repeat("../", 60)+"far", p("a/longlink")))
	Must(t, os.Symlink("/etc/passwd", p("a/abslink")))
	Must(t, os.Symlink("nowhere", p("a/dangling")))
	Must(t, os.Link(p("a/file"), p("shared/hard")))
	Must(t, os.Link(p("a/file"), p("a/b/hard")))
	Must(t, os.Link(p("a/dangling"), p("shared/hardlink-to-symlink")))
	Must(t, unix.Mknod(p("shared/null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
	Must(t, unix.Mknod(p("shared/disk"), unix.S_IFBLK|0o660, int(unix.Mkdev(259, 1_000_000))))
	Must(t, unix.Mknod(p("shared/fifo"), unix.S_IFIFO|0o622, 0))
	Must(t, os.Link(p("shared/fifo"), p("shared/fifo2")))
	for _, rel := range []string{"shared/null", "shared/disk", "shared/fifo"} { // past the umask
		Must(t, os.Chmod(p(rel), 0o664))
	}

	Sparse(t, p("a/sparse"), 20<<20, map[int64]string{0: "start", 10 << 20: "middle", 20<<20 - 3: "end"})
	Sparse(t, p("a/hole-at-both-ends"), 10<<20+77, map[int64]string{5 << 20: "only"})
	Sparse(t, p("a/all-hole"), 3<<20, nil)
	Sparse(t, p("a/small-hole"), 12288, map[int64]string{8192: "x"})
	Sparse(t, p("a/lastlog"), 20<<30, map[int64]string{292 * 1000: "root", 292 * 60_000_000: "uid sixty million"})
	Must(t, os.Link(p("a/sparse"), p("shared/sparse-hard")))
	Must(t, os.Chown(p("a/lastlog"), 3_000_000, 4_000_000_000))
	attributes(t, p)
	return root
}

// attributes sets owners, modes, times, ACLs and extended attributes.
func attributes(t testing.TB, p func(string) string) {
	t.Helper()
	Must(t, os.Chown(p("a/empty"), 1234, 5678))
	Must(t, os.Chown(p("a/b"), 4_294_967_290, 3_000_000_000))
	Must(t, os.Lchown(p("a/abslink"), 77, 88))
	Must(t, unix.Chmod(p("usr/bin/su"), 0o4755))
	Must(t, unix.Chmod(p("shared"), 0o3775))
	Must(t, unix.Chmod(p("empty"), 0o1777))
	Must(t, unix.Chmod(p("locked"), 0o500))

	Run(t, "setcap", "cap_net_raw,cap_sys_admin+ep", p("a/file"))
	Run(t, "setfacl", "-m", "u:1001:rwx,g:2002:r--,m::rx", p("a/empty"))
	Run(t, "setfacl", "-m", "u:1001:rwx", "-d", "-m", "u:3003:r-x", p("acl"))
	Must(t, os.WriteFile(p("acl/inherits-nothing"), []byte("x"), 0o644))
	Must(t, os.MkdirAll(p("acl/sub"), 0o700))
	Run(t, "setfacl", "-R", "-b", p("acl/sub"), p("acl/inherits-nothing"))
	Must(t, xattr.Set(p("a/b"), "user.dir", []byte("on a directory")))
	Must(t, xattr.Set(p("a/sparse"), "user.binary\xc3\xa9=%3D", []byte("a\x00b\nc=d")))
	Must(t, xattr.Set(p("a/zeros"), "user.large", bytes.Repeat([]byte("L"), 3000)))
	Must(t, xattr.Set(p("usr/bin/su"), "user.empty", nil))
	Must(t, xattr.LSet(p("a/dangling"), "security.selinux", []byte("system_u:object_r:etc_t:s0\x00")))
	Must(t, xattr.LSet(p("a/file"), "security.selinux", []byte("system_u:object_r:bin_t:s0\x00")))
	Must(t, xattr.LSet(p("shared/null"), "security.selinux", []byte("system_u:object_r:null_device_t:s0\x00")))

	mtime := func(rel string, sec, nsec int64) {
		ts := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Sec: sec, Nsec: nsec}}
		Must(t, unix.UtimesNanoAt(unix.AT_FDCWD, p(rel), ts, unix.AT_SYMLINK_NOFOLLOW))
	}
	mtime("a/empty", 0, 0)
	mtime("a/zeros", -1, 500_000_000)
	mtime("a/b/big", -86_400*365, 0)
	mtime("a/sparse", -1_000_000_000, 123_456_789)
	mtime("a/all-hole", 1_700_000_000, 0)
	mtime("a/abslink", 1, 1)
	mtime("shared/fifo", 4_000_000_000, 999_999_999)
	mtime("shared/null", 1_600_000_000, 1)
	mtime("old", 86_400, 7)
	mtime("a", 1_234_567_890, 987_654_321)
	mtime("", 1_500_000_000, 100)
}

// Sparse creates a file with data only at the given offsets.
func Sparse(t testing.TB, path string, size int64, pieces map[int64]string) {
	t.Helper()
	f, err := os.Create(path)
	Must(t, err)
	Must(t, f.Truncate(size))
	for off, s := range pieces {
		_, err := f.WriteAt([]byte(s), off)
		Must(t, err)
	}
	Must(t, f.Close())
}

// AddSocket makes what no tar can hold.
func AddSocket(t testing.TB, path string) {
	t.Helper()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	Must(t, err)
	l.SetUnlinkOnClose(false)
	Must(t, l.Close())
	var st syscall.Stat_t
	Must(t, syscall.Lstat(path, &st))
}

// Plant creates files in a tree. "name -> target" is a link, and "name/" is a directory.
func Plant(t testing.TB, names ...string) string {
	t.Helper()
	tree := t.TempDir()
	for _, name := range names {
		name, target, link := strings.Cut(name, " -> ")
		path := filepath.Join(tree, name)
		Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		switch {
		case link:
			Must(t, os.Symlink(target, path))
		case strings.HasSuffix(name, "/"):
			Must(t, os.MkdirAll(path, 0o755))
		default:
			Must(t, os.WriteFile(path, []byte(name), 0o755))
		}
	}
	return tree
}

// AddProgram copies a local program and the libraries of the program into a tree.
func AddProgram(t *testing.T, tree, program string) {
	t.Helper()
	path, err := exec.LookPath(program)
	Must(t, err)
	files := append(regexp.MustCompile(`/\S+`).FindAllString(Run(t, "ldd", path), -1), path)
	for _, f := range files {
		to := filepath.Join(tree, f)
		Must(t, os.MkdirAll(filepath.Dir(to), 0o755))
		Run(t, "cp", "-L", f, to)
	}
	if filepath.Dir(path) != "/bin" {
		Must(t, os.MkdirAll(filepath.Join(tree, "bin"), 0o755))
		Run(t, "cp", "-L", path, filepath.Join(tree, "bin"))
	}
}

// AppendTo changes a file.
func AppendTo(path string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString("more")
	return errors.Join(err, f.Close())
}

// DebianTree returns the Debian 12 tree of the lab, with a kernel and dracut. LUNA_TEST_TREE selects a
// different tree.
func DebianTree(t testing.TB) (tree, kernel string) {
	t.Helper()
	tree = os.Getenv("LUNA_TEST_TREE")
	if tree == "" {
		NeedRoot(t, "unshare")
		var err error
		tree, err = lab.DebianTree(t.Context(), slog.Default())
		Must(t, err)
	}
	kernels, err := initrd.Kernels(tree)
	Must(t, err)
	return tree, kernels[0].Version
}

// SmallDebianTree returns a writable copy of [DebianTree] for tests that run dracut repeatedly. It has only a few drivers and tools for disks.
// Its zstd is in /zstd.off, because dracut's compression would take half of the time of a build.
func SmallDebianTree(t *testing.T) (tree, kernel string) {
	t.Helper()
	tree, kernel = DebianTreeWith(t, "cuse", "ena")
	Run(t, "chroot", tree, "bash", "-O", "extglob", "-ec", `
		rm -r /usr/lib/dracut/modules.d/[0-9][0-9]!(bash|base|udev-rules|fs-lib|debian)
		rm /usr/sbin/{*fdisk,*2fs,e2*,mkfs*,fsck.*,*swap*,ip} /usr/bin/{ip,tar,lsblk,partx}
		mv /usr/bin/zstd /zstd.off`)
	return tree, kernel
}

// DebianTreeWith returns a writable DebianTree whose only drivers are the named ones, those of virtio, and their dependencies.
// Copying and compressing all drivers would take most of the time of a build.
func DebianTreeWith(t *testing.T, drivers ...string) (tree, kernel string) {
	t.Helper()
	debian, kernel := DebianTree(t)
	tree = Overlay(t, debian)
	const script = `
		virtio=$(find /lib/modules -name 'virtio*.ko' -exec basename -s .ko {} +)
		needed=$(modprobe --set-version "$0" --show-depends --all $virtio $1 | cut -s -d ' ' -f 2)
		find /lib/modules -name '*.ko' | grep -vxF "$needed" | xargs rm
		depmod "$0"`
	Run(t, "chroot", tree, "bash", "-o", "pipefail", "-ec", script, kernel, strings.Join(drivers, " "))
	return tree, kernel
}

// DummyInstaller builds a replacement for luna-install.
func DummyInstaller(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "luna-install")
	cmd := exec.Command("go", "build", "-o", program, "github.com/clustervision/luna/test/imagetest/testdata/dummyinstall")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the dummy installer: %v\n%s", err, out)
	}
	return program
}

// Pack returns the artifact of a tree.
func Pack(t testing.TB, tree string) ([]byte, artifact.Summary) {
	t.Helper()
	var b bytes.Buffer
	sum, err := artifact.Pack(t.Context(), tree, &b, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), sum
}

// WriterFunc is a function that is an [io.Writer].
type WriterFunc func(p []byte) (int, error)

func (f WriterFunc) Write(p []byte) (int, error) { return f(p) }

// Overlay returns a writable copy of a tree.
func Overlay(t *testing.T, tree string) string {
	t.Helper()
	merged, upper, work := t.TempDir(), t.TempDir(), t.TempDir()
	Must(t, unix.Mount("overlay", merged, "overlay", 0, "lowerdir="+tree+",upperdir="+upper+",workdir="+work))
	t.Cleanup(func() { Must(t, unix.Unmount(merged, 0)) })
	return merged
}
