package packages

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	testPage    = source + "/docs/reference/image-test.md"
	recipesPage = source + "/docs/first-image.md"
)

// tester is a head from the deb, with the osimage compute in $TREE, the group compute and node001.
type tester struct {
	head
	lab *lab.Lab
}

func newTester(t *testing.T, dist, image string) tester {
	l := labtest.New(t, "imgtest")
	host, err := l.Host(t.Context(), "head1", netip.MustParsePrefix("10.30.255.254/16"))
	must(t, err)
	c, err := host.Boot(t.Context(), labtest.HeadTree(t), dist, image)
	must(t, err)
	h := tester{head{c, t}, l}
	h.dpkg(append([]string{"--install"}, deb(t, dist, "2.0.0")...)...)
	h.expect(0, `cp -a `+image+` $TREE
		luna cluster init --frontend_address 10.30.255.254
		luna network add cluster -N 10.30.0.0 -P 16
		luna network set cluster dhcp=yes
		luna osimage add compute -p $TREE
		luna group add compute -o compute -N cluster
		luna node add node001 -g compute
		luna node set node001 mac=52:54:00:00:00:01`)
	return h
}

func (h tester) in(t *testing.T) tester { return tester{head{h.Container, t}, h.lab} }

// expect runs a script, and checks the exit status and the output.
func (h tester) expect(status int, script string, patterns ...string) string {
	h.t.Helper()
	cmd := h.Command(labtest.Context(h.t, 40*time.Minute), "env", "TREE=/srv/compute", "bash", "-euc", script)
	out, err := cmd.CombinedOutput()
	h.t.Logf("%s\n%s", script, out)
	if cmd.ProcessState.ExitCode() != status {
		h.t.Fatalf("%v, want the exit status %d\n%s", err, status, h.output("sh", "-c", "tail -n 60 $(ls /var/lib/luna/tests/* | tail -n 1)"))
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(out) {
			h.t.Errorf("the output lacks %q", pattern)
		}
	}
	return string(out)
}

func (h tester) until(what, script string) {
	h.t.Helper()
	must(h.t, site.Until(h.t.Context(), 10*time.Minute, what, func() error {
		_, err := h.Run(h.t.Context(), "sh", "-c", script)
		return err
	}))
}

// background starts a command, and waits for QEMU. /root/status gets the exit status.
func (h tester) background(command string) {
	h.t.Helper()
	h.expect(0, `rm -f /root/status; systemd-run sh -c '`+command+` >/root/out 2>&1; echo $? >/root/status'`)
	h.until("QEMU runs", "pgrep qemu-system || test -s /root/status")
	h.expect(0, "cat /root/out; pgrep qemu-system")
}

// unitIn returns commands that enable a unit in the tree.
func unitIn(name, lines string) string {
	return `printf '[Service]\n` + lines + `\n' >$TREE/etc/systemd/system/` + name + `.service
		ln -s ../` + name + `.service $TREE/etc/systemd/system/multi-user.target.wants/
		`
}

// imageTest verifies luna osimage test under the restrictions of the systemd unit.
func imageTest(t *testing.T, dist string) {
	h := newTester(t, dist, labtest.SmallKexecTree(t))
	h.expect(0, unitIn("licence", `Type=oneshot\nExecStart=/bin/bash -c "</dev/tcp/10.30.255.254/27000"`)+`
		echo 'secret of {{.Node.Name}}' | luna file add /etc/secret content=@/dev/stdin secret=yes template=yes
		luna account add ann uid=2000
		luna group set compute 'kernopts=console=ttyS1 mitigations=off'
		luna osimage build compute`)
	const traces = `luna export; luna log; luna node show node001; ls -A /var/lib/luna /var/lib/luna/artifacts /tmp; ip -brief link; grep -c . /proc/mounts`
	before := h.run("sh", "-ec", traces)
	t.Run("Refusals", func(t *testing.T) { refusals(h.in(t)) })
	t.Run("Passes", func(t *testing.T) { passes(h.in(t)) })
	t.Run("Killed", func(t *testing.T) { killed(h.in(t)) })
	if after := strings.Replace(h.run("sh", "-ec", traces), "\ntests\n", "\n", 1); after != before {
		t.Errorf("the tests have left traces. Before:\n%s\nAfter:\n%s", before, after)
	}
	t.Run("FailedPack", func(t *testing.T) {
		soak.Only(t, "another pack and another boot need a minute")
		failedBuild(h.in(t))
	})
}

