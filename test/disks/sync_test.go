package disks

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestSyncKeepsDisks: fstab and mdadm.conf are files of Luna. A sync finds no difference after the boot, and keeps the disks later.
func TestSyncKeepsDisks(t *testing.T) {
	for root, layout := range map[string]string{"disk": mirror(t), "tmpfs": labtest.CodeBlocks(t, page, "Local scratch", 1)[0]} {
		t.Run(root, func(t *testing.T) {
			c := newCluster(t, "root="+root, "disks="+layout)
			key := filepath.Join(c.dir, "key")
			must(t, exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
			c.luna("account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
			c.luna("file", "add", "/etc/fstab", "content=nas:/first /apps nfs noauto 0 0\n")
			c.luna("file", "add", "/etc/mdadm/mdadm.conf", "content=MAILADDR root\n")
			c.disk("left", 2048, "")
			c.disk("right", 2048, "")
			m := c.switchOn(lab.BIOS, "left", "right")
			m.installed()
			const lines = "grep -hE 'UUID=|^tmpfs' /etc/fstab /etc/mdadm/mdadm.conf"
			m.expect("systemctl start ssh; "+lines+" | tee /run/lines", `xfs`, `ARRAY`)
			if out := c.luna("node", "sync", node, "-i", key); !strings.Contains(out, node+": unchanged") {
				t.Errorf("the first sync: %s", out)
			}
			c.luna("file", "set", "/etc/fstab", "content=nas:/second /apps nfs noauto 0 0\n")
			c.luna("node", "sync", node, "-i", key)
			m.expect(lines + " | cmp - /run/lines && grep nas:/second /etc/fstab")
			c.luna("file", "delete", "/etc/")
			c.luna("node", "sync", node, "-i", key)
			m.expect(lines + " | cmp - /run/lines && ! grep nas: /etc/fstab")
		})
	}
}
