package disks

import (
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	node = "node001"
	life = time.Hour // of a machine, on a busy host
	// On a busy host, systemd would give up the serial port and the disks after 90 seconds.
	longTimeout = "echo DefaultDeviceTimeoutSec=1800 >>$SYSROOT/etc/systemd/system.conf"
	// An emulated machine needs minutes to build an initrd. TestNewInitrd covers the build.
	keepInitrd = ": >$SYSROOT/boot/luna-keep-initrd"
)

var (
	must = imagetest.Must
	mac  = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}
)

// cluster has one head, the built osimage and the group "compute", and one node.
type cluster struct {
	*site.Site
	t   *testing.T
	dir string // has the files of the disks
	mac net.HardwareAddr
}

func newCluster(t *testing.T, settings ...string) cluster {
	t.Helper()
	return newClusterOf(t, "", settings...)
}

// newClusterOf runs the programs of a released commit, or the present programs for "".
func newClusterOf(t *testing.T, commit string, settings ...string) cluster {
	t.Helper()
	soak.Only(t, "boots an emulated machine several times")
	tree := diskTree(t)
	bin := sitetest.Bin(t)
	if commit != "" {
		bin = release.Programs(t, commit)
	}
	s := sitetest.Mesh(t.Context(), t, labtest.New(t, "disks"), bin, 1)
	c := cluster{s, t, t.TempDir(), mac}
	sitetest.AddCompute(t, s, tree, "console=ttyS0 quiet rd.retry=60") // shortens the wait for a missing disk
	c.luna("group", "set", "compute", "postscript="+keepInitrd+"; "+longTimeout)
	c.luna(append([]string{"group", "set", "compute"}, settings...)...)
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String(), "kernopts=lab.word=a;b")
	t.Log(c.luna("osimage", "pack", "compute"))
	return c
}

func (c cluster) try(args ...string) (string, error) {
	return sitetest.Try(c.t, c.Site, args...)
}

// luna runs a command that must succeed, and returns the output with the warnings.
func (c cluster) luna(args ...string) string {
	c.t.Helper()
	return sitetest.Luna(c.t, c.Site, args...)
}

// await waits until the output of a command has all patterns.
func (c cluster) await(command string, patterns ...string) {
	c.t.Helper()
	var out string
	must(c.t, site.Until(c.t.Context(), 2*time.Minute, "luna "+command, func() error {
		out, _ = c.try(strings.Fields(command)...) // luna why fails if it finds a problem
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(strings.Join(strings.Fields(out), " ")) { // long lines are broken
				return fmt.Errorf("the output lacks %q:\n%s", p, out)
			}
		}
		return nil
	}))
	c.t.Logf("luna %s:\n%s", command, out)
}

// disk creates the file of a disk, with data at the beginning.
func (c cluster) disk(name string, mib int64, data string) {
	c.t.Helper()
	must(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(data), 0o600))
	must(c.t, os.Truncate(filepath.Join(c.dir, name), mib<<20))
}

// sums returns the checksums of disks.
func (c cluster) sums(names ...string) (text string) {
	c.t.Helper()
	for _, name := range names {
		f, err := os.Open(filepath.Join(c.dir, name))
		must(c.t, err)
		h := crc32.NewIEEE()
		_, err = io.Copy(h, f)
		must(c.t, err)
		must(c.t, f.Close())
		text += fmt.Sprintf("%s=%x ", name, h.Sum(nil))
	}
	return text
}

// machine is the running node.
type machine struct {
	*lab.Machine
	t *testing.T
}

// switchOn starts the node with disks in this order. The disk "usb" is a USB disk, and the others are NVMe disks with their name as
// the serial number.
func (c cluster) switchOn(firmware lab.Firmware, disks ...string) machine {
	c.t.Helper()
	return c.switchOnWith(lab.MachineConfig{Firmware: firmware}, disks...)
}

// switchOnWith is switchOn for a machine with further hardware.
func (c cluster) switchOnWith(config lab.MachineConfig, disks ...string) machine {
	c.t.Helper()
	config.Name = fmt.Sprint("board", c.mac[5]) // each mainboard has its own variables of UEFI
	config.MAC, config.Life = c.mac, life
	for i, name := range disks {
		config.Drives = append(config.Drives, fmt.Sprintf("if=none,id=%s,format=raw,cache=unsafe,file=%s", name, filepath.Join(c.dir, name)))
		if name == "usb" {
			config.Devices = append(config.Devices, "qemu-xhci,id=xhci,addr=0x18", "usb-storage,bus=xhci.0,drive=usb")
		} else {
			config.Devices = append(config.Devices, fmt.Sprintf("nvme,drive=%[1]s,serial=%[1]s,addr=%#[2]x,bootindex=%[3]d", name, 0x12+i, 2+i))
		}
	}
	c.t.Logf("%s: power on with the disks %s", time.Now().Format(time.TimeOnly), disks)
	return machine{sitetest.SwitchOn(c.t, c.Lab, config), c.t}
}

// wait waits for a pattern on the console. A failed stage ends the test, unless the pattern matches its line.
func (m machine) wait(pattern string) {
	m.t.Helper()
	line := sitetest.Wait(m.t, m.Machine, life, pattern+`|the stage failed.*\n`)
	if !regexp.MustCompile(pattern).MatchString(line) {
		m.t.Fatalf("waiting for %q: %s", pattern, line)
	}
}

// installed waits for the end of an installation, and logs in.
func (m machine) installed() {
	m.t.Helper()
	m.wait(`stage=install\.success`)
	must(m.t, m.Login(m.t.Context(), "root"))
}

// bootedLocally logs in to a system that has started from its disk, with the kernel options of the node.
func (m machine) bootedLocally() {
	m.t.Helper()
	must(m.t, m.Login(m.t.Context(), "root"))
	m.expect("cat /proc/cmdline", `BOOT_IMAGE=\S*/vmlinuz-\S+ root=UUID=.* console=ttyS0 .*lab\.word=a;b`)
}

// expect runs a command that must succeed, and compares the output with patterns.
func (m machine) expect(command string, patterns ...string) string {
	m.t.Helper()
	out, err := m.Run(m.t.Context(), command)
	must(m.t, err)
	m.t.Logf("%s:\n%s", command, out)
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out) {
			m.t.Errorf("the output of %s lacks %q", command, p)
		}
	}
	return out
}
