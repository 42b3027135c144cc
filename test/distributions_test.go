package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	recipesPage = "../docs/first-image.md"
	disksPage   = "../docs/reference/disk-scripts.md"
	// On a busy host, systemd would give up the serial port after 90 seconds, and show no login prompt.
	recipeKernOpts = "console=ttyS0 systemd.default_device_timeout_sec=1800 " + lab.FastKernel
	cellTimeout    = 30 * time.Minute
)

// TestSecureBootOnRAID installs a reduced Debian 13 on a RAID 1 with Secure Boot. TestDisks in package secureboot has the whole recipe.
func TestSecureBootOnRAID(t *testing.T) {
	t.Parallel()
	// An emulated machine reads initrds faster with zstd. It lists one faster with lsinitramfs, because lsinitrd unpacks it repeatedly.
	const faster = "zstd,initramfs-tools-core"
	recipe := labtest.Recipe{Suite: "trixie", Disk: true, Reduced: true, Packages: []string{"mdadm,shim-signed,grub-efi-amd64-signed", faster}}
	tree := labtest.Reduced(t, recipe.Tree(t, recipesPage), "nvme", "raid1", "dm_mod", "ext4", "vfat", "nls_ascii", "nls_cp437")
	d := newUnchangedDistribution(t, tree)
	luna(t, d.head, "osimage", "change", "compute", "--kernopts", recipeKernOpts+" "+lab.LeanSystem)
	t.Log(d.build(t))
	d.onRAIDWithSecureBoot(t, 1)
}

// TestFirstImage builds the Debian 13 of the manual, and checks the microcode in its initrds. Its dracut must not read
// the files of an unrelated package.
func TestFirstImage(t *testing.T) {
	d := newUnchangedDistribution(t, labtest.FirstImageOf(t, recipesPage, "trixie"))
	d.buildWithoutWarning(t)
	d.checkMicrocode(t)
	imagetest.Run(t, "chroot", d.tree, "sh", "-ec", `echo exit 1 >/site.conf; cp /bin/true /usr/sbin/new
		cd /usr/lib/*-linux-gnu; sed s/libanl.so.1/libnew.so.1/ libanl.so.1 >libnew.so.1; ldconfig`)
	if out := d.build(t); strings.Count(out, "initrd is up to date") != 2 {
		t.Errorf("the second pack builds an initrd:\n%s", out)
	}
}

// TestDistributions builds trees with the recipes of the manual, and boots each tree in every way: with BIOS and UEFI;
// diskless, diskless with a postscript, and from a disk with the scripts of the manual. Root must be able to log in. A
// diskless node must be the same with each initrd, see checkParity.
func TestDistributions(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes for a complete distribution")
	t.Parallel()
	t.Run("Debian13", func(t *testing.T) {
		bootInEveryWay(t, labtest.Recipe{Suite: "trixie", Disk: true}.Tree(t, recipesPage))
	})
	t.Run("Debian12", func(t *testing.T) {
		bootInEveryWay(t, labtest.Recipe{Suite: "bookworm", Disk: true}.Tree(t, recipesPage))
	})
	t.Run("without-dracut", func(t *testing.T) {
		tree := labtest.Recipe{Suite: "trixie", Without: "dracut"}.Tree(t, recipesPage)
		if _, err := os.Stat(filepath.Join(tree, "usr/bin/dracut")); err == nil {
			t.Fatal("the tree has dracut")
		}
		d := newDistribution(t, tree)
		t.Log(d.build(t))
		d.diskless(t, 1, lab.BIOS, "")
	})
}

// buildWithoutWarning builds the osimage with the drivers of common servers.
func (d distribution) buildWithoutWarning(t *testing.T) {
	t.Helper()
	luna(t, d.head, "osimage", "change", "compute", "--kernmodules", "ipmi_devintf,ipmi_si,ipmi_msghandler,igb,mlx5_core,ixgbe,virtio_net")
	if out := d.build(t); strings.Contains(out, "warning") {
		t.Errorf("the tree of the recipe causes a warning:\n%s", out)
	}
}

func bootInEveryWay(t *testing.T, tree string) {
	d := newDistribution(t, tree)
	d.buildWithoutWarning(t)
	number := 0
	cell := func(name string, run func(t *testing.T, number int)) {
		number++
		n := number
		t.Run(name, func(t *testing.T) { run(t, n) })
	}
	// The first two subtests change the kernel options of the osimage, so these subtests are not parallel.
	cell("microcode", func(t *testing.T, _ int) { d.checkMicrocode(t) })
	cell("complete-initrd", func(t *testing.T, n int) {
		d.selectCompleteInitrd(t)
		d.diskless(t, n, lab.BIOS, "")
	})
	for _, firmware := range []lab.Firmware{lab.UEFI, lab.BIOS} {
		cell(firmware.String()+"-disk", func(t *testing.T, n int) { t.Parallel(); d.onDisk(t, n, firmware) })
		cell(firmware.String()+"-postscript", func(t *testing.T, n int) { t.Parallel(); d.withPostscript(t, n, firmware) })
		cell(firmware.String()+"-diskless", func(t *testing.T, n int) { t.Parallel(); d.diskless(t, n, firmware, "") })
	}
	cell("no-init", func(t *testing.T, n int) { t.Parallel(); d.withoutInit(t, n) })
}

