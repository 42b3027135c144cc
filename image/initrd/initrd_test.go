package initrd_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
)

// dracutConfiguration is for the own initrd of an image, and must have no effect on the initrd of the installer.
var dracutConfiguration = map[string]string{
	"etc/dracut.conf":                          "omit_dracutmodules+=' base udev-rules luna '\nuefi=yes\n",
	"etc/dracut.conf.d/10-wwinit.conf":         "add_dracutmodules+=' wwinit '\nhostonly=yes\nkernel_cmdline='root=/dev/sda1'\n",
	"usr/lib/dracut/dracut.conf.d/99-all.conf": "omit_drivers+=' virtio_net ext4 '\ninstall_items+=' /nosuch /etc/passwd '\nexit 1\n",
}

func TestInitrdOfDebian(t *testing.T) {
	needRoot(t, "cpio", "zstd")
	debian, kernel := imagetest.DebianTree(t)
	tree := imagetest.Overlay(t, debian)
	var log bytes.Buffer
	spec := initrd.InitrdSpec{
		ImageDir: tree, KernelVersion: kernel, Out: filepath.Join(t.TempDir(), "initrd"),
		WorkDir: t.TempDir(), AddDrivers: []string{"cuse"}, Log: &log,
	}
	start := time.Now()
	if err := initrd.BuildInitrd(t.Context(), spec); err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	first, err := os.ReadFile(spec.Out)
	must(t, err)
	t.Logf("built %.1f MB in %.1f s", float64(len(first))/1e6, time.Since(start).Seconds())

	imagetest.Write(t, tree, dracutConfiguration)
	before := run(t, "find", tree, "-printf", "%p %C@ %T@ %s\n")
	spec.WorkDir, spec.Log = t.TempDir(), nil
	spec.Inputs = inputs.NewRecorder(tree, func(int64) {}) // must not change the result
	must(t, initrd.BuildInitrd(t.Context(), spec))
	again, err := os.ReadFile(spec.Out)
	must(t, err)
	if !bytes.Equal(first, again) {
		t.Error("a second build, with a configuration of dracut in the image, gives other bytes")
	}
	if change := spec.Inputs.Finish().Change(tree); change != "" {
		t.Errorf("the initrd is outdated at once: %s", change)
	}
	if after := run(t, "find", tree, "-printf", "%p %C@ %T@ %s\n"); after != before {
		t.Error("the tree was changed")
	}
	if left, err := os.ReadDir(spec.WorkDir); err != nil || len(left) != 0 {
		t.Errorf("left in the work directory: %v, %v", left, err)
	}
	if mounts, err := os.ReadFile("/proc/self/mounts"); err != nil || bytes.Contains(mounts, []byte(spec.WorkDir)) {
		t.Errorf("left mounted, %v:\n%s", err, mounts)
	}

	unpacked, expected := t.TempDir(), t.TempDir()
	must(t, artifact.UnpackInitrd(bytes.NewReader(first), unpacked))
	run(t, "sh", "-c", "cd "+expected+" && zstd -dcq "+spec.Out+" | cpio -id --quiet && chmod -R ug-s .")
	listing := func(dir string) string {
		return run(t, "sh", "-c", "cd "+dir+" && find . -path ./dev -prune -o ! -type d -printf '%p %y %m %n %s %l\n' -o -printf '%p %y\n' | sort")
	}
	if diff := cmp.Diff(listing(expected), listing(unpacked)); diff != "" {
		t.Errorf("UnpackInitrd and cpio have different results (-cpio +UnpackInitrd):\n%s", diff)
	}

	copied := imagetest.Overlay(t, debian)
	must(t, os.WriteFile(filepath.Join(copied, "boot/initrd"), first, 0o600))
	if starts, err := initrd.StartsInstaller(t.Context(), copied, filepath.Join(copied, "boot/initrd"), t.TempDir()); !starts || err != nil {
		t.Errorf("StartsInstaller: %v, %v", starts, err)
	}
	builtin, err := os.ReadFile(filepath.Join(tree, "lib/modules", kernel, "modules.builtin"))
	must(t, err)
	content := string(builtin) + run(t, "sh", "-c", "zstd -dcq "+spec.Out+" | cpio -t --quiet")
	for _, want := range []string{
		"/hooks/pre-mount/99-luna-premount.sh", "/hooks/cmdline/99-luna-parse.sh", "/virtio_net.ko",
		"/cuse.ko", "/ext4.ko", "/overlay.ko", "/squashfs.ko", "/nvme.ko", "/mkfs.ext4", "/99-default.link", "/wipefs",
		"usr/local/sbin/sfdisk",
	} {
		if !strings.Contains(content, want+"\n") && !strings.Contains(content, want+".xz\n") {
			t.Errorf("the initrd has no %s", want)
		}
	}
	if strings.Contains(content, "lib/systemd/system/") {
		t.Error("systemd is in the initrd")
	}
}

