package disks

import (
	"regexp"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const page = "../../docs/disks.md"

// mirror returns the layout of the manual, with smaller sizes.
func mirror(t *testing.T) string {
	t.Helper()
	layout := labtest.CodeBlocks(t, page, "Describe a disk layout", 2)[0]
	return regexp.MustCompile(`size: (\d)\d*G`).ReplaceAllString(layout, "size: ${1}00M")
}

// TestRAID follows a machine with UEFI, two NVMe disks and a USB disk.
func TestRAID(t *testing.T) {
	c := newCluster(t, "root=disk", "disks="+mirror(t))
	c.disk("left", 2048, "")
	c.disk("right", 2048, "data of somebody else")
	c.disk("usb", 2048, "photos")
	before, usb := c.sums("left", "right"), c.sums("usb")

	m := c.switchOn(lab.UEFI, "left", "right", "usb")
	m.wait(`the stage failed.*checkdisks`)
	c.await("why "+node, `serial left[^;]*; empty`, `serial right[^;]*; has data`, `sda \(2G, usb.*not selected`, "luna node reinstall "+node+" --wipe")
	if now := c.sums("left", "right"); now != before {
		t.Fatal("the installer has written to a disk without permission")
	}
	c.luna("node", "reinstall", node, "--wipe")
	m.installed()
	m.expect("cat /proc/mdstat /etc/fstab /proc/swaps; findmnt -rno TARGET,SOURCE,FSTYPE; ls /var/lib/dpkg/status; efibootmgr",
		`(?m)^/ /dev/md\d+ ext4`, `(?m)^/var /dev/md\d+ ext4`, `(?m)^/data /dev/md\d+ xfs`, `raid1`, `Luna disk 2`)
	data := regexp.MustCompile(`[0-9a-f]{32}`).FindString(m.expect("head -c 3M /dev/urandom >/data/file; touch /old; md5sum /data/file; mdadm --wait /dev/md1*; sync"))
	c.await("node show "+node, `installed: the node boots`)
	m.Kill()

	for _, disk := range []string{"left", "right"} {
		m = c.switchOn(lab.UEFI, disk, "usb")
		m.bootedLocally()
		m.expect("cat /proc/mdstat; md5sum /data/file; ls /old; sync", data, `\[2/1\]`)
		m.Kill()
	}

	c.luna("node", "reinstall", node)
	m = c.switchOn(lab.UEFI, "right", "left", "usb")
	m.wait(`stage=install\.(download|unpack)`)
	m.Kill()
	c.await("node show "+node, `reinstallation ordered`)
	m = c.switchOn(lab.UEFI, "right", "left", "usb")
	m.installed()
	m.expect("cat /sys/block/nvme0n1/device/serial /proc/mdstat; md5sum /data/file; test ! -e /old; sync", data)
	c.await("node show "+node, `installed: the node boots`)
	m.Kill()
	if now := c.sums("usb"); now != usb {
		t.Error("the USB disk has changed")
	}

	c.disk("new", 2560, "")
	c.luna("node", "reinstall", node)
	m = c.switchOn(lab.UEFI, "new", "left")
	m.installed()
	m.expect("mdadm --wait /dev/md1*; md5sum /data/file; mdadm --detail $(findmnt -no SOURCE /data)", data, `Active Devices : 2`)
}

// TestDefaultLayout installs a machine with BIOS after a single setting. The power fails right after the report of the success.
func TestDefaultLayout(t *testing.T) {
	c := newCluster(t, "root=disk")
	c.disk("only", 2048, "")
	m := c.switchOn(lab.BIOS, "only")
	m.wait(`stage=install\.success`)
	c.await("node show "+node, `installed: the node boots`)
	m.Kill()

	m = c.switchOn(lab.BIOS, "only")
	m.bootedLocally()
	m.expect("findmnt -rno TARGET,SOURCE,FSTYPE,OPTIONS /; sfdisk --verify /dev/nvme0n1", `/ /dev/nvme0n1p3 ext4 rw`, `No errors detected`)
	c.await("why "+node, `No problem|is up`)
}

// TestScratch boots a diskless node twice, with a RAID 0 for scratch and for a preserved file system.
func TestScratch(t *testing.T) {
	layout := labtest.CodeBlocks(t, page, "Local scratch", 1)[0] + "    - {mount: /cache, size: 100M, keep: true}\n"
	c := newCluster(t, "disks="+layout)
	c.disk("left", 1024, "")
	c.disk("right", 1024, "")
	m := c.switchOn(lab.BIOS, "left", "right")
	m.installed()
	m.expect("touch /scratch/old /cache/old; sync; cat /proc/mdstat; findmnt -rno TARGET,SOURCE,FSTYPE; stat -c mode=%a /scratch",
		`raid0`, `(?m)^/ tmpfs`, `(?m)^/scratch /dev/md\d+ xfs`, `mode=1777`)
	m.Kill()

	m = c.switchOn(lab.BIOS, "right", "left")
	m.installed()
	m.expect("test ! -e /scratch/old && ls /cache/old && findmnt -no SOURCE /scratch", `/dev/md`)
}

// TestNewInitrd installs an image without an initrd in /boot, and boots the disk with the initrd that the node has built.
func TestNewInitrd(t *testing.T) {
	c := newCluster(t, "root=disk", "postscript=rm $SYSROOT/boot/initrd.img-*; "+longTimeout)
	c.luna("file", "add", "/etc/modprobe.d/site.conf", "content=blacklist nouveau\n")
	c.disk("only", 2048, "")
	m := c.switchOn(lab.UEFI, "only")
	m.wait(`building the initrd of the disk`)
	m.wait(`stage=install\.success`)
	c.await("node show "+node, `installed: the node boots`)
	m.Kill()
	m = c.switchOn(lab.UEFI, "only")
	m.bootedLocally()
	m.expect("lsinitrd /boot/initrd.img-* | grep site.conf", `etc/modprobe\.d/site\.conf`)
}