func refusals(h tester) {
	h.expect(2, "luna osimage test compute --memory 99999999", `needs \d+ MiB of memory, and only \d+ MiB are free`)
	h.expect(255, "luna osimage test compute --group none", "none")
	h.expect(2, "luna osimage build compute --check true", "--check needs --test")
	const hide = `hide() { mv $1 $1.gone; trap "mv $1.gone $1" EXIT; }; hide `
	h.expect(2, hide+"/usr/share/OVMF; luna osimage test compute --firmware uefi", "install the package ovmf")
	h.expect(1, hide+"/usr/bin/qemu-system-x86_64; luna osimage build compute --test", `^ERROR.* install the package qemu-system-x86`)
}

func passes(h tester) {
	var report api.TestReport
	must(h.t, json.Unmarshal([]byte(h.expect(0, `luna osimage test compute -o json --check 'id -u ann; cat /etc/secret' 2>/dev/null`)), &report))
	got := ""
	for _, c := range report.Machines[0].Checks {
		got += c.Result + " " + c.Name + ": " + c.Detail + " " + strings.Join(c.Output, ",") + "\n"
	}
	for _, want := range []string{
		"ok login", "ok address: 10.30.0.1/16", "ok host name: node001", "ok root: tmpfs", "ok kernel options: mitigations=off",
		"warning unit licence.service", "ok sync", " 2000,secret of node001\n",
	} {
		if !report.Passed || !strings.Contains(got, want) {
			h.t.Errorf("the checks lack %q:\n%s", want, got)
		}
	}
	h.expect(0, "luna osimage show compute", report.Version+".* passed with warnings, group compute")
	h.expect(0, "stat -c %a /var/lib/luna/tests "+report.Machines[0].Log+"; grep -a 'Startup finished' "+report.Machines[0].Log, "^700\n600\n")
}

// killed ends each process of a test. The container has only the processes of this test.
func killed(h tester) {
	for _, kill := range []string{
		"pkill -INT -f '^luna osimage'", "pkill -KILL -f '^luna osimage'", "pkill -KILL qemu-system", "pkill -KILL -f ^luna-osimage-test", "pkill -KILL -f '^/usr/bin/luna agent'",
	} {
		h.background("luna osimage test compute")
		h.expect(2, "luna osimage test compute", "is testing an image already")
		h.expect(0, `nsenter --net --target $(pgrep qemu-system) ip -4 route`, `^10.30.0.0/16 dev test0 .*\n$`)
		h.expect(0, kill)
		h.until("the test has ended", "test -s /root/status && ! pgrep qemu-system && ! pgrep -f ^luna-osimage-test && luna osimage show compute")
		h.expect(0, "cat /root/status; luna osimage show compute", `^(2|130|137)\n`, "passed with warnings")
	}
}