// siteTree returns a Debian image directory with the settings of a site: options of modules, names of interfaces, vendor drivers,
// firmware and microcode.
func siteTree(t *testing.T) (tree, version string) {
	t.Helper()
	tree, version = imagetest.DebianTreeWith(t, "ena", "vfat", "nls_cp437", "bonding", "squashfs")
	modules := "usr/lib/modules/" + version
	const card = "alias=pci:v0000ACDEd00000001sv*sd*bc*sc*i*"
	imagetest.Write(t, tree, map[string]string{
		"etc/modprobe.d/site.conf":                       "options virtio_net napi_tx=0\ninstall nosuch /usr/bin/tac\n",
		"usr/lib/modprobe.d/site.conf":                   "blacklist virtio_net\n",
		"etc/modprobe.d/masked.conf":                     "-> /dev/null",
		"usr/lib/modprobe.d/masked.conf":                 "blacklist virtio_net\n",
		"usr/local/lib/modprobe.d/old.conf":              "blacklist virtio_scsi\n",
		"usr/lib/systemd/network/10-a.link":              "[Match]\nMACAddress=52:54:00:00:00:02\n[Link]\nName=bylink0\n",
		"etc/systemd/network/05-b.link":                  "-> /dev/null",
		"usr/lib/systemd/network/05-b.link":              "[Match]\nOriginalName=*\n[Link]\nName=masked\n",
		"etc/udev/rules.d/76-site.rules":                 `SUBSYSTEM=="net", ATTR{address}=="52:54:00:00:00:03", NAME="byrule0"` + "\n",
		"usr/lib/firmware/intel-ucode/06-55-04":          "intel",
		"usr/lib/firmware/updates/" + version + "/a.bin": "new",
		"usr/lib/firmware/b.bin.xz":                      "-> real.bin.xz",
		"usr/lib/firmware/real.bin.xz":                   "compressed",
		"usr/lib/firmware/acme/c.bin":                    "by a wildcard",

		modules + "/updates/dkms/ena.ko":                          imagetest.KernelModule(t),
		modules + "/extra/acme.ko":                                imagetest.KernelModule(t, card, "register_netdev", "firmware=a.bin", "firmware=b.bin", "firmware=acme/*.bin"),
		modules + "/extra/gpu.ko":                                 imagetest.KernelModule(t, card),
		modules + "/kernel/drivers/pci/controller/host_bridge.ko": imagetest.KernelModule(t),
		modules + "/kernel/drivers/net/ethernet/mlxsw_new.ko":     imagetest.KernelModule(t),
	})
	run(t, "chroot", tree, "depmod", version)
	return tree, version
}

// checkSiteInitrd checks the files in the initrd of siteTree.
func checkSiteInitrd(t *testing.T, file, version string) {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	if !bytes.Contains(content[:1024], []byte("kernel/x86/microcode/GenuineIntel.bin\x00intel")) {
		t.Error("the initrd does not start with the microcode")
	}
	dir := t.TempDir()
	must(t, artifact.UnpackInitrd(bytes.NewReader(content), dir))
	modules := "lib/modules/" + version
	for pattern, want := range map[string]int{
		modules + "/updates/dkms/ena.ko": 1, modules + "/kernel/drivers/net/ethernet/amazon/ena/*.ko*": 0,
		modules + "/extra/acme.ko": 1, modules + "/extra/gpu.ko": 0,
		modules + "/kernel/drivers/pci/controller/host_bridge.ko": 1, modules + "/kernel/drivers/net/ethernet/mlxsw_new.ko": 0,
		modules + "/kernel/fs/nls/nls_cp437.ko*": 1, modules + "/kernel/fs/fat/vfat.ko*": 1,
		"lib/firmware/updates/" + version + "/a.bin": 1, "lib/firmware/b.bin.xz": 1, "lib/firmware/real.bin.xz": 1, "lib/firmware/acme/c.bin": 1,
		"usr/bin/tac": 1, "*bin/udevadm": 1, "usr/lib/udev/rules.d/80-drivers.rules": 1,
	} {
		if found, _ := filepath.Glob(filepath.Join(dir, pattern)); len(found) != want {
			t.Errorf("the initrd has %d files %s, want %d", len(found), pattern, want)
		}
	}
}

