package test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// blacklistedCard is a network card without a cable. addDriverSettings blacklists its driver.
const blacklistedCard = "e1000e,romfile=,addr=0x11"

// addDriverSettings adds a module option, a blacklist and a vendor's driver to a tree.
func addDriverSettings(t *testing.T, tree string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(tree, "etc/modprobe.d/site.conf"), []byte("options virtio_net napi_tx=0\nblacklist e1000e\n"), 0o644))
	files, err := filepath.Glob(filepath.Join(tree, "usr/lib/modules/*/kernel/drivers/net/virtio_net.ko*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the tree has the drivers %v: %v", files, err)
	}
	driver, err := exec.CommandContext(t.Context(), "xz", "--decompress", "--force", "--stdout", files[0]).Output()
	must(t, err)
	// The kernel refuses a changed module with a signature. The last field before the marker is the length of the signature.
	const signatureHeader = 12
	if rest, signed := bytes.CutSuffix(driver, []byte("~Module signature appended~\n")); signed {
		driver = rest[:len(rest)-signatureHeader-int(binary.BigEndian.Uint32(rest[len(rest)-4:]))]
	}
	// Without "intree", the kernel shows the taint O for the module.
	driver = bytes.Replace(driver, []byte("intree=Y\x00"), []byte("vendor=Y\x00"), 1)
	modules, _, _ := strings.Cut(files[0], "/kernel/drivers/")
	must(t, os.MkdirAll(filepath.Join(modules, "updates/dkms"), 0o755))
	must(t, os.WriteFile(filepath.Join(modules, "updates/dkms/virtio_net.ko"), driver, 0o644))
	if out, err := exec.CommandContext(t.Context(), "chroot", tree, "depmod", filepath.Base(modules)).CombinedOutput(); err != nil {
		t.Fatalf("depmod: %v: %s", err, out)
	}
}

// checkParity verifies the properties that a diskless node must have with each initrd.
func checkParity(t *testing.T, run func(command string) string) {
	t.Helper()
	facts := []struct{ name, command, want string }{
		{"module option", "cat /sys/module/virtio_net/parameters/napi_tx", "N"},
		{"taint of the driver from updates/dkms", "cat /sys/module/virtio_net/taint", "OE"},
		{"blacklisted card", "cat /sys/bus/pci/devices/0000:00:11.0/device", "0x10d3"},
		{"blacklisted driver", "udevadm settle; ls /sys/module | grep e1000e", ""},
		{"interface names", "ls /sys/class/net", "enp0s1 lo"},
		{"NUMA policy of the root", "findmnt -no OPTIONS / | grep -o mpol=interleave", "mpol=interleave"},
	}
	var script strings.Builder
	for _, f := range facts {
		fmt.Fprintf(&script, "echo $(%s)\n", f.command)
	}
	lines := strings.Split(run(script.String()), "\n")
	for i, f := range facts {
		if lines[i] != f.want {
			t.Errorf("%s: got %q, want %q", f.name, lines[i], f.want)
		}
	}
}

// selectCompleteInitrd makes all nodes boot the complete initrd directly, until the end of the test.
func (d distribution) selectCompleteInitrd(t *testing.T) {
	t.Helper()
	luna(t, d.head, "osimage", "change", "compute", "--kernopts", recipeKernOpts+" rd.info")
	t.Cleanup(func() {
		_, err := d.head.Luna(context.WithoutCancel(t.Context()), "osimage", "change", "compute", "--kernopts", recipeKernOpts)
		must(t, err)
	})
}

// checkMicrocode verifies that a head sends the same microcode with each initrd. A virtual machine loads no microcode,
// so simulated nodes download the initrds.
func (d distribution) checkMicrocode(t *testing.T) {
	download := func(number int, firmware lab.Firmware, postscript string) []byte {
		ctx := labtest.Context(t, 2*time.Minute)
		config := d.addNode(t, number, firmware, "", postscript)
		node, err := d.site.Lab.Node(ctx, lab.NodeConfig{Name: config.Name, MAC: config.MAC, Firmware: firmware})
		must(t, err)
		booted, err := node.Boot(ctx)
		must(t, err)
		initrd, err := os.ReadFile(booted.Initrds[0])
		must(t, err)
		return initrd
	}
	small, withScript := download(101, lab.BIOS, ""), download(102, lab.UEFI, "true")
	d.selectCompleteInitrd(t)
	complete := download(103, lab.BIOS, "")
	t.Logf("the small initrd has %d MB, the complete initrd %d MB", len(small)/1e6, len(complete)/1e6)
	if len(small) >= len(complete) {
		t.Error("a node without scripts does not get the small initrd")
	}
	d.checkEachCPU(t, small)
	want := earlyMicrocode(complete)
	if want["GenuineIntel.bin"] == "" || want["AuthenticAMD.bin"] == "" {
		t.Errorf("the complete initrd has the microcode %v, want files for Intel and AMD", want)
	}
	for name, initrd := range map[string][]byte{"without scripts": small, "with a postscript": withScript} {
		if got := earlyMicrocode(initrd); !maps.Equal(got, want) {
			t.Errorf("a node %s gets the microcode %v, want %v", name, got, want)
		}
	}
}

// earlyMicrocode returns the checksums of the microcode files that the kernel finds in an initrd. The kernel searches
// only the uncompressed cpio archives at the start.
func earlyMicrocode(initrd []byte) map[string]string {
	const header, sizeField, nameField = 110, 54, 94
	number := func(at int) int {
		n, _ := strconv.ParseUint(string(initrd[at:at+8]), 16, 31)
		return int(n)
	}
	align := func(n int) int { return (n + 3) &^ 3 }
	files := map[string]string{}
	for at := 0; at+header < len(initrd); {
		if initrd[at] == 0 { // padding between archives
			at += 4
			continue
		}
		if !bytes.HasPrefix(initrd[at:], []byte("07070")) {
			break
		}
		nameEnd := at + header + number(at+nameField)
		data := initrd[align(nameEnd):][:number(at+sizeField)]
		if name, is := strings.CutPrefix(string(initrd[at+header:nameEnd-1]), "kernel/x86/microcode/"); is && len(data) > 0 {
			files[name] = fmt.Sprintf("%.8x", sha256.Sum256(data))
		}
		at = align(align(nameEnd) + len(data))
	}
	return files
}
