package packages

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// restrictions verifies that the agent can clone and grab osimages and write DNS zones with the restrictions of the
// systemd unit.
func restrictions(t *testing.T, h head) {
	t.Run("Clone", func(t *testing.T) { clone(t, head{h.Container, t}) })
	t.Run("Grab", func(t *testing.T) { grab(t, head{h.Container, t}) })
	t.Run("BIND", func(t *testing.T) { zones(t, head{h.Container, t}) })
	t.Run("Watchdog", func(t *testing.T) { watchdog(t, head{h.Container, t}) })
	t.Run("SlowStart", func(t *testing.T) { slowStart(t, head{h.Container, t}) })
}

// clone verifies that a clone has the device files, owners, modes, capabilities and attributes of the tree. The trees
// are in /tmp and /var/tmp, which systemd units often hide with PrivateTmp.
func clone(t *testing.T, h head) {
	h.run("sh", "-euc", `mkdir -p /tmp/odd/dev /tmp/odd/private; cd /tmp/odd; umask 022
		mknod dev/sda b 8 0; mknod dev/null c 1 3; mkfifo fifo; ln -s /etc/passwd link
		cp /bin/true setuid; chmod 4755 setuid; cp /bin/true owned; chown 1234:5678 owned; chmod 2711 owned
		cp /bin/true capable; setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 capable
		mkdir -p boot lib/modules/6.1.0; echo no kernel | tee boot/vmlinuz-6.1.0 >lib/modules/6.1.0/modules.dep
		echo x >private/x; chmod 0 private/x; chmod 700 private; setfattr -n user.luna -v moon private/x`)
	h.run("luna", "osimage", "add", "-n", "odd", "-p", "/tmp/odd")
	h.run("luna", "osimage", "clone", "odd", "--to", "copy", "--path", "/var/tmp/copy")
	const listing = `cd "$1"; find . -mindepth 1 \( -type d -printf '%p %M %U:%G\n' \) -o -printf '%p %M %U:%G %s %l\n' | sort; stat -c '%n %t:%T' dev/*; getfattr -Rhdm '^(user|security)' .`
	want, got := h.run("sh", "-euc", listing, "sh", "/tmp/odd"), h.run("sh", "-euc", listing, "sh", "/var/tmp/copy")
	if got != want || !strings.Contains(want, "security.capability") {
		t.Errorf("the tree is\n%s\nthe clone is\n%s", want, got)
	}
	if output := h.output("luna", "osimage", "clone", "odd", "--to", "hidden", "--path", "/usr/hidden"); !strings.Contains(output, "'/usr' is read-only for the agent") {
		t.Errorf("a clone to a read-only directory: %s", output)
	}
}

// grab verifies that the agent copies files from a host with the SSH key of root, and stores the host key.
func grab(t *testing.T, h head) {
	h.run("sh", "-euc", "mkdir /home/grabbed; cp -r /tmp/odd/boot /tmp/odd/lib /home/grabbed")
	h.run("luna", "osimage", "add", "-n", "grabbed", "-p", "/home/grabbed")
	h.run("luna", "osimage", "change", "grabbed", "--grab_filesystems", "/etc")
	h.run("luna", "osimage", "grab", "grabbed", "--host", "10.30.255.254")
	if out := h.run("sh", "-c", "cmp /etc/passwd /home/grabbed/etc/passwd && cat /root/.ssh/known_hosts"); !strings.Contains(out, "ssh-") {
		t.Errorf("the host key is not stored: %q", out)
	}
}

// zones verifies that the agent writes zone files for BIND and reloads BIND.
func zones(t *testing.T, h head) {
	h.run("sh", "-euc", `echo 'include "/etc/named.luna.zones";' >>/etc/bind/named.conf.local; : >/etc/named.luna.zones; systemctl start named`)
	h.run("luna", "cluster", "change", "--named_zone_dir", "/var/cache/bind")
	output := h.output("luna", "cluster", "makedns")
	if strings.Contains(output, "reload") || !strings.Contains(output, "/etc/named.luna.zones") {
		t.Errorf("luna cluster makedns prints\n%s", output)
	}
	if list := h.run("sh", "-c", "cat /etc/named.luna.zones; ls /var/cache/bind"); !strings.Contains(list, "cluster") {
		t.Errorf("no zone for the network:\n%s", list)
	}
	h.run("systemctl", "stop", "named")
}

