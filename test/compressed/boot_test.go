package compressed

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestBoot follows an administrator who sets root=compressed after the build. The node boots with each initrd, restarts, and
// runs without the head. TestSELinux in package test boots a compressed root with SELinux.
func TestBoot(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes for two boots")
	tree := labtest.CopyTree(t, labtest.Tree(t))
	imagetest.Sparse(t, tree+"/var/log/lastlog", 1<<40, map[int64]string{1 << 39: "user"})
	imagetest.Write(t, tree, map[string]string{"srv/dir/file": "old\n", "etc/fstab": "UUID=1 / ext4 errors=remount-ro 0 1\n"})
	must(t, os.Link(tree+"/srv/dir/file", tree+"/srv/link"))
	imagetest.Run(t, "setfacl", "-m", "u:nobody:-", tree+"/srv/dir")
	c := newCluster(t, tree)
	c.luna("osimage", "pack", "compute")
	const remedy = "luna osimage build compute"
	for _, command := range []string{"group set compute root=compressed", "cluster status", "node show " + node} {
		if out := c.luna(strings.Fields(command)...); !strings.Contains(out, remedy) {
			t.Errorf("luna %s does not advise a pack:\n%s", command, out)
		}
	}
	t.Log(c.luna("osimage", "pack", "compute", "--image"))
	if out := c.luna("cluster", "status"); strings.Contains(out, remedy) {
		t.Errorf("the status advises a pack:\n%s", out)
	}

	m := c.switchOn(768)
	must(t, m.Login(t.Context(), "root"))
	checkRoot(m)
	_, err := c.Heads[0].LunaIn(t.Context(), "chroot $SYSROOT hostname >$SYSROOT/etc/motd; echo 'tmpfs / tmpfs size=1g 0 0' >>$SYSROOT/etc/fstab",
		"group", "change", "compute", "--postscript")
	must(t, err)
	must(t, m.Send("reboot\n"))
	if text := m.wait(`(?s).*reboot: Restarting system`); strings.Contains(text, "FAILED") {
		t.Errorf("the shutdown is not clean:\n%s", text)
	} else {
		t.Log(text)
	}

	must(t, m.Login(t.Context(), "root"))
	must(t, m.Cut(t.Context()))
	checkRoot(m)
	if got := m.run("cat /etc/motd"); !strings.HasPrefix(got, node) {
		t.Errorf("the postscript wrote %q", got)
	}
	if out := c.luna("node", "show", node); strings.Contains(out, "problems") {
		t.Errorf("the node has problems:\n%s", out)
	}
	m.run("echo 3 >/proc/sys/vm/drop_caches; dpkg --verify coreutils | (! grep -v missing)")
}

func checkRoot(m machine) {
	m.tb.Helper()
	m.run("dmesg -n 1; until systemctl -q is-active os-ready; do sleep 1; done")
	for _, fact := range [][2]string{
		{"findmnt -no FSTYPE /", "overlay"},
		{"systemctl is-system-running --wait || systemctl --failed | cat", "running"},
		{"grep -c -e squashfs -e ' /run/luna' /proc/mounts || true", "0"},
		{"echo x >>/var/log/lastlog; du -m /var/log/lastlog | cut -f1", "1"},
		{"setpriv --reuid 65534 --regid 65534 --clear-groups test -r /srv/dir || echo denied", "denied"},
		{"mv /srv/dir /srv/new; echo new >/srv/new/file; cat /srv/link", "new"},
		{"stat -c %d / /usr/bin/ls /srv/link | uniq | wc -l", "1"},
	} {
		if got := m.run(fact[0]); got != fact[1] {
			m.tb.Errorf("%s prints %q, want %q", fact[0], got, fact[1])
		}
	}
	m.tb.Log(m.run("df -m /; grep Shmem: /proc/meminfo; dmesg | grep -i -e overlay -e squashfs"))
}