// A virtual machine boots the kernel and the initrd. The dummy installer crashes once, and then creates a root
// file system to switch to. The drivers have the settings of the image.
func TestInitrdBoots(t *testing.T) {
	needRoot(t, "qemu-system-x86_64")
	tree, version := siteTree(t)
	kernels, err := initrd.Kernels(tree)
	must(t, err)
	kernel := kernels[slices.IndexFunc(kernels, func(k initrd.Kernel) bool { return k.Version == version })]
	file := filepath.Join(t.TempDir(), "initrd")
	must(t, initrd.BuildInitrd(t.Context(), initrd.InitrdSpec{
		ImageDir: tree, KernelVersion: version, Out: file,
	}))
	checkSiteInitrd(t, file, version)
	installer, err := smallinitrd.InstallerArchive(imagetest.DummyInstaller(t), true)
	must(t, err)
	built, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, append(built, installer...), 0o600))
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	disk := filepath.Join(t.TempDir(), "disk")
	must(t, os.WriteFile(disk, make([]byte, 1<<20), 0o600))
	// KVM is not used, because nested virtualization can be slower than emulation. With a core of its own, the guest needs less CPU time.
	out, err := exec.CommandContext(ctx, "nice", "-n", "-10", "qemu-system-x86_64", "-machine", "q35", "-accel", "tcg,thread=multi,tb-size=256",
		"-smp", "1,maxcpus=2", "-m", "768", "-display", "none", "-nodefaults", "-no-reboot", "-serial", "stdio", "-serial", "null",
		"-netdev", "user,id=n0,restrict=on", "-device", "virtio-net-pci,netdev=n0,mac=52:54:00:12:34:56,romfile=",
		"-device", "virtio-scsi-pci", "-device", "virtio-rng-pci",
		"-netdev", "user,id=n2,restrict=on", "-device", "virtio-net-pci,netdev=n2,mac=52:54:00:00:00:02,romfile=",
		"-netdev", "user,id=n3,restrict=on", "-device", "virtio-net-pci,netdev=n3,mac=52:54:00:00:00:03,romfile=",
		"-drive", "if=none,id=d,format=raw,file="+disk, "-device", "virtio-blk-pci,drive=d",
		"-kernel", kernel.Image, "-initrd", file,
		"-append", lab.FastKernel+" root=luna console=ttyS0 panic=1 luna.ctty=/dev/ttyS1 rd.driver.blacklist=a,virtio_rng rd.driver.pre=bonding rd.driver.post=squashfs").CombinedOutput()
	said := string(out)
	for _, want := range []string{
		"DUMMY: crash",
		"mounted nothing at /sysroot. It starts again in 10 seconds",
		"DUMMY: interface enp", "52:54:00:12:34:56 virtio_net",
		"DUMMY: interface bylink0 52:54:00:00:00:02", "DUMMY: interface byrule0 52:54:00:00:00:03",
		"DUMMY: napi_tx N", "loaded virtio_net true", "loaded virtio_scsi false", "loaded virtio_rng false", "loaded bonding true", "loaded squashfs true",
		"/sys/class/block/vda",
		"DUMMY: switch_root worked",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("the console does not show %q", want)
		}
	}
	if t.Failed() || err != nil {
		t.Errorf("%v; the last it said:\n%s", err, said[max(0, len(said)-6000):])
	}
}