// distribution is a cluster with one head and the osimage "compute".
type distribution struct {
	site *site.Site
	head *site.Head
	tree string
}

// newDistribution returns a cluster with a copy of the tree that has the driver settings for checkParity.
func newDistribution(t *testing.T, tree string) distribution {
	t.Helper()
	d := newUnchangedDistribution(t, tree)
	addDriverSettings(t, d.tree)
	return d
}

func newUnchangedDistribution(t *testing.T, tree string) distribution {
	t.Helper()
	s := newMesh(t, "distro", 1)
	d := distribution{s, s.Heads[0], labtest.CopyTree(t, tree)}
	_, err := s.ServeDHCP(t.Context())
	must(t, err)
	luna(t, d.head, "osimage", "add", "compute", "-p", d.tree)
	luna(t, d.head, "osimage", "change", "compute", "--kernopts", recipeKernOpts)
	return d
}

// build builds the osimage, and returns all messages.
func (d distribution) build(t *testing.T) string {
	t.Helper()
	start := time.Now()
	out, err := d.head.Command(t.Context(), filepath.Join(d.site.Bin, "luna"), "--server", "unix://"+d.head.Socket(), "osimage", "pack", "compute").CombinedOutput()
	if err != nil {
		t.Fatalf("pack: %v\n%s", err, out)
	}
	t.Logf("packed in %.0f s", time.Since(start).Seconds())
	return string(out)
}

// addNode adds a node in a group of its own, and returns the machine of the node. An empty script is the default script.
func (d distribution) addNode(t *testing.T, number int, firmware lab.Firmware, partscript, postscript string) lab.MachineConfig {
	t.Helper()
	node, group := nodeName(number), groupName(number)
	luna(t, d.head, "group", "add", group, "-o", "compute", "-N", "cluster")
	for option, script := range map[string]string{"--partscript": partscript, "--postscript": postscript} {
		if script != "" {
			_, err := d.head.LunaIn(t.Context(), script, "group", "change", group, option)
			must(t, err)
		}
	}
	luna(t, d.head, "node", "add", node, "-g", group)
	luna(t, d.head, "node", "set", node, "mac="+nodeMAC(number).String(), "BOOTIF="+nodeAddress(number))
	return lab.MachineConfig{Name: node, MAC: nodeMAC(number), Firmware: firmware, MemoryMiB: 2560, Life: cellTimeout}
}

func groupName(number int) string { return fmt.Sprint("group", number) }

func nodeAddress(number int) string { return fmt.Sprint("10.30.1.", number) }

// boot starts a machine, logs in on the console with the password, and verifies the network. The returned function runs
// a command by SSH.
func (d distribution) boot(ctx context.Context, t *testing.T, number int, config lab.MachineConfig) (run func(command string) string) {
	t.Helper()
	start := time.Now()
	machine, err := d.site.Lab.Machine(ctx, config)
	must(t, err)
	t.Cleanup(machine.Kill)
	_, err = machine.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt(config.Name)))
	must(t, err)
	t.Logf("login prompt after %.0f s, %.0f s of CPU", time.Since(start).Seconds(), machine.CPU().Seconds())
	for _, dialog := range [][2]string{{"root", `Password: `}, {labtest.FirstImagePassword, `root@` + config.Name + `:~# `}} {
		must(t, machine.Send(dialog[0]+"\n"))
		_, err := machine.WaitFor(ctx, regexp.MustCompile(dialog[1]))
		must(t, err)
	}
	run = func(command string) string {
		t.Helper()
		return labtest.SSH(ctx, t, d.head.Host, d.tree, nodeAddress(number), command)
	}
	out := run("until systemctl is-active ssh && systemctl is-active networking; do sleep 1; done; ip -4 -brief address; ping -c 1 " + d.head.Addr.String())
	if !strings.Contains(out, " "+nodeAddress(number)+"/16") {
		t.Errorf("the machine does not have the address %s/16:\n%s", nodeAddress(number), out)
	}
	return run
}

// diskless boots a node with its root in memory.
func (d distribution) diskless(t *testing.T, number int, firmware lab.Firmware, postscript string) (run func(command string) string) {
	config := d.addNode(t, number, firmware, "", postscript)
	config.Devices = []string{blacklistedCard}
	run = d.boot(labtest.Context(t, cellTimeout), t, number, config)
	checkParity(t, run)
	return run
}

