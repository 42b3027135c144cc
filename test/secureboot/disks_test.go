package secureboot

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestDisks installs the Debian 13 of the manual on a RAID 1, and boots the machine from both disks and from the second disk alone.
// The initrd of this image has systemd.
func TestDisks(t *testing.T) {
	requireSoak(t)
	recipe := labtest.Recipe{Suite: "trixie", Disk: true, Packages: []string{"mdadm,shim-signed,grub-efi-amd64-signed"}}
	c := newClusterOf(t, "sbdisk", 1, recipe.Tree(t, "../../docs/first-image.md"))
	c.luna("group", "set", "compute", "root=disk", "disks=[{count: 2, raid: 1, partitions: [{mount: /, size: 3G}, {mount: /data, keep: true}]}]")
	c.luna("group", "set", "compute", "postscript=: >$SYSROOT/boot/luna-keep-initrd") // an emulated machine needs minutes for a build
	c.luna("node", "set", node, "mac="+mac.String())
	t.Log(c.luna("osimage", "pack", "compute"))
	finishBoot := func(m machine, command string) string {
		defer m.Kill()
		m.wait(lab.LoginPrompt(node))
		for _, dialog := range [][2]string{{"root", `Password: `}, {labtest.FirstImagePassword, `root@` + node + `:~# `}} {
			must(t, m.Send(dialog[0]+"\n"))
			m.wait(dialog[1])
		}
		m.enforcesSecureBoot()
		out := m.run(command + "; cat /proc/cmdline /proc/mdstat; sync")
		t.Log(out)
		return out
	}
	m := c.switchOn(lab.UEFI, "left", "right")
	m.wait(`stage=install\.request`)
	m.wait(`stage=install\.success`)
	finishBoot(m, "echo kept-$((6*7)) >/data/file; mdadm --wait /dev/md1*")
	c.says("installed: the node boots", "node", "show", node)
	for _, test := range []struct {
		disks []string
		array string
	}{{[]string{"right", "left"}, "[2/2]"}, {[]string{"right"}, "[2/1]"}} {
		out := finishBoot(c.switchOn(lab.UEFI, test.disks...), "cat /data/file")
		if !strings.Contains(out, "root=UUID=") || !strings.Contains(out, "kept-42") || strings.Count(out, test.array) != 2 {
			t.Errorf("with the disks %s, the node has not booted locally with /data and two arrays %s", test.disks, test.array)
		}
	}
}
