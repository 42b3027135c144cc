package test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// biosPartscript and readmePostscript are unchanged examples from the README of Luna 1.2.
// biosPostscript uses the command names of Debian.
const (
	biosPartscript = `parted /dev/sda -s 'mklabel msdos'
parted /dev/sda -s 'rm 1; rm 2'
parted /dev/sda -s 'mkpart p ext2 1 256m'
parted /dev/sda -s 'mkpart p ext3 256m 100%'
parted /dev/sda -s 'set 1 boot on'

mkfs.ext2 /dev/sda1
mkfs.ext4 /dev/sda2

mount /dev/sda2 /sysroot
mkdir /sysroot/boot
mount /dev/sda1 /sysroot/boot
`
	readmePostscript = `mount -o bind /proc /sysroot/proc
mount -o bind /dev /sysroot/dev
chroot /sysroot /bin/bash -c "/usr/sbin/grub2-mkconfig -o /boot/grub2/grub.cfg; /usr/sbin/grub2-install /dev/sda"
umount /sysroot/dev
umount /sysroot/proc
`
	biosPostscript = `mount -o bind /proc /sysroot/proc
mount -o bind /dev /sysroot/dev
chroot /sysroot /bin/bash -c "mkdir -p /boot/grub; /usr/sbin/grub-mkconfig -o /boot/grub/grub.cfg; /usr/sbin/grub-install /dev/sda"
umount /sysroot/dev
umount /sysroot/proc
`
)

// repartition fails if a new partition disappears after parted has ended, because udev reads the table again.
const repartition = `set -e
for round in {1..20}; do
	parted -s /dev/sda mklabel gpt mkpart first 1MiB 9MiB mkpart second 9MiB 20MiB
	for probe in {1..1000}; do [ -b /dev/sda1 ] || { echo "the partition is gone in round $round"; exit 1; }; done
done
`

// failedCommand is the problem report for a command of biosPartscript. The command always fails
// because the new partition table has no partitions to remove.
const failedCommand = "partscript: line 2: parted: exit 1"

// TestInstallToDisk installs a machine with the scripts of Luna 1.2, and switches the power off right after the
// success. The node must report the failed commands of the scripts. After the second installation, the machine must
// boot from disk. TestDistributions tests the scripts of the manual.
func TestInstallToDisk(t *testing.T) {
	soak.Only(t, "boots an emulated machine three times")
	s := newMesh(t, "todisk", 1)
	ctx := labtest.Context(t, 40*time.Minute)
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	tree, err := lab.DiskTree(ctx, labtest.Log(t))
	must(t, err)
	h, node := s.Heads[0], nodeName(1)
	addGroup(t, h, tree)
	luna(t, h, "osimage", "change", "compute", "--kernopts", "console=ttyS0")
	luna(t, h, "osimage", "pack", "compute")
	_, err = h.LunaIn(ctx, biosPartscript, "group", "change", "compute", "--partscript")
	must(t, err)
	_, err = h.LunaIn(ctx, repartition, "group", "change", "compute", "--prescript")
	must(t, err)
	luna(t, h, "node", "add", "-g", "compute", "-n", node)
	luna(t, h, "node", "change", node, "--mac", nodeMAC(1).String())
	config := lab.MachineConfig{Name: node, MAC: nodeMAC(1), DiskMiB: 2048, SCSI: true, Life: 40 * time.Minute}
	for _, installation := range []struct {
		postscript string
		problems   []string // reported by the node together with the success
	}{
		{readmePostscript, []string{
			failedCommand,
			"postscript: /bin/bash: line 1: /usr/sbin/grub2-mkconfig: exit 127",
			"postscript: /bin/bash: line 1: /usr/sbin/grub2-install: exit 127",
			"postscript: line 3: chroot: exit 127",
		}},
		{biosPostscript, []string{failedCommand}},
	} {
		_, err := h.LunaIn(ctx, installation.postscript, "group", "change", "compute", "--postscript")
		must(t, err)
		machine, err := s.Lab.Machine(ctx, config)
		must(t, err)
		installToDisk(ctx, t, h, machine, installation.problems)
	}
	luna(t, h, "node", "change", node, "--localboot", "y")
	machine, err := s.Lab.Machine(ctx, config)
	must(t, err)
	defer machine.Kill()
	_, err = machine.WaitFor(ctx, regexp.MustCompile(`OS-READY.*\n`))
	must(t, err)
	must(t, machine.Send("\n"))
	must(t, machine.Login(ctx, "root"))
	checkDiskBoot(t, h, node, func(command string) string {
		t.Helper()
		out, err := machine.Run(ctx, command)
		must(t, err)
		return out
	}, []string{"/boot ext2 rw"})
}

