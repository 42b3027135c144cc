package root

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/nodetest"
)

const (
	fstabBegin = "# Written by luna-install from what the partscript mounted. An entry for / outside of these lines replaces them.\n"
	fstabEnd   = "# End of the lines of luna-install.\n"
)

func TestMergeFstab(t *testing.T) {
	t.Parallel()
	entries := []fstabEntry{
		{"UUID=1", "/", "ext4", "defaults", 1},
		{"UUID=2", "/boot", "ext2", "defaults", 2},
		{"UUID=3", "none", "swap", "sw", 0},
	}
	const all = "UUID=1 / ext4 defaults 0 1\nUUID=2 /boot ext2 defaults 0 2\nUUID=3 none swap sw 0 0\n"
	const stale = fstabBegin + "UUID=9 / xfs defaults 0 0\n" + fstabEnd
	none := fstabBegin + strings.ReplaceAll(all, "UUID", "# replaced: UUID") + fstabEnd
	for _, c := range []struct{ name, text, want string }{
		{"empty", "", fstabBegin + all + fstabEnd},
		{"comments", "# / is a disk\n", fstabBegin + all + fstabEnd + "# / is a disk\n"},
		{"again", stale + "head:/home /home nfs defaults 0 0\n", fstabBegin + all + fstabEnd + "head:/home /home nfs defaults 0 0\n"},
		{"the administrator's", "LABEL=root / ext4 noatime 0 1\n", none + "LABEL=root / ext4 noatime 0 1\n"},
		{"the postscript's", stale + "LABEL=root\t/\text4 noatime 0 1\n", none + "LABEL=root\t/\text4 noatime 0 1\n"},
		{"own boot", "LABEL=b /boot/ ext2 ro 0 0\n", fstabBegin + strings.Replace(all, "UUID=2", "# replaced: UUID=2", 1) + fstabEnd + "LABEL=b /boot/ ext2 ro 0 0\n"},
		{"that of a diskless node", "tmpfs   /       tmpfs    defaults        0 0\n", fstabBegin + all + fstabEnd},
		{"no newline at the end", "# x", fstabBegin + all + fstabEnd + "# x"},
	} {
		got := mergeFstab(c.text, entries)
		if got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
		if again := mergeFstab(got, entries); again != got {
			t.Errorf("%s: the second time it is\n%s", c.name, again)
		}
	}
}