// failedBuild verifies that a node gets the old version during and after a failed test.
func failedBuild(h tester) {
	var old api.OSImage
	must(h.t, json.Unmarshal([]byte(h.run("luna", "osimage", "show", "compute", "-o", "json")), &old))
	node, err := h.lab.Node(h.t.Context(), lab.NodeConfig{Name: "node001", MAC: []byte{0x52, 0x54, 0, 0, 0, 1}})
	must(h.t, err)
	bootsOld := func() {
		seen := len(node.Console())
		_, err := node.Boot(labtest.Context(h.t, 2*time.Minute))
		must(h.t, err)
		if text := node.Console()[seen:]; !strings.Contains(text, "version "+old.Versions[0].ID) {
			h.t.Errorf("the node does not boot version %s:\n%s", old.Versions[0].ID, text)
		}
	}
	h.expect(0, "ls /var/lib/luna/artifacts >/root/artifacts; echo PermitRootLogn yes >>$TREE/etc/ssh/sshd_config")
	h.background("luna osimage build compute --image --test")
	bootsOld()
	h.until("the pack has ended", "test -s /root/status")
	h.expect(1, "cat /root/out; exit $(cat /root/status)", "sshd refuses its configuration: .*PermitRootLogn", "Nodes do not get this version")
	bootsOld()
	h.expect(0, "ls /var/lib/luna/artifacts | diff - /root/artifacts; luna osimage show compute", "failed at login, not available to nodes")
	h.expect(0, "luna osimage build compute --image", `warning: version \w+ has failed its last test`)
}

func soakPackages(t *testing.T) (dist string) {
	soak.Only(t, "each case boots an emulated machine")
	labtest.RequireRoot(t)
	dist = t.TempDir()
	build(t, dist, "v2.0.0", "deb")
	return dist
}

// TestBrokenImages verifies that a test names the cause of each fault.
func TestBrokenImages(t *testing.T) {
	dist := soakPackages(t)
	image, err := lab.SecureBootTree(t.Context(), labtest.Log(t))
	must(t, err)
	h := newTester(t, dist, image)
	h.expect(0, "luna osimage build compute")
	// The certificate table is entry 4 in the data directories of a PE32+ file.
	const unsign = `k=$(ls $TREE/boot/vmlinuz-*); dd if=/dev/zero of=$k bs=1 count=8 conv=notrunc seek=$(($(od -An -j60 -N4 -tu4 $k) + 168))`
	for _, c := range [][3]string{
		{"sshd-file", "luna file add %$G:/etc/ssh/sshd_config.d/site.conf 'content=UseDSN no'", `sshd refuses its configuration: \S+site.conf.*UseDSN`},
		{"library", "rm $TREE/usr/lib/*/systemd/libsystemd-core-*", "libsystemd-core"},
		{"postscript", "luna group set $G 'postscript=echo no licence; exit 3'", "the postscript .* status 3"},
		{"postscript-line", `luna group set $G postscript=$'cp /missing /sysroot/\ntrue'`, "postscript: line 1: cp: exit 1"},
		{"unsigned", "luna group set $G secureboot=grub; " + unsign + "; parts=", "Secure Boot refuses the kernel.*no signature"},
		{"fstab-option", "echo tmpfs /scratch tmpfs sice=1G 0 0 >>$TREE/etc/fstab", "/etc/fstab.*/scratch"},
		{"fstab-device", "echo LABEL=none /data ext4 defaults 0 2 >>$TREE/etc/fstab", "/etc/fstab.*none"},
		{"fstab-syntax", "echo nonsense >>$TREE/etc/fstab", "/etc/fstab: parse error at line"},
		{"nfs", "echo 10.30.255.250:/home /home nfs defaults 0 0 >>$TREE/etc/fstab", "home.mount.*mount.nfs is missing"},
		{"automount", "echo server:/fs /fs lustre noauto,x-systemd.automount 0 0 >>$TREE/etc/fstab", "fs.mount.*mount.lustre is missing"},
		{"unit", unitIn("health", "ExecStart=/usr/bin/helth"), "health.service.*helth"},
		{"unit-file", unitIn("typo", "ExecStrat=/bin/true"), "typo.service.*ExecStrat"},
		{"blocked", unitIn("sssd", `Type=oneshot\nExecStart=/bin/false`) + unitIn("slurmd", `ExecStart=/usr/sbin/slurmd\n[Unit]\nRequires=sssd.service\nAfter=sssd.service`), "/usr/sbin/slurmd is missing"},
		{"crash-loop", unitIn("loop", `Restart=always\nExecStart=/bin/sh -c "sleep 4; exit 1"`) + `set -- --check 'until [ $(systemctl show -P NRestarts loop) -gt 1 ]; do sleep 1; done'`, "loop.service.*fails and restarts"},
		{"hang", unitIn("wait", `Type=oneshot\nExecStart=/bin/sleep infinity`) + "parts='--image --timeout 2m'", "wait.service.*does not finish"},
		{"early-hang", unitIn("early", `Type=oneshot\nExecStart=/bin/sleep infinity\n[Unit]\nBefore=ssh.service`) + "parts='--image --timeout 2m'", "no end of .*early.service"},
		{"no-sshd", "rm $TREE/usr/sbin/sshd", "no SSH server answers"},
		{"no-root", "echo PermitRootLogin no >$TREE/etc/ssh/sshd_config.d/site.conf", "root cannot log in"},
		{"restart", unitIn("restart", "ExecStart=/sbin/reboot -f"), "restarted by itself"},
		{"check", "parts='--image --check nvidia-smi'", "nvidia-smi: exit status 127"},
	} {
		t.Run(c[0], func(t *testing.T) {
			h.in(t).expect(1, "G="+c[0]+" parts=--image; rsync -aH --delete "+image+"/ $TREE/; luna group add $G -o compute -N cluster\n"+
				c[1]+"\nluna osimage build compute $parts --test --group $G \"$@\"", "has failed the check .*"+c[2])
		})
	}
}

