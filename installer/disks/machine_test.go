package disks

import (
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

func shell(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// TestSignatures lets the real programs write to the file of a disk.
func TestSignatures(t *testing.T) {
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin")
	for script, want := range map[string]string{
		`:`:                              "",
		`mkfs.ext4 -q $1`:                "the signature ext4",
		`mkswap $1`:                      "the signature swap",
		`echo label:gpt | sfdisk -q $1`:  "a partition table gpt",
		`echo , | sfdisk -q $1`:          "a partition table dos",
		`echo ,8M | sfdisk -q -X gpt $1`: "foreign partitions: 8M",
		`echo x | dd of=$1 bs=1M seek=31 conv=notrunc`: "data without a signature at 31M",
	} {
		file := filepath.Join(t.TempDir(), "disk")
		shell(t, "truncate -s 64M $1; "+script, file)
		if d := inspectDevice(t.Context(), Disk{Name: ".." + file, Size: 64 * mib, Sector: 512}, owner); d.Foreign != want || d.Unusable != "" {
			t.Errorf("%s: found %q, want %q. %s", script, d.Foreign, want, d.Unusable)
		}
	}
}

// TestLoopDevice installs twice on a disk with sectors of 4 KiB that appears late. The second image is mounted before the disks, as a
// compressed root is.
func TestLoopDevice(t *testing.T) {
	// A new mount namespace of another process would copy the mounts of the host, and keep the disk busy.
	if !nodetest.InNamespaces(t) {
		return
	}
	dir := t.TempDir()
	device := shell(t, "truncate -s 200M $1/disk; losetup --find --show --partscan --sector-size 4096 $1/disk", dir)
	unmount := func() { shell(t, `for p in $1p*; do umount -q $p || :; done`, device) }
	t.Cleanup(func() { unmount(); shell(t, "losetup -d $1", device) })
	calls := 0
	m := Machine{Late: time.Minute, Quiet: time.Millisecond, Log: slog.New(slog.DiscardHandler), List: func() ([]Disk, error) {
		if calls++; calls < 5 {
			return nil, nil
		}
		return []Disk{{Name: filepath.Base(device), Size: 200 * mib, Sector: 4096, Transport: "sata"}}, nil
	}}
	p := declared(t, "partitions: [{mount: /var, size: 40M, mode: 1777}, {filesystem: swap, size: 20M}, {mount: /home, keep: true, options: nodev}]")
	install := func(image string, early bool) string {
		root := filepath.Join(dir, image)
		l, err := m.Check(t.Context(), p, 0)
		must(t, err)
		must(t, l.TryPreserved(t.Context(), dir))
		must(t, m.Create(t.Context(), l))
		if early {
			must(t, l.MountNew(t.Context(), root))
		}
		shell(t, `mkdir -p $1; cd $1; mkdir -p etc var home; touch var/$2 home/$2; printf '/dev/sda2 /var xfs defaults 0 0\nnas:/a /a nfs ro 0 0' >etc/fstab`, root, image)
		must(t, l.MountRest(t.Context(), root, dir))
		must(t, l.Commit())
		must(t, errors.Join(l.Configure(t.Context(), root, ""), l.Configure(t.Context(), root, "")))
		shell(t, "printf GRUB | dd of=$1 conv=fsync", device)
		must(t, l.Finish(t.Context()))
		shell(t, `test "$(head -c4 $1)" = GRUB`, device)
		defer unmount()
		return shell(t, `cd $1; mountpoint -q var; echo var/* home/* $(stat -c %a var) $(grep -v '^#' etc/fstab | cut -d' ' -f2-4)`, root)
	}
	p.Request = 7 // works once
	p.ErasePreserved = true
	const rest = " 1777 /home ext4 nodev /var ext4 defaults none swap defaults,nofail /a nfs ro"
	if got, want := install("one", true), "var/lost+found var/one home/lost+found home/one"+rest; got != want {
		t.Errorf("first installation:\n got %s\nwant %s", got, want)
	}
	if got, want := install("two", false), "var/lost+found var/two home/lost+found home/one"+rest; got != want {
		t.Errorf("second installation:\n got %s\nwant %s", got, want)
	}
	if out := shell(t, "sfdisk --verify $1", device); !strings.Contains(out, "No errors detected") || !strings.Contains(out, "Using 3 out of 128") {
		t.Errorf("sfdisk finds a fault:\n%s", out)
	}
	p.Sets[0].Volumes[2].Options = "misspelt"
	l, err := m.Check(t.Context(), p, 0)
	must(t, err)
	if err := l.TryPreserved(t.Context(), dir); err == nil || !strings.Contains(err.Error(), released.DisksRefused+"the kept /home cannot be mounted") {
		t.Errorf("wrong options give %v", err)
	}
	p.Owner = "cluster/2"
	_, err = m.Check(t.Context(), p, 0)
	if r := (*Refusal)(nil); !errors.As(err, &r) || !strings.HasSuffix(r.Disks[0], "a different node or cluster") {
		t.Errorf("a different node gets %v", err)
	}
}

func TestMissingTools(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	p := declared(t, "raid: 1")
	p.Tools = []string{plan.ToolGRUBBIOS}
	_, err := Machine{UEFI: true}.Check(t.Context(), p, 0)
	for _, want := range []string{plan.ToolGRUBUEFI, "mdadm", "e2fsprogs", "dosfstools"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error %v does not name %s", err, want)
		}
	}
}

// TestActiveMBR installs one disk in several ways. Only a disk from which a BIOS boots has the flag.
func TestActiveMBR(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	dir := t.TempDir()
	device := shell(t, "truncate -s 400M $1/disk; losetup --find --show --partscan $1/disk", dir)
	t.Cleanup(func() { shell(t, "losetup -d $1", device) })
	must(t, os.Symlink("/bin/true", filepath.Join(dir, plan.ToolFAT)))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	disk := Disk{Name: filepath.Base(device), Size: 400 * mib, Sector: 512, Transport: "sata"}
	for _, c := range []struct {
		mount      string
		uefi, want bool
	}{{"/", false, true}, {"/", true, false}, {"/scratch", false, false}} {
		l, err := Plan(declared(t, "partitions: [{mount: "+c.mount+"}]"), []Disk{disk}, 0)
		must(t, err)
		must(t, Machine{UEFI: c.uefi, Log: nodetest.Quiet()}.Create(t.Context(), l))
		must(t, l.Commit())
		must(t, l.Finish(t.Context()))
		if mbr := shell(t, "sfdisk --label-nested dos --dump $1", device); strings.Contains(mbr, "type=ee, bootable") != c.want {
			t.Errorf("%+v: the MBR is\n%s", c, mbr)
		}
		if found := inspectDevice(t.Context(), disk, owner); found.Foreign != "" || found.Partitions == nil {
			t.Errorf("%+v: the next installation does not recognize the disk: %s", c, found.Foreign)
		}
	}
}
