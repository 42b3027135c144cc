// Package arm64 boots an arm64 machine from an x86 head, with the commands of docs/arm64.md.
package arm64

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	page     = "../../docs/arm64.md"
	treePath = "/opt/luna/os/arm" // in the page
	node     = "arm001"
	binfmt   = "/proc/sys/fs/binfmt_misc"
)

var must = imagetest.Must

// registerEmulator does the work of systemd-binfmt, for machines without systemd, until the test ends.
func registerEmulator(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(binfmt + "/register"); errors.Is(err, fs.ErrNotExist) {
		must(t, unix.Mount("binfmt_misc", binfmt, "binfmt_misc", 0, ""))
		t.Cleanup(func() { must(t, unix.Unmount(binfmt, unix.MNT_DETACH)) })
	}
	if _, err := os.Stat(binfmt + "/qemu-aarch64"); errors.Is(err, fs.ErrNotExist) {
		rule, err := os.ReadFile("/usr/lib/binfmt.d/qemu-aarch64.conf")
		must(t, err)
		must(t, os.WriteFile(binfmt+"/register", rule, 0o200))
		t.Cleanup(func() { must(t, os.WriteFile(binfmt+"/qemu-aarch64", []byte("-1"), 0o200)) })
	}
}

// armTree returns the tree of the recipe. The kernel package builds no initrd, which would take minutes in the emulator.
// The options are for mmdebstrap.
func armTree(t *testing.T, options string) string {
	t.Helper()
	soak.Only(t, "the emulator needs minutes for the tree, the pack and each boot")
	labtest.RequireRoot(t)
	registerEmulator(t)
	recipe := strings.NewReplacer(treePath, `"$1"`, "mmdebstrap ", "mmdebstrap "+options).Replace(labtest.CodeBlocks(t, page, "Debian 13", 1)[0])
	script := fmt.Sprintf("set -e; export INITRD=No\nyes %s | {\n%s}\n", labtest.FirstImagePassword, recipe)
	tree, err := lab.ScriptTree(t.Context(), "arm13", script, labtest.Log(t))
	must(t, err)
	return tree
}

// cluster is one head with the osimage, the group and the node of the page.
type cluster struct {
	*testing.T
	lab  *lab.Lab
	head *site.Head
	// hardware has the disks and the Secure Boot of the machines.
	hardware lab.MachineConfig
}

func newCluster(t *testing.T, tree string) cluster {
	t.Helper()
	return newClusterOf(t, sitetest.Bin(t), tree)
}