// TestGoodImages verifies that complete distributions pass without a warning, with the commands of the manual.
func TestGoodImages(t *testing.T) {
	dist := soakPackages(t)
	pass := func(h tester, script string, patterns ...string) {
		h.t.Helper()
		if strings.Contains(h.expect(0, script, append(patterns, "has passed")...), "\n  warning ") {
			h.t.Error("the test has a warning")
		}
	}
	build := labtest.CodeBlocks(t, testPage, "Test before nodes get a version", 1)[0]
	t.Run("Debian13", func(t *testing.T) {
		recipe := labtest.Recipe{Suite: "trixie", Disk: true, Packages: []string{"mdadm,shim-signed,grub-efi-amd64-signed"}}
		h := newTester(t, dist, recipe.Tree(t, recipesPage))
		pass(h, build, `ok +root +tmpfs`)
		layout := strings.Replace(labtest.CodeBlocks(t, source+"/docs/disks.md", "Describe a disk layout", 2)[0], "xfs", "ext4", 1)
		pass(h, "luna group set compute root=disk secureboot=grub 'disks="+layout+"'\n"+
			`luna osimage test compute --check 'grep -c "\[UU\]" /proc/mdstat; cat /sys/kernel/security/lockdown; grep -o BOOT_IMAGE=/boot/vm /proc/cmdline || :'`,
			"UEFI with Secure Boot", `ok +disk: mount /data +ext4`, `disk: command.*\n +\| 4\n.*\[integrity\].*\n +\| BOOT_IMAGE`)
	})
	t.Run("netplan", func(t *testing.T) {
		recipe := labtest.Recipe{Suite: "trixie", Without: "dracut", Packages: []string{"initramfs-tools,netplan.io"}}
		pass(newTester(t, dist, recipe.Tree(t, recipesPage)), `chroot $TREE dpkg --purge ifupdown; tar -C $TREE -cf /root/tree.tar .
			luna osimage import new /root/tree.tar --test --group compute --check 'grep -r 10.30.0.1 /etc/netplan'; luna osimage show new`, "passed, group compute")
	})
	t.Run("NetworkManager", func(t *testing.T) {
		recipe := labtest.Recipe{Suite: "trixie", Packages: []string{"network-manager"}}
		pass(newTester(t, dist, recipe.Tree(t, recipesPage)), `chroot $TREE dpkg --purge ifupdown; luna group set compute root=compressed
			luna osimage build compute --test --check 'nmcli -g NAME connection show --active | grep BOOTIF'`, `ok +root +overlay`)
	})
}