func TestInitrdErrors(t *testing.T) {
	needRoot(t)
	full := []string{
		"lib -> usr/lib", "usr/lib/modules/1/vmlinuz", "usr/lib/modules/1/modules.dep", "usr/bin/dracut", "usr/bin/bash", "usr/bin/cpio",
		"usr/bin/find", "usr/bin/sed", "usr/sbin/modprobe", "usr/bin/udevadm -> /bin/udevadm", "bin/udevadm", "usr/bin/mount",
		"usr/sbin/switch_root", "usr/bin/gzip",
	}
	without := func(names ...string) []string {
		return slices.DeleteFunc(slices.Clone(full), func(f string) bool { return slices.Contains(names, filepath.Base(f)) })
	}
	tests := map[string]struct {
		files  []string
		change func(*initrd.InitrdSpec)
		want   string
	}{
		"no kernel":      {without("vmlinuz"), nil, "no kernels installed in"},
		"wrong one":      {full, func(s *initrd.InitrdSpec) { s.KernelVersion = "2" }, "kernel '2' is not installed: available are '1'"},
		"no depmod":      {without("modules.dep"), nil, "kernel 1 has no modules.dep: run 'depmod 1' in the image"},
		"no dracut":      {without("dracut"), nil, "dracut is missing: install dracut in the image"},
		"no udev":        {without("udevadm"), nil, "udevadm is missing: install udev (Debian) or systemd-udev (RHEL family) in the image"},
		"no two":         {without("cpio", "gzip"), nil, "cpio is missing: install cpio in the image; gzip is missing: install gzip in the image"},
		"no switch_root": {without("switch_root"), nil, "switch_root is missing: install util-linux-extra (Debian, Ubuntu)"},
		"3cpio suffices": {append(without("cpio"), "usr/bin/3cpio"), nil, "run /usr/bin/dracut: "},
		"needed module":  {full, func(s *initrd.InitrdSpec) { s.AddModules, s.NeedModules = []string{"fips"}, []string{"fips"} }, "need the dracut module 'fips'"},
		"dracut fails":   {full, nil, "run /usr/bin/dracut: "},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			out := t.TempDir()
			spec := initrd.InitrdSpec{ImageDir: imagetest.Plant(t, tt.files...), KernelVersion: "1", Out: filepath.Join(out, "initrd"), WorkDir: t.TempDir()}
			if tt.change != nil {
				tt.change(&spec)
			}
			err := initrd.BuildInitrd(t.Context(), spec)
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), spec.ImageDir) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if left := imagetest.List(t, out); len(left) != 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

func TestInitrdOnAFullDisk(t *testing.T) {
	needRoot(t)
	tree, kernel := imagetest.DebianTree(t)
	work := t.TempDir()
	must(t, unix.Mount("tmpfs", work, "tmpfs", 0, "size=9m"))
	t.Cleanup(func() { must(t, unix.Unmount(work, 0)) })
	err := initrd.BuildInitrd(t.Context(), initrd.InitrdSpec{
		ImageDir: tree, KernelVersion: kernel, Out: filepath.Join(t.TempDir(), "initrd"), WorkDir: work,
	})
	if !errors.Is(err, unix.ENOSPC) || !strings.Contains(err.Error(), "no space left in "+work+", the directory for temporary files") || strings.Contains(err.Error(), "depmod") {
		t.Errorf("got %v, want no space left in %s and nothing else", err, work)
	}
	if left := imagetest.List(t, work); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
}

// The initrd is built without missing modules and drivers, with a warning for each.
func TestInitrdWithMissingModules(t *testing.T) {
	needRoot(t)
	tree, kernel := imagetest.DebianTreeWith(t, "ext4", "xfs")
	var warnings []string
	spec := initrd.InitrdSpec{
		ImageDir: tree, KernelVersion: kernel, Out: filepath.Join(t.TempDir(), "initrd"), WorkDir: t.TempDir(),
		AddModules: []string{"nosuch", "lvm", "bash"}, // the image directory has the module lvm, but not its programs
		AddDrivers: []string{"mlx_en", "virtio-net", "ext4.ko", "igb_uio", "fs-xfs", "af_packet", "net-pf-17", "=drivers/net", "=drivers/nosuch"},
		Warn:       func(w string) { warnings = append(warnings, w) },
	}
	must(t, initrd.BuildInitrd(t.Context(), spec))
	want := []string{
		"the image has no dracut module 'nosuch': install its package in the image",
		"the initrd is built without the dracut module 'lvm': ",
		"kernel " + kernel + " has no driver 'mlx_en', 'igb_uio', '=drivers/nosuch'",
	}
	if !slices.EqualFunc(warnings, want, strings.HasPrefix) {
		t.Errorf("it warns of %q, want %q", warnings, want)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := initrd.BuildInitrd(ctx, spec); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v after the deadline", err)
	}
	if left := imagetest.List(t, spec.WorkDir); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
}
