package disks

import (
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
)

// secondMAC is the address of the card enp0s16, which the firmware tries first.
var secondMAC = net.HardwareAddr{0x52, 0x54, 0, 0, 2, 1}

func newBondedCluster(t *testing.T, settings ...string) cluster {
	t.Helper()
	c := newCluster(t, append(settings, "enp0s16=", "bond0.members=BOOTIF,enp0s16")...)
	c.luna("node", "set", node, "other_macs="+secondMAC.String())
	return c
}

// twoCards returns a machine whose card 1 or 2 has no cable.
func twoCards(firmware lab.Firmware, unplugged int) lab.MachineConfig {
	return lab.MachineConfig{Firmware: firmware, SecondCard: true, SecondMAC: secondMAC, Unplugged: unplugged, Monitor: true}
}

// hasBond checks that both cards are in the bond, and that the head answers over the card with a cable.
func (c cluster) hasBond(m machine, active string) {
	c.t.Helper()
	m.expect(`timeout 180 bash -c 'until : </dev/tcp/` + c.Heads[0].Addr.String() + `/7050; do sleep 1; done' 2>/dev/null`)
	m.expect("ip -brief address; cat /proc/net/bonding/bond0",
		`bond0 +UP +10\.30\.0\.1/16`, `Active Slave: `+active+`\s`, `Slave Interface: enp0s1\s`, `Slave Interface: enp0s16\s`)
}

// TestEitherCard boots a diskless node with each of its two cables. kexec does not know which card has a link.
func TestEitherCard(t *testing.T) {
	c := newBondedCluster(t, "root=tmpfs")
	key := filepath.Join(c.dir, "key")
	must(t, exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	c.luna("account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
	c.luna("group", "set", "compute", "postscript=") // both settings would need the complete initrd
	c.luna("osimage", "set", "compute", "kernopts-=rd.retry=60")

	m := c.switchOnWith(twoCards(lab.BIOS, 1))
	m.wait(`renames the interface.* name=enp0s16`) // only the small initrd does
	m.installed()
	c.hasBond(m, "enp0s16")
	m.expect("systemctl start ssh")
	c.await("node list up", node)
	c.says("by kexec", "node", "redeploy", node, "--kexec", "--force", "-i", key)
	m.installed()
	c.hasBond(m, "enp0s16")
	m.Kill()

	m = c.switchOnWith(twoCards(lab.BIOS, 2))
	m.installed()
	c.hasBond(m, "enp0s1")
}

// TestDisksWithEitherCard installs a node over one card, and boots and reinstalls it over the other one. Another machine with an
// address of other_macs gets no order.
func TestDisksWithEitherCard(t *testing.T) {
	c := newBondedCluster(t, "root=disk", "disks="+mirror(t))
	c.disk("left", 2048, "")
	c.disk("right", 2048, "")
	m := c.switchOnWith(twoCards(lab.UEFI, 1), "left", "right")
	m.installed()
	c.hasBond(m, "enp0s16")
	m.expect(writeFiles)
	entries := m.expect("efibootmgr")
	for number := range strings.SplitSeq(regexp.MustCompile(`BootOrder: (\w+,\w+)`).FindStringSubmatch(entries)[1], ",") {
		if !regexp.MustCompile(`Boot` + number + `\* UEFI PXEv4`).MatchString(entries) {
			t.Errorf("the boot order does not begin with both cards: entry %s", number)
		}
	}
	c.await("node show "+node, `installed: the node boots`)
	m.Kill()

	m = c.switchOnWith(twoCards(lab.UEFI, 2), "left", "right")
	m.wait(node + ` boots from its own disk`)
	m.bootedLocally()
	c.hasBond(m, "enp0s1")
	m.expect("cat /file /data/file; sync", `system-42`, `data-42`)
	m.Kill()

	c.luna("node", "reinstall", node, "--wipe")
	other := c
	other.mac = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x99}
	c.luna("node", "set", node, "other_macs+="+other.mac.String())
	c.disk("first", 2048, "data of somebody else")
	c.disk("second", 2048, "data of somebody else")
	before := c.sums("first", "second")
	m = other.switchOn(lab.BIOS, "first", "second")
	m.wait(`the stage failed.*but not the mac ` + mac.String())
	c.await("why "+node, `other_macs-=`+other.mac.String())
	m.Kill()
	if c.sums("first", "second") != before {
		t.Fatal("the order has reached another machine")
	}
	c.luna("node", "set", node, "other_macs-="+other.mac.String())

	m = c.switchOnWith(twoCards(lab.UEFI, 2), "left", "right")
	m.installed()
	m.expect("cat /data/file; test ! -e /file", `data-42`)
	c.await("node show "+node, `installed: the node boots`)
}