// newClusterOf runs the programs in the directory bin.
func newClusterOf(t *testing.T, bin, tree string) cluster {
	t.Helper()
	l := labtest.New(t, "arm")
	s, err := site.New(t.Context(), l, bin, 0)
	must(t, err)
	h, err := s.Add(t.Context(), "h1", site.Network.Addr().Next())
	must(t, err)
	loaders := t.TempDir()
	h.Around = []string{"env", "LUNA_IPXE_DIR=/usr/lib/ipxe," + loaders}
	must(t, h.Start(t.Context()))
	must(t, s.Mesh(t.Context()))
	_, err = s.ServeDHCP(t.Context())
	must(t, err)
	commands := labtest.CodeBlocks(t, page, "Prepare the heads", 1)[0] + labtest.CodeBlocks(t, page, "Build and boot", 1)[0]
	commands = strings.NewReplacer(treePath, tree, " /usr/lib/ipxe/\n", " "+loaders+"\n").Replace(commands)
	start := time.Now()
	script := fmt.Sprintf("luna() { %s --server unix://%s \"$@\"; }\n%s", filepath.Join(bin, "luna"), h.Socket(), commands)
	out, err := h.Command(t.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil || strings.Contains(string(out), "dracut of an image") {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("packed in %.0f s:\n%s", time.Since(start).Seconds(), out)
	return cluster{T: t, lab: l, head: h}
}

func (c cluster) luna(args ...string) string {
	c.Helper()
	out, err := c.head.Luna(c.Context(), args...)
	must(c.T, err)
	return out
}

// switchOn starts a machine as the node.
func (c cluster) switchOn(name string, firmware lab.Firmware, mac byte) *lab.Machine {
	c.Helper()
	config := c.hardware
	config.Name, config.Firmware, config.MAC, config.MemoryMiB, config.Life = name, firmware, []byte{2, 0, 0, 0, 0, mac}, 3072, time.Hour
	c.luna("node", "set", node, "mac="+config.MAC.String())
	return sitetest.SwitchOn(c.T, c.lab, config)
}

func (c cluster) wait(m *lab.Machine, pattern string) {
	c.Helper()
	_, err := m.WaitFor(c.Context(), regexp.MustCompile(pattern))
	must(c.T, err)
}

// boot starts an arm64 machine, and returns the output of a command.
func (c cluster) boot(command string) string {
	c.Helper()
	start := time.Now()
	m := c.switchOn("arm", lab.ARM64, 2)
	defer m.Kill()
	c.wait(m, lab.LoginPrompt(node))
	c.Logf("login prompt after %.0f s, %.0f s of CPU", time.Since(start).Seconds(), m.CPU().Seconds())
	for _, dialog := range [][2]string{{"root", `Password: `}, {labtest.FirstImagePassword, `root@` + node + `:~# `}} {
		must(c.T, m.Send(dialog[0]+"\n"))
		c.wait(m, dialog[1])
	}
	out, err := m.Run(c.Context(), command)
	must(c.T, err)
	return out
}

func (c cluster) contains(text string, parts ...string) {
	c.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			c.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

// TestBoot: the image boots with the small initrd, and with the complete initrd of the emulated dracut. An x86 machine is refused.
func TestBoot(t *testing.T) {
	c := newCluster(t, armTree(t, ""))
	c.contains(c.luna("osimage", "show", "arm"), "arm64")

	const reason = "the machine has the architecture amd64"
	x86 := c.switchOn("x86", lab.BIOS, 1)
	c.wait(x86, reason)
	must(t, site.Until(t.Context(), time.Minute, "luna why names the architectures", func() error {
		if out, _ := c.head.Luna(t.Context(), "why", node); !strings.Contains(out, reason) {
			return errors.New(out)
		}
		return nil
	}))
	x86.Kill()

	// On a busy host, systemd would give up the serial port after 90 seconds.
	c.luna("group", "set", "arm", "kernopts=systemd.default_device_timeout_sec=1800")
	c.contains(c.boot("uname -m"), "aarch64")
	c.contains(c.luna("node", "show", node), "install.success", "arm64")

	_, err := c.head.LunaIn(t.Context(), "echo script on $(uname -m) >/sysroot/etc/motd", "group", "change", "arm", "--postscript")
	must(t, err)
	c.contains(c.boot("cat /etc/motd"), "script on aarch64")
}

// TestVersionOfLastRelease boots a version with the installer for arm64 of this source, without a new build.
func TestVersionOfLastRelease(t *testing.T) {
	tree, commit, old := armTree(t, ""), release.Newest().Commit, t.TempDir()
	release.Run(t, release.Programs(t, commit), "cp", "luna", "luna-install", old)
	release.Run(t, release.Source(t, commit), "env", "GOARCH=arm64", "go", "build", "-trimpath", "-o", old+"/luna-install-arm64", "./cmd/luna-install")
	c := newClusterOf(t, old, tree)
	c.luna("group", "set", "arm", "kernopts=systemd.default_device_timeout_sec=1800")
	must(t, c.head.Agent.Stop(syscall.SIGTERM, time.Minute))
	c.head.Bin = sitetest.Bin(t)
	must(t, c.head.Start(t.Context()))
	must(t, site.Until(t.Context(), time.Minute, "the installer of the release gets no plan", func() error {
		if out, _ := c.head.Luna(t.Context(), "status"); !strings.Contains(out, fmt.Sprint("format ", inventory.FormatVersion)) {
			return errors.New(out)
		}
		return nil
	}))
	c.contains(c.boot("uname -m"), "aarch64")
	c.contains(c.luna("node", "show", node), "install.success")
}

// TestSecureBootFromDisk installs a machine that has only the keys of Microsoft, and boots the machine from its disk.
func TestSecureBootFromDisk(t *testing.T) {
	// The hook builds the initrd in /boot, because the emulated machine would need much longer.
	const options = `--include=shim-signed,grub-efi-arm64-signed,efibootmgr,dosfstools,e2fsprogs ` +
		`--customize-hook='chroot "$1" dracut --no-hostonly --drivers "nvme ext4 crc32c_generic" /boot/initrd.img-$(ls "$1"/lib/modules) $(ls "$1"/lib/modules)' `
	c := newCluster(t, armTree(t, options))
	c.hardware = lab.MachineConfig{SecureBoot: true, NVMe: []string{"only"}}
	c.luna("group", "set", "arm", "secureboot=grub", "root=disk", "kernopts=systemd.default_device_timeout_sec=1800")
	c.luna("group", "set", "arm", "postscript=: >$SYSROOT/boot/luna-keep-initrd")
	c.luna("osimage", "pack", "arm", "--boot")
	const state = "mokutil --sb-state; findmnt -rno SOURCE,FSTYPE /; cat /proc/cmdline; sync"
	c.contains(c.boot(state), "SecureBoot enabled", "/dev/nvme0n1p3 ext4")
	c.contains(c.boot(state), "SecureBoot enabled", "/dev/nvme0n1p3 ext4", "root=UUID=")
}