// withPostscript boots a diskless node with a postscript. The postscript must get the documented variables.
func (d distribution) withPostscript(t *testing.T, number int, firmware lab.Firmware) {
	run := d.diskless(t, number, firmware, `echo "$NODE,$GROUP,$OSIMAGE,$SYSROOT,$KERNOPTS" >/sysroot/etc/motd`)
	want := fmt.Sprintf("%s,%s,compute,/sysroot,%s\n", nodeName(number), groupName(number), recipeKernOpts)
	if got := run("cat /etc/motd"); got != want {
		t.Errorf("the postscript wrote %q, want %q", got, want)
	}
}

// onDisk installs a node with the scripts of the manual, cuts the power, and boots the node from its disk.
func (d distribution) onDisk(t *testing.T, number int, firmware lab.Firmware) (run func(command string) string) {
	ctx := labtest.Context(t, cellTimeout)
	scripts := labtest.CodeBlocks(t, disksPage, "Scripts for "+firmware.String(), 2)
	config := d.addNode(t, number, firmware, scripts[0], scripts[1])
	luna(t, d.head, "group", "set", groupName(number), "root=script")
	config.DiskMiB, config.SCSI = 3072, true
	machine, err := d.site.Lab.Machine(ctx, config)
	must(t, err)
	installToDisk(ctx, t, d.head, machine, nil)
	var mounted []string
	if firmware == lab.UEFI {
		checkBootOrder(t, filepath.Join(d.site.Lab.Dir(), config.Name+".vars"), "grub")
		mounted = []string{"/boot/efi vfat rw"}
	}
	luna(t, d.head, "node", "change", config.Name, "--localboot", "y")
	return d.bootFromDisk(ctx, t, number, config, mounted)
}

// onRAIDWithSecureBoot installs a node on two disks, cuts the power, and boots the node from its disks. The firmware has
// only the keys of Microsoft.
func (d distribution) onRAIDWithSecureBoot(t *testing.T, number int) {
	ctx := labtest.Context(t, cellTimeout)
	config := d.addNode(t, number, lab.UEFI, "", ": >$SYSROOT/boot/luna-keep-initrd") // TestGoodImages has the minutes for a new initrd
	luna(t, d.head, "group", "set", groupName(number), "secureboot=grub", "root=disk", "disks=[{count: 2, raid: 1, partitions: [{mount: /, size: 400M}]}]")
	config.SecureBoot, config.NVMe = true, []string{"left", "right"}
	config.MemoryMiB = 1024
	machine, err := d.site.Lab.Machine(ctx, config)
	must(t, err)
	installToDisk(ctx, t, d.head, machine, nil)
	if !strings.Contains(machine.Console(), "Kernel is locked down from EFI Secure Boot") {
		t.Error("the kernel of the installer does not enforce Secure Boot")
	}
	checkBootOrder(t, filepath.Join(d.site.Lab.Dir(), config.Name+".vars"), "Luna disk 1", "Luna disk 2")
	run := d.bootFromDisk(ctx, t, number, config, []string{"/boot/efi vfat rw"})
	checkMatches(t, run(`mokutil --sb-state; cat /sys/kernel/security/lockdown; mdadm --detail "$(findmnt -no SOURCE /)"`),
		`SecureBoot enabled`, `\[integrity\]`, `Raid Level : raid1\s`, `active sync +/dev/nvme0n1p`, `active sync +/dev/nvme1n1p`)
}

// bootFromDisk is like boot, for an installed node. mounted has the file systems besides the root.
func (d distribution) bootFromDisk(ctx context.Context, t *testing.T, number int, config lab.MachineConfig, mounted []string) (run func(command string) string) {
	t.Helper()
	run = d.boot(ctx, t, number, config)
	checkDiskBoot(t, d.head, config.Name, run, mounted)
	if line := run("cat /proc/cmdline"); !strings.Contains(line, "BOOT_IMAGE=") || !strings.Contains(line, recipeKernOpts) || strings.Contains(line, "luna.") {
		t.Errorf("the kernel has the options %q, want %q from GRUB, and no options of Luna", line, recipeKernOpts)
	}
	return run
}

// withoutInit verifies that `luna node show` names the reason if the system cannot start after the installation.
func (d distribution) withoutInit(t *testing.T, number int) {
	ctx := labtest.Context(t, cellTimeout)
	config := d.addNode(t, number, lab.BIOS, "", "rm /sysroot/sbin/init /sysroot/usr/lib/systemd/systemd")
	machine, err := d.site.Lab.Machine(ctx, config)
	must(t, err)
	defer machine.Kill()
	// Watching the console needs less CPU than polling the head for several minutes.
	_, err = machine.WaitFor(ctx, regexp.MustCompile(`stage=install\.postscript`))
	must(t, err)
	must(t, site.Until(ctx, 3*time.Minute, "luna node show names the missing init", func() error {
		if out := luna(t, d.head, "node", "show", config.Name); !strings.Contains(out, "/sbin/init") || !strings.Contains(out, "failed") {
			return fmt.Errorf("the output is\n%s", out)
		}
		return nil
	}))
}