// watchdog verifies that systemd kills and restarts a hanging agent.
func watchdog(t *testing.T, h head) {
	h.run("sh", "-euc", `mkdir -p /run/systemd/system/luna.service.d
		printf '[Service]\nWatchdogSec=3s\n' >/run/systemd/system/luna.service.d/test.conf; systemctl daemon-reload; systemctl restart luna`)
	pid := h.unit("MainPID")
	h.run("kill", "-STOP", pid)
	must(t, site.Until(t.Context(), time.Minute, "another agent runs", func() error {
		_, err := h.Run(t.Context(), "sh", "-c", `systemctl is-active -q luna && [ $(systemctl show --value -p MainPID luna) != `+pid+` ]`)
		return err
	}))
	if out := h.output("sh", "-c", "journalctl --no-pager -u luna | grep -e 'Watchdog timeout' -e '^.*goroutine 1 '"); strings.Count(out, "\n") != 1 {
		t.Errorf("the journal has no watchdog timeout with a stack trace:\n%s", out)
	}
	h.run("sh", "-euc", `rm -r /run/systemd/system/luna.service.d; systemctl daemon-reload; systemctl restart luna`)
}

// slowStart verifies that systemd lets the agent read its data for longer than TimeoutStartSec. A named pipe in the place of
// the first file stands for a slow disk.
func slowStart(t *testing.T, h head) {
	h.run("sh", "-euc", `systemctl stop luna; mkdir -p /run/systemd/system/luna.service.d
		printf '[Service]\nTimeoutStartSec=3s\nRestart=no\n' >/run/systemd/system/luna.service.d/test.conf; systemctl daemon-reload
		cd /var/lib/luna; mv identity.json slow; mkfifo identity.json; systemctl start --no-block luna
		timeout 60 sh -c 'exec 3>identity.json; mv slow identity.json; sleep 5; systemctl show -P StatusText luna >/tmp/status; cat identity.json >&3'`)
	if status := strings.TrimSpace(h.run("cat", "/tmp/status")); status != "reads its data" {
		t.Errorf("the status during the start is %q", status)
	}
	pid := h.unit("MainPID")
	h.run("systemctl", "start", "luna") // waits for the running start
	if now := h.unit("MainPID"); now != pid {
		t.Errorf("process %s has replaced %s", now, pid)
	}
	h.run("sh", "-euc", `rm -r /run/systemd/system/luna.service.d; systemctl daemon-reload; luna node list`)
}

// withoutQuorum verifies that the agent starts without quorum. An installation of the package must not wait for the
// quorum.
func withoutQuorum(t *testing.T, h head, l *lab.Lab, tree, dist string, debs []string) {
	ctx := labtest.Context(t, 3*time.Minute)
	host, err := l.Host(ctx, "head2", netip.MustParsePrefix("10.30.255.253/16"))
	must(t, err)
	c, err := host.Boot(ctx, tree, dist)
	must(t, err)
	other := head{c, t}
	other.dpkg(append([]string{"--install"}, debs...)...)
	other.run("luna", "join", "10.30.255.254", "--token", h.run("luna", "head", "invite"))
	c.Kill9()

	start := time.Now()
	h.dpkg("--install", debs[1])
	t.Logf("without quorum, installed and started in %.1f s", time.Since(start).Seconds())
	if state, status := h.unit("ActiveState"), h.unit("StatusText"); state != "active" || !strings.Contains(status, "without quorum") {
		t.Errorf("without quorum, the agent is %s: %q", state, status)
	}

	// The second head starts the agent at the boot.
	must(t, c.Start(ctx))
	if state := other.unit("ActiveState"); state != "active" {
		t.Errorf("after a boot, the agent of the second head is %s", state)
	}
	must(t, site.Until(ctx, time.Minute, "both are at work", func() error {
		_, err := h.Run(ctx, "luna", "osimage", "change", "compute", "--kernopts", "quiet")
		return err
	}))
	other.run("luna", "leave")
	must(t, c.Stop(ctx))
}
