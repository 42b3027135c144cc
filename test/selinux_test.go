package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const selinuxPage = "../docs/selinux.md"

// TestSELinux boots nodes that enforce SELinux, as the manual describes. The tree of Debian 12 has labels, and the tree of
// Debian 13 has none.
func TestSELinux(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes to label a system")
	blocks := labtest.CodeBlocks(t, selinuxPage, "Enable SELinux", 2)
	policy := strings.TrimPrefix(strings.TrimSpace(blocks[0]), "--include=")
	for _, tt := range []struct {
		name, suite string
		labelled    bool
	}{{"Debian13-unlabelled", "trixie", false}, {"Debian12-labelled", "bookworm", true}} {
		t.Run(tt.name, func(t *testing.T) {
			d := newDistribution(t, labtest.Recipe{Suite: tt.suite, Disk: true, Packages: []string{policy}}.Tree(t, recipesPage))
			must(t, os.WriteFile(filepath.Join(d.tree, ".autorelabel"), nil, 0o644)) // from selinux-activate
			if tt.labelled {
				setfiles := exec.CommandContext(t.Context(), "unshare", "--mount", "chroot", d.tree, "sh", "-ec",
					"mount -t proc proc /proc; setfiles -m -e /proc /etc/selinux/default/contexts/files/file_contexts /; stat -c %C /usr/sbin/sshd | grep sshd_exec_t")
				if out, err := setfiles.CombinedOutput(); err != nil {
					t.Fatalf("setfiles: %v: %s", err, out)
				}
			}
			luna := filepath.Join(d.site.Bin, "luna") + " --server unix://" + d.head.Socket() + " "
			steps := strings.NewReplacer("/opt/luna/os/compute", d.tree, "luna osimage", luna+"osimage").Replace(blocks[1])
			if out, err := d.head.Command(t.Context(), "sh", "-ec", steps).CombinedOutput(); err != nil || strings.Contains(string(out), "warning") {
				t.Fatalf("the steps of the manual: %v\n%s", err, out)
			}
			t.Run("diskless", func(t *testing.T) {
				d.addAccount(t, "alice", 1100)
				run := d.diskless(t, 1, lab.BIOS, "")
				checkEnforcing(t, run)
				d.checkSync(t, 1, "bob", run)
			})
			t.Run("postscript", func(t *testing.T) { checkEnforcing(t, d.diskless(t, 2, lab.BIOS, "echo new >/sysroot/etc/motd")) })
			t.Run("disk", func(t *testing.T) { checkEnforcing(t, d.onDisk(t, 3, lab.UEFI)) })
			if tt.suite == "bookworm" {
				rule := labtest.CodeBlocks(t, "../docs/reference/installer.md", "SELinux with a compressed root on Debian 12", 1)[0]
				shell(t, "", `chroot "$1" sh -ec "$2"`, d.tree, rule)
			}
			t.Run("compressed", d.checkCompressed)
		})
	}
}

// checkCompressed boots a node with root=compressed. The labels must not copy the files to the tmpfs.
func (d distribution) checkCompressed(t *testing.T) {
	const number = 4
	config := d.addNode(t, number, lab.BIOS, "", "")
	luna(t, d.head, "group", "set", groupName(number), "root=compressed")
	luna(t, d.head, "osimage", "pack", "compute", "--image")
	d.addAccount(t, "alice", 1100)
	run := d.boot(labtest.Context(t, cellTimeout), t, number, config)
	checkEnforcing(t, run)
	t.Log(run("df -m /; df -i /; grep -e Shmem: -e SUnreclaim -e MemTotal -e MemAvailable /proc/meminfo; losetup"))
	if got := run(`findmnt -no FSTYPE /; echo $(( ($(findmnt -bno USED /) - $(cat /sys/block/loop0/size) * 512) / 50000000 ))`); got != "overlay\n0\n" {
		t.Errorf("the root is no overlay, or has more than 50 MB of changes: %q", got)
	}
	d.checkSync(t, number, "carol", run)
}

// addAccount stores a user with the key of root, and a file in a new directory.
func (d distribution) addAccount(t *testing.T, name string, id int) {
	t.Helper()
	key, err := os.ReadFile(filepath.Join(d.tree, "root/.ssh/id_ed25519.pub"))
	must(t, err)
	const document = `{"luna": 1, "accounts": {%[1]q: {"uid": %[2]d, "gid": %[2]d, "ssh_keys": %[3]q}},
		"files": {"/etc/hosts.deny": {"content": "# %[1]s\n"}, "/var/www/%[1]s/index.html": {"content": "x", "reload": "systemctl reload ssh"}}}`
	_, err = d.head.LunaIn(t.Context(), fmt.Sprintf(document, name, id, key), "apply", "-f", "-")
	must(t, err)
	luna(t, d.head, "file", "promote")
}

// checkSync verifies the labels of the files and accounts from the boot and from a sync, and that both users can log in.
func (d distribution) checkSync(t *testing.T, number int, user string, run func(command string) string) {
	t.Helper()
	d.addAccount(t, user, 1100+number)
	t.Log(luna(t, d.head, "node", "sync", nodeName(number), "-i", filepath.Join(d.tree, "root/.ssh/id_ed25519"), "--timeout", "10m"))
	if wrong := run("restorecon -Rnv /etc/passwd /etc/shadow /etc/group /etc/gshadow /etc/hosts.deny /var/www /var/lib/luna-node /home"); wrong != "" {
		t.Errorf("wrong labels:\n%s", wrong)
	}
	for _, name := range []string{"alice", user} {
		ssh := d.head.Command(t.Context(), "ssh", "-F", "none", "-i", filepath.Join(d.tree, "root/.ssh/id_ed25519"), "-o", "BatchMode=yes",
			"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", name+"@"+nodeAddress(number), "touch file")
		if out, err := ssh.CombinedOutput(); err != nil {
			t.Errorf("%s cannot log in: %v\n%s", name, err, out)
		}
	}
}

// checkEnforcing verifies over SSH the mode of SELinux, the domains of processes, and the labels of files.
func checkEnforcing(t *testing.T, run func(command string) string) {
	t.Helper()
	for command, want := range map[string]string{
		"getenforce": "Enforcing",
		"cut -d: -f3 /proc/$(systemctl show --value -p MainPID ssh)/attr/current": "sshd_t",
		"cut -d: -f3 /proc/1/attr/current":                                        "init_t",
		"restorecon -Rnv /etc/ssh /etc/hostname /etc/motd /etc/network /root":     "",
		"restorecon -nv / /run /dev /dev/null":                                    "",
		"find / -maxdepth 1 -name .autorelabel":                                   "",
	} {
		if got := strings.TrimSpace(run(command)); got != want {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}
	t.Log(run("systemctl --failed --no-legend; dmesg | grep -i 'avc: *denied' | grep permissive=0 | tail -n 20"))
}
