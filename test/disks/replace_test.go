package disks

import (
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const referencePage = "../../docs/reference/disks.md"

// follow runs the luna commands in the code block of a section.
func (c cluster) follow(path, heading string) {
	c.t.Helper()
	for line := range strings.Lines(labtest.CodeBlocks(c.t, path, heading, 1)[0]) {
		if args, ok := strings.CutPrefix(line, "luna "); ok {
			c.t.Log(line, c.luna(strings.Fields(args)...))
		}
	}
}

// TestReplaceDisk gives a mirror the disk of a deleted node. Later that disk has the last copy of /data, in partitions without
// Luna's marks.
func TestReplaceDisk(t *testing.T) {
	c := newCluster(t, "root=disk", "disks="+mirror(t))
	for _, name := range []string{"old", "used", "left", "right", "new"} {
		c.disk(name, 2048, "")
	}
	m := c.switchOn(lab.BIOS, "old", "used")
	m.wait(`stage=install\.success`)
	m.Kill()
	c.luna("node", "delete", node)
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String())
	m = c.switchOn(lab.BIOS, "left", "right")
	m.installed()
	m.expect(writeFiles)
	m.Kill()

	c.follow(page, "Replace a disk")
	m = c.switchOn(lab.BIOS, "left", "used")
	m.wait(`the stage failed.*has the kept /data of a different node`)
	c.await("why "+node, "luna node reinstall "+node+" --wipe --erase-others", "preserved file systems of other nodes and clusters, but not the node's own")
	if out, _ := c.try("why", node); strings.Contains(out, "--erase-kept") || strings.Contains(out, "adopt") {
		t.Errorf("luna why endangers the node's own /data:\n%s", out)
	}
	c.follow(page, "Reuse a disk from another node")
	const hasMirror = "mdadm --wait /dev/md1*; cat /data/file; mdadm --detail $(findmnt -no SOURCE /data); sync"
	m.installed()
	m.expect(hasMirror, `data-42`, `Active Devices : 2`)
	m.Kill()

	t.Log("the partitions look as after a repair by hand, and the other disk fails")
	const unmark = `sfdisk --dump $0 | sed -E '/^label-id/d; s/, (uuid|name)=[^,]*//g' >$0.table && sfdisk --wipe never --wipe-partitions never $0 <$0.table`
	out, err := exec.CommandContext(t.Context(), "sh", "-c", unmark, filepath.Join(c.dir, "used")).CombinedOutput()
	if err != nil {
		t.Fatalf("sfdisk: %v: %s", err, out)
	}
	c.luna("node", "reinstall", node, "--wipe", "--erase-others")
	m = c.switchOn(lab.BIOS, "new", "used")
	m.wait(`the stage failed.*reinstall ` + node + ` --wipe --erase-kept=/var"`) // only its name has said that /var was not kept
	c.luna("node", "reinstall", node, "--wipe", "--erase-kept=/var")
	m.installed()
	m.expect(hasMirror, `data-42`, `Active Devices : 2`)
}

// TestReplaceMachine gives a node another MAC address, first while an installer waits, and then while a system runs. The order for the
// new machine must not reach the earlier one.
func TestReplaceMachine(t *testing.T) {
	c := newCluster(t, "root=disk", "disks="+mirror(t))
	key := filepath.Join(c.dir, "key")
	must(t, exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	c.luna("account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
	for _, name := range []string{"first", "second", "left", "right"} {
		c.disk(name, 2048, "data of somebody else")
	}
	before := c.sums("first", "second")
	c.mac = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x99}
	c.luna("node", "set", node, "mac="+c.mac.String())
	wrong := c.switchOn(lab.BIOS, "first", "second")
	wrong.wait(`the stage failed.*checkdisks`)
	c.follow(referencePage, "Another machine")
	wrong.wait(`the MAC address of the node has changed`)
	wrong.Kill()
	if c.sums("first", "second") != before {
		t.Fatal("the order has reached the wrong machine")
	}
	c.await("node show "+node, `reinstallation ordered`)

	c.mac = mac
	m := c.switchOn(lab.BIOS, "left", "right")
	m.installed()
	m.expect(writeFiles + "; systemctl start ssh")
	c.await("node show "+node, `installed: the node boots`)
	c.luna("node", "set", node, "mac=52:54:00:00:00:22")
	c.luna("node", "reinstall", node, "--wipe", "--erase-kept")
	// The address is retired until the leader has confirmed the change, and that refusal would hide the one under test.
	c.await("node redeploy "+node+" --dry-run -i "+key, `another machine`)
	console := m.Console()
	out, err := c.try("node", "redeploy", node, "--kexec", "-i", key)
	t.Log(out)
	if err == nil || !strings.Contains(out, "another machine") {
		t.Errorf("the redeployment does not refuse the earlier machine: %v", err)
	}
	m.expect("cat /file /data/file", `system-42`, `data-42`)
	if strings.Contains(m.Console()[len(console):], "Linux version") {
		t.Error("the earlier machine has started a kernel")
	}
}
