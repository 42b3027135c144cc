package distributions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// installation returns the commands of the manual that install the packages.
func (h head) installation(t *testing.T) string {
	t.Helper()
	commands := labtest.CodeBlocks(t, "../../docs/install.md", "Install the packages", 3)[h.block]
	if !strings.Contains(commands, "."+h.format) {
		t.Fatalf("these commands install no %s packages:\n%s", h.format, commands)
	}
	return commands
}

// head installs the system on the disk of a virtual machine, and stops the head of the cluster. The machine then becomes
// a head as the manual says, builds the image, and boots a node.
func (c cluster) head(t *testing.T) {
	h := c.system.head
	server := node{"server", "10.30.255.1", "52:54:00:00:ff:01"}
	c.run(t, "luna osimage clone compute server --path $TREE-server")
	imagetest.Run(t, "make", "-s", "-C", "../..", "packages", "DIST="+c.tree+"-server/root", "ARCH=amd64", "FORMAT="+h.format)
	c.inImage(t, "server", h.prepare)
	c.run(t, `mkdir -p $TREE-server/opt/luna/os
		cp -a $TREE $TREE-server`+imageDir+`
		luna group add servers osimage=server BOOTIF=cluster root=disk
		luna osimage build server
		`+server.add("servers"))
	c.switchOn(t, server, lab.MachineConfig{MemoryMiB: 4096, DiskMiB: 32 << 10})
	c.site.Heads[0].Agent.Kill9()

	onServer := func(script string) string { return c.runOnHead(t, server.ssh(c.system.script(script))) }
	onServer(h.before + "\n" + h.installation(t))
	onServer("systemctl --failed; systemctl is-system-running --wait") // the only disk of this test with a BIOS
	n := node{"node002", "10.30.0.2", "52:54:00:00:00:02"}
	onServer(fmt.Sprintf(`luna cluster init --frontend-address %s
		luna network add cluster network=10.30.0.0/16 dhcp_range=10.30.128.1-10.30.140.255
		luna account add root uid= ssh_keys=@/root/.ssh/authorized_keys
		luna osimage add compute path=%s kernopts=%s
		luna group add compute osimage=compute BOOTIF=cluster
		luna osimage build compute
		%s
		luna doctor`, server.address, imageDir, quote(c.kernOpts()), n.add("compute")))
	c.switchOn(t, n, lab.MachineConfig{Firmware: lab.UEFI, MemoryMiB: 6144})
	onServer("luna boot " + n.name + " --since 2h; luna status --check\n" + h.after)
}