func TestFstabEntries(t *testing.T) {
	t.Parallel()
	tg := &Target{Path: "/sysroot"}
	for _, c := range []struct {
		mount *mountinfo.Info
		want  string
	}{
		{&mountinfo.Info{Mountpoint: "/sysroot", Root: "/", FSType: "ext4", Source: "/dev/x1", Options: "rw,relatime", VFSOptions: "rw"}, "/dev/x1 / ext4 defaults 0 1\n"},
		{&mountinfo.Info{Mountpoint: "/sysroot", Root: "/", FSType: "xfs", Source: "/dev/x1", Options: "rw,noatime", VFSOptions: "rw,attr2,prjquota"}, "/dev/x1 / xfs noatime,prjquota 0 0\n"},
		{&mountinfo.Info{Mountpoint: "/sysroot/boot/efi", Root: "/", FSType: "vfat", Source: "/dev/x2", Options: "rw", VFSOptions: "rw,fmask=0022"}, "/dev/x2 /boot/efi vfat umask=0077 0 2\n"},
		{&mountinfo.Info{Mountpoint: "/sysroot/my data", Root: "/", FSType: "ext4", Source: "/dev/mapper/vg-data", Options: "rw,nosuid"}, `/dev/mapper/vg-data /my\040data ext4 nosuid 0 2` + "\n"},
		{&mountinfo.Info{Mountpoint: "/sysroot/home", Root: "/@home", FSType: "btrfs", Source: "/dev/x3", VFSOptions: "rw,compress=zstd:3,subvolid=257,subvol=/@home"}, "/dev/x3 /home btrfs compress=zstd:3,subvol=/@home 0 0\n"},
		{&mountinfo.Info{Mountpoint: "/sysroot/srv", Root: "/@home/srv", FSType: "btrfs", Source: "/dev/x3", VFSOptions: "subvol=/@home"}, ""},
		{&mountinfo.Info{Mountpoint: "/sysroot/srv", Root: "/srv", FSType: "ext4", Source: "/dev/x3"}, ""},
		{&mountinfo.Info{Mountpoint: "/sysroot/proc", Root: "/", FSType: "proc", Source: "proc"}, ""},
		{&mountinfo.Info{Mountpoint: "/sysroot/dev", Root: "/", FSType: "devtmpfs", Source: "devtmpfs"}, ""},
		{&mountinfo.Info{Mountpoint: "/sysroot/tmp", Root: "/", FSType: "tmpfs", Source: "tmpfs"}, ""},
		{&mountinfo.Info{Mountpoint: "/sysroot/home", Root: "/", FSType: "nfs4", Source: "head:/home", Options: "rw"}, "head:/home /home nfs4 _netdev 0 0\n"},
	} {
		got := ""
		if e, ok := tg.entry(c.mount); ok {
			got = e.String()
		}
		if got != c.want {
			t.Errorf("%+v: got %q, want %q", c.mount, got, c.want)
		}
	}
	for _, c := range []struct {
		swap swap
		want string
	}{
		{swap{"/dev/x4", "partition"}, "/dev/x4 none swap sw 0 0\n"},
		{swap{"/sysroot/swap file", "file"}, `/swap\040file none swap sw 0 0` + "\n"},
		{swap{"/dev/zram0", "partition"}, ""},
		{swap{"/elsewhere", "file"}, ""},
	} {
		got := ""
		if e, ok := tg.swapEntry(c.swap); ok {
			got = e.String()
		}
		if got != c.want {
			t.Errorf("%+v: got %q, want %q", c.swap, got, c.want)
		}
	}
}

// TestWriteFstab: the fstab has the file systems by UUID, even after the postscript has unmounted them. A node
// with its root in a tmpfs has no fstab.
func TestWriteFstab(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Needs(t, "mkfs.ext4", "blkid", "mount")
	const root = "/mnt/sysroot"
	tg := testTarget(t, root, 1000)
	write := func() string {
		t.Helper()
		if err := tg.WriteFstab(); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(root + "/etc/fstab")
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		return string(text)
	}
	nodetest.Command(t, "mount", "-t", "tmpfs", "tmpfs", root)
	if got := write(); got != "" {
		t.Errorf("a diskless node gets the fstab\n%s", got)
	}
	if err := unix.Unmount(root, 0); err != nil {
		t.Fatal(err)
	}

	for i, point := range []string{"", "/boot"} {
		image := filepath.Join("/mnt", "disk"+string(rune('1'+i)))
		uuid := "00000000-0000-4000-8000-00000000000" + string(rune('1'+i))
		nodetest.Command(t, "truncate", "-s", "16M", image)
		nodetest.Command(t, "mkfs.ext4", "-q", "-U", uuid, image)
		if err := os.MkdirAll(root+point, 0o755); err != nil {
			t.Fatal(err)
		}
		nodetest.Command(t, "mount", "-o", "loop,noatime", image, root+point)
	}
	for _, dir := range []string{"/etc", "/srv", "/var"} {
		if err := os.MkdirAll(root+dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	nodetest.Command(t, "mount", "--bind", root+"/var", root+"/srv")
	want := fstabBegin + "UUID=00000000-0000-4000-8000-000000000001 / ext4 noatime 0 1\n" +
		"UUID=00000000-0000-4000-8000-000000000002 /boot ext4 noatime 0 2\n" + fstabEnd
	if got := write(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if err := unix.Unmount(root+"/boot", 0); err != nil {
		t.Fatal(err)
	}
	if got := write(); got != want {
		t.Errorf("after the postscript it is\n%s\nwant\n%s", got, want)
	}
	tg.ForgetMounts()
	if tg.persistent != nil {
		t.Error("the next attempt has file systems of this one")
	}
}
