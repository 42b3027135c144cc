package disks

import (
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	writeFiles = "echo system-$((6*7)) >/file; echo data-$((6*7)) >/data/file; mdadm --wait /dev/md1*; sync"
	restarts   = `the machine restarts from its disks`
)

// hasFiles logs in after a local boot, checks the files, the network and further commands, and cuts the power.
func (m machine) hasFiles(checks ...string) {
	m.t.Helper()
	m.bootedLocally()
	m.expect("cat /file /data/file; sync", `system-42`, `data-42`)
	m.expect(`timeout 120 sh -c 'until ip -4 -o address show scope global | grep inet; do sleep 1; done'`, `inet 10\.`)
	for _, command := range checks {
		m.expect(command)
	}
	m.Kill()
}

// says runs a command whose output must have a text.
func (c cluster) says(text string, args ...string) {
	c.t.Helper()
	if out := c.luna(args...); !strings.Contains(out, text) {
		c.t.Errorf("luna %s does not say %q:\n%s", args, text, out)
	}
}

func (c cluster) stopHead() { must(c.t, c.Heads[0].Agent.Stop(syscall.SIGTERM, time.Minute)) }

func (c cluster) awaitDHCP() {
	must(c.t, site.Until(c.t.Context(), 2*time.Minute, "a head for DHCP", func() error {
		_, err := c.Holder(c.t.Context(), c.Heads[0])
		return err
	}))
}

// TestDataSurvives makes the heads forget the installation of a RAID 1 in several ways. The files in / and /data must stay.
func TestDataSurvives(t *testing.T) {
	c := newCluster(t, "root=disk", "disks="+mirror(t), "prescript=echo prescript-$((6*7))")
	head := c.Heads[0]
	c.disk("left", 2048, "")
	c.disk("right", 2048, "")
	boot := func() machine { return c.switchOn(lab.UEFI, "left", "right") }
	findsSystem := func() {
		m := boot()
		m.wait(`the prescript does not run`)
		m.wait(restarts)
		m.hasFiles()
	}
	c.luna("node", "reinstall", node, "--wipe", "--erase-kept")
	c.await("status", `Armed node001: the next boot erases all file systems of the layout`)
	backup := filepath.Join(c.dir, "backup")
	c.luna("cluster", "backup", backup)

	t.Log("the last report is lost")
	m := boot()
	m.wait(`prescript-42`)
	m.wait(`stage=install\.postscript`)
	c.stopHead()
	m.installed()
	m.expect(writeFiles)
	m.Kill()
	must(t, head.Start(t.Context()))
	c.awaitDHCP()
	findsSystem()

	t.Log("a deletion is undone")
	c.luna("node", "delete", node)
	c.luna("undo")
	boot().hasFiles()

	t.Log("a backup from before the installation is restored")
	c.restore(backup)
	findsSystem()
}

// TestNewIdentity gives an installed RAID 1 another mainboard, another group and another node. The files in / and /data must stay.
func TestNewIdentity(t *testing.T) {
	c := newCluster(t, "root=disk", "disks="+mirror(t))
	c.disk("left", 2048, "")
	c.disk("right", 2048, "")
	boot := func() machine { return c.switchOn(lab.UEFI, "left", "right") }
	m := boot()
	m.installed()
	m.expect(writeFiles)
	m.Kill()

	t.Log("the machine gets a new mainboard")
	c.mac = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 2}
	c.says("A finished installation stays", "node", "set", node, "mac="+c.mac.String())
	m = boot()
	m.wait(restarts)
	m.hasFiles("efibootmgr | grep 'Luna disk 2'")

	t.Log("the node moves to a group with scratch")
	c.luna("group", "add", "diskless", "-o", "compute", "-N", "cluster")
	c.luna("group", "set", "diskless", "disks="+labtest.CodeBlocks(t, page, "Local scratch", 1)[0])
	c.says("luna node reinstall", "node", "set", node, "group=diskless")
	before := c.sums("left", "right")
	m = boot()
	m.wait(`the stage failed.*has a finished installation`)
	m.Kill()

	t.Log("the node is deleted and added")
	c.mac = mac
	c.luna("node", "delete", node)
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String())
	c.luna("node", "reinstall", node, "--wipe")
	m = boot()
	m.wait(`the stage failed.*has the kept /data of a different node`)
	c.await("why "+node, "luna node adopt "+node, "--wipe --erase-others")
	if c.sums("left", "right") != before {
		t.Fatal("the installer has written to a disk without permission")
	}
	c.luna("node", "adopt", node)
	m.wait(restarts)
	m.hasFiles()

	t.Log("an ordered installation preserves the adopted /data")
	c.luna("node", "reinstall", node)
	m = boot()
	m.installed()
	m.expect("test ! -e /file && cat /data/file", `data-42`)
}

// TestDisksOfRelease installs a RAID 1 with release 0b8a2b7. Then this release restores a backup with the used order.
func TestDisksOfRelease(t *testing.T) {
	c := newClusterOf(t, "0b8a2b7", "root=disk", "disks="+mirror(t))
	c.disk("left", 2048, "")
	c.disk("right", 2048, "")
	c.luna("node", "reinstall", node, "--wipe", "--erase-kept")
	backup := filepath.Join(c.dir, "backup")
	c.luna("cluster", "backup", backup)
	m := c.switchOn(lab.BIOS, "left", "right")
	m.installed()
	m.expect(writeFiles)
	m.Kill()

	var err error
	c.Bin, err = site.Bin()
	must(t, err)
	c.restore(backup)
	m = c.switchOn(lab.BIOS, "left", "right")
	m.wait(restarts)
	m.hasFiles()
}

// restore replaces the state of the head by a backup with a pending order. The images stay.
func (c cluster) restore(backup string) {
	c.t.Helper()
	head := c.Heads[0]
	c.stopHead()
	must(c.t, exec.CommandContext(c.t.Context(), "find", head.Dir(), "-mindepth", "1", "-maxdepth", "1", "!", "-name", "artifacts", "-exec", "rm", "-r", "{}", "+").Run())
	must(c.t, head.Start(c.t.Context()))
	c.says("is cancelled", "cluster", "restore", backup)
	c.awaitDHCP()
}
