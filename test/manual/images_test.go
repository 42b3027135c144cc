package manual

import (
	"net/netip"
	"os"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
)

func TestFirstImage(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.sh("luna node delete %compute; luna group delete compute; luna osimage delete compute")
	c.follow("first-image.md",
		step{at: "luna osimage import", before: func() { c.sh("tar -C /opt/luna/os/compute -cf login.tar .") }},
		step{at: "luna osimage build", before: func() {
			c.sh("echo 'UUID=AB12-CD34 /boot/efi vfat defaults 0 1' >>/opt/luna/os/compute/etc/fstab")
		}})
}

func TestImages(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(2)
	c.follow("images.md",
		step{at: "luna osimage versions", before: func() {
			c.sh("luna osimage sync compute")
		}},
		step{at: "luna node redeploy %compute --timeout", status: 1})
	c.follow("reference/outdated.md")
}

func TestGPUs(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.sh("ip address add 10.32.255.254/16 dev eth1")
	c.follow("gpus.md")
}

func TestSecureBoot(t *testing.T) {
	t.Parallel()
	newCluster(t).follow("secure-boot.md")
}

func TestScripts(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(1)
	c.follow("scripts.md")
}

// diskToolStubs stands in for the packages of disks.md. The heads only look for these files, and no installer runs them here.
const diskToolStubs = `
cd /opt/luna/os/compute/usr
for tool in mdadm mkfs.ext4 mkfs.xfs mkfs.vfat grub-install; do [ -e sbin/$tool ] || cp bin/true sbin/$tool; done
for platform in i386-pc x86_64-efi; do install -D /dev/null lib/grub/$platform/kernel.img; done
`

// TestDisks boots no machine, because its installer would see the disks of the host. test/disks follows the page in QEMU.
func TestDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	address := bmcAddress(0, 1)
	board, err := c.Lab.HostWith(c.Context(), "bmc", lab.NIC{Network: "ipmi", Addresses: []netip.Prefix{address}})
	c.must(err)
	bmcsim.StartOn(c, board, netip.AddrPortFrom(address.Addr(), 623), bmcUser, bmcPassword)
	layout := labtest.CodeBlocks(t, "../../docs/disks.md", "Describe a disk layout", 2)[0]
	c.must(os.WriteFile(c.disk("h1")+"/root/disks.yaml", []byte(layout), 0o600))
	c.sh(diskToolStubs)
	c.follow("disks.md")
	c.sh("luna node reinstall node001 --cancel; luna node set node001 mac=52:54:00:00:00:99")
	c.follow("reference/disks.md")
}

func TestRootReferences(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.follow("reference/stateless.md")
	scripts := labtest.CodeBlocks(t, "../../docs/reference/disk-scripts.md", "Scripts for BIOS", 2)
	for i, name := range []string{"part.sh", "post.sh"} {
		c.must(os.WriteFile(c.disk("h1")+"/root/"+name, []byte(scripts[i]), 0o600))
	}
	c.follow("reference/disk-scripts.md")
}