// installToDisk waits until the machine reports success with the given problems, and switches the
// power off.
func installToDisk(ctx context.Context, t *testing.T, h *site.Head, machine *lab.Machine, problems []string) {
	t.Helper()
	defer machine.Kill()
	start := time.Now()
	// Watching the console needs less CPU than polling the head for several minutes.
	_, err := machine.WaitFor(ctx, regexp.MustCompile(`stage=install\.success|the stage failed.*\n`))
	must(t, err)
	var n struct {
		Status struct {
			Stage, Message string
			Problems       []string
		}
	}
	must(t, site.Until(ctx, time.Minute, machine.Name()+" reports success", func() error {
		if err := h.JSON(ctx, &n, "node", "show", machine.Name()); err != nil || n.Status.Stage != "install.success" {
			return fmt.Errorf("the status is %+v (%w)", n.Status, err)
		}
		return nil
	}))
	t.Logf("installed after %.0f s, %.0f s of CPU, with the problems %q", time.Since(start).Seconds(), machine.CPU().Seconds(), n.Status.Problems)
	if !slices.Equal(n.Status.Problems, problems) {
		t.Errorf("the node reports the problems %q, want %q", n.Status.Problems, problems)
	}
}

// checkDiskBoot verifies that a machine booted from disk has the file systems mounted, and has the
// SSH host key published by the heads.
func checkDiskBoot(t *testing.T, h *site.Head, node string, run func(command string) string, mounted []string) {
	t.Helper()
	out := run("touch /written && findmnt -rno TARGET,FSTYPE,OPTIONS; cat /etc/fstab /etc/machine-id; systemctl --failed --no-legend")
	t.Log(out)
	for _, want := range append(mounted, "/ ext4 rw") {
		if !regexp.MustCompile(`(?m)^` + want + `\b`).MatchString(out) {
			t.Errorf("%q is not mounted", want)
		}
	}
	known := luna(t, h, "node", "list", "--known-hosts", node)
	key := strings.Fields(run("cat /etc/ssh/ssh_host_ed25519_key.pub; ls /etc/ssh"))
	if len(key) < 2 || !strings.Contains(known, " "+key[0]+" "+key[1]) || slices.Contains(key, "ssh_host_rsa_key") {
		t.Errorf("the node has the host keys %v, but luna publishes\n%s", key, known)
	}
	checkLocalBootState(t, h, node)
}

// checkLocalBootState verifies that a node is up after its first local boot. The network entries of the firmware are a single boot,
// and the node has the version of its installation.
func checkLocalBootState(t *testing.T, h *site.Head, node string) {
	t.Helper()
	must(t, site.Until(t.Context(), time.Minute, node+" is up", func() error {
		out, err := h.Luna(t.Context(), "why", node)
		if err != nil && !strings.Contains(out, "an error did not stop the boot") {
			return fmt.Errorf("%s: %w", out, err)
		}
		if !strings.Contains(out, "No problem") && !strings.Contains(out, node+" is up, with a problem") || strings.Contains(out, "localboot=no") {
			return errors.New(out)
		}
		return nil
	}))
	var n api.Node // only the API has the boots
	must(t, json.Unmarshal([]byte(shell(t, ".", "curl -fsS --unix-socket "+h.Socket()+" http://luna/v1/nodes/"+node)), &n))
	t.Logf("boots: %+v", n.Boots)
	if len(n.Boots) < 2 {
		t.Fatalf("the node has %d boots", len(n.Boots))
	}
	installation, local := n.Boots[len(n.Boots)-2], n.Boots[len(n.Boots)-1]
	if _, ok := installation.At(plan.StageSuccess); !ok || n.OSImageVersion != installation.Version || local.Last() != inventory.StageUp {
		t.Errorf("the node has version %s after the boots %+v", n.OSImageVersion, n.Boots)
	}
}

// checkBootOrder reads the UEFI variables from the flash memory of OVMF, and verifies that the entries
// of the disks follow the network in the boot order.
func checkBootOrder(t *testing.T, file string, entries ...string) {
	t.Helper()
	flash, err := os.ReadFile(file)
	must(t, err)
	var order []uint16
	names := map[uint16]string{}
	// Format of a variable: 55 AA, state, attributes, ..., lengths of name and data, vendor, name,
	// data.
	const header, valid = 60, 0x3f
	for at := 0; at+header < len(flash); at++ {
		v := flash[at:]
		if v[0] != 0xaa || v[1] != 0x55 || v[2] != valid {
			continue
		}
		nameSize, dataSize := int(binary.LittleEndian.Uint32(v[36:])), int(binary.LittleEndian.Uint32(v[40:]))
		if nameSize > 200 || dataSize > 20000 || header+nameSize+dataSize > len(v) {
			continue
		}
		name, data := text16(v[header:header+nameSize]), v[header+nameSize:][:dataSize]
		var number uint16
		if name == "BootOrder" {
			order = nil
			for i := 0; i+1 < len(data); i += 2 {
				order = append(order, binary.LittleEndian.Uint16(data[i:]))
			}
		} else if n, _ := fmt.Sscanf(name, "Boot%04X", &number); n == 1 && len(data) > 6 {
			names[number] = text16(data[6:])
		}
	}
	var all []string
	for _, n := range order {
		all = append(all, names[n])
	}
	t.Logf("boot order: %q", all)
	for _, entry := range entries {
		if !slices.Contains(all, entry) || !strings.Contains(all[0], "PXE") {
			t.Errorf("the boot order is %q, want the network before %q", all, entry)
		}
	}
}

// text16 decodes UTF-16 text up to the terminating zero.
func text16(b []byte) string {
	var u []uint16
	for ; len(b) > 1 && (b[0] != 0 || b[1] != 0); b = b[2:] {
		u = append(u, binary.LittleEndian.Uint16(b))
	}
	return string(utf16.Decode(u))
}
