package packages

import (
	"net/netip"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestPackages verifies the deb and rpm packages. Two versions are built once for all subtests.
func TestPackages(t *testing.T) {
	labtest.RequireRoot(t)
	need(t, "systemd-nspawn", "rpm", "dpkg-deb", "checkmodule", "semodule_package")
	dist := t.TempDir()
	build(t, dist, "v2.0.0", "deb rpm")
	build(t, dist, "v2.0.1", "deb rpm")
	t.Run("RPM", func(t *testing.T) { rpms(t, dist) })
	t.Run("RPMScriptlets", func(t *testing.T) { scriptlets(t, dist) })
	t.Run("SELinux", selinux)
	t.Run("Deb", func(t *testing.T) { debs(t, dist) })
	t.Run("ImageTest", func(t *testing.T) { imageTest(t, dist) })
}

// debs runs the steps from installation to removal on one head. Each step depends on the previous steps.
func debs(t *testing.T, dist string) {
	tree, image := labtest.HeadTree(t), labtest.SmallTree(t)
	l := labtest.New(t, "pkgs")
	ctx := labtest.Context(t, 5*time.Minute)
	host, err := l.Host(ctx, "head1", netip.MustParsePrefix("10.30.255.254/16"))
	must(t, err)
	start := time.Now()
	c, err := host.Boot(ctx, tree, dist, image)
	must(t, err)
	t.Logf("booted in %.1f s", time.Since(start).Seconds())
	on := func(t *testing.T) head { return head{c, t} }

	for _, step := range []struct {
		name string
		do   func(*testing.T, head)
	}{
		{"Install", func(t *testing.T, h head) { install(t, h, deb(t, dist, "2.0.0")) }},
		{"Files", files},
		{"Systemd", systemd},
		{"Service", service},
		{"PackAndBoot", func(t *testing.T, h head) { buildAndBoot(t, h, l, image, deb(t, dist, "2.0.0")) }},
		{"ClusterShell", clusterShell},
		{"Restrictions", restrictions},
		{"WithoutQuorum", func(t *testing.T, h head) { withoutQuorum(t, h, l, tree, dist, deb(t, dist, "2.0.0")) }},
		{"Upgrade", func(t *testing.T, h head) { upgrade(t, h, deb(t, dist, "2.0.1")) }},
		{"Remove", func(t *testing.T, h head) { remove(t, h, deb(t, dist, "2.0.1")) }},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.do(t, on(t)) }) {
			t.Log(on(t).output("journalctl", "--no-pager", "-n", "40", "-u", "luna"))
			return
		}
	}
}

// deb returns the paths of both packages.
func deb(t *testing.T, dist, version string) []string {
	t.Helper()
	return []string{
		one(t, filepath.Join(dist, "luna-client_"+version+"_"+runtime.GOARCH+".deb")),
		one(t, filepath.Join(dist, "luna_"+version+"_"+runtime.GOARCH+".deb")),
	}
}

// install verifies that the agent runs and is enabled after the installation, and waits for init or join.
func install(t *testing.T, h head, debs []string) {
	for _, file := range debs {
		must(t, h.Copy(labtest.Context(t, time.Minute), file, "/root/packages/"+filepath.Base(file)))
	}
	// Run the commands in docs/install.md.
	onDebian := labtest.CodeBlocks(t, filepath.Join(source, "docs/install.md"), "Install the packages", 3)[0]
	typed := 0
	for code := range strings.Lines(onDebian) {
		h.run("sh", "-euc", "cd /root/packages; "+code)
		typed++
	}
	if typed < 3 {
		t.Errorf("the page has %d commands", typed)
	}
	if active, enabled := h.unit("ActiveState"), h.unit("UnitFileState"); active != "active" || enabled != "enabled" {
		t.Fatalf("the agent is %s and %s:\n%s", active, enabled, h.output("journalctl", "--no-pager", "-u", "luna"))
	}
	if status := h.unit("StatusText"); !strings.Contains(status, "luna cluster init") {
		t.Errorf("the status does not contain the next step: %q", status)
	}
	h.run("luna", "cluster", "init", "--frontend_address", "10.30.255.254")
	if heads := h.run("luna", "head", "list"); !strings.Contains(heads, "head1") {
		t.Errorf("no head after init:\n%s", heads)
	}
}

// files verifies modes, configuration, man pages, completion and firewalld services.
func files(t *testing.T, h head) {
	for path, want := range map[string]string{
		"/usr/bin/luna": "755 root:root", "/usr/bin/lpower": "777 root:root", "/usr/lib/luna/luna-install": "755 root:root",
		"/usr/lib/luna/luna-install-arm64": "755 root:root", "/usr/lib/luna/slurm-reboot": "755 root:root",
		"/etc/luna": "755 root:root", "/etc/luna/agent.yaml": "644 root:root", "/var/lib/luna": "700 root:root",
		"/run/luna": "755 root:root", "/usr/lib/systemd/system/luna.service": "644 root:root",
		"/usr/share/luna/prometheus/rules.yml": "644 root:root", "/usr/share/luna/prometheus/dashboard.json": "644 root:root",
		"/usr/share/luna/examples/cluster/configure-head": "755 root:root", "/usr/share/luna/examples/cluster/files/etc/fstab.tmpl": "644 root:root",
	} {
		if got := h.run("stat", "-c", "%a %U:%G", path); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
	if out := h.output("dpkg", "--verify", "luna", "luna-client"); out != "" {
		t.Errorf("dpkg --verify: %s", out)
	}
	h.run("luna", "agent", "--check")
	h.run("getent", "passwd", "luna")
	// Without the file of the administrator, nobody gets the pipe for reboots.
	h.run("sh", "-euc", "systemctl start luna-slurm-reboot.socket; test ! -e /run/luna-slurm-reboot; test ! -e /run/systemd/luna-slurm-reboot")
	if list := h.run("/usr/share/luna/inventory", "--list"); !strings.Contains(list, "_meta") {
		t.Errorf("the inventory for Ansible is %s", list)
	}
	h.run("sh", "-euc", "test -f /usr/share/ansible/plugins/modules/luna_node.py; cd /usr/share/ansible/collections/ansible_collections/clustervision/luna; test -f roles/luna/tasks/main.yml")
	// The agent must accept the examples in the configuration file.
	h.run("sh", "-euc", `sed -E 's/^#([a-z-]+:)/\1/' /etc/luna/agent.yaml >/tmp/all.yaml
		test $(grep -c '^[a-z-]*:' /tmp/all.yaml) -gt 10; luna agent --check --config /tmp/all.yaml`)
	for _, page := range []string{"luna", "luna-agent", "lchroot", "lpower"} {
		if out := h.run("man", page); !strings.Contains(out, "SYNOPSIS") {
			t.Errorf("man %s: %.200s", page, out)
		}
	}
	if out := h.run("bash", "-ic", ". /usr/share/bash-completion/bash_completion; _completion_loader luna; complete -p luna"); !strings.Contains(out, "luna") {
		t.Errorf("bash does not complete luna: %s", out)
	}
	h.run("firewall-offline-cmd", "--check-config")
	for service, port := range map[string]string{"luna": "7052-7200/tcp", "luna-head": "7946/udp"} {
		if out := h.run("firewall-offline-cmd", "--info-service="+service); !strings.Contains(out, port) {
			t.Errorf("the firewalld service %s does not have %s:\n%s", service, port, out)
		}
	}
}

// systemd verifies that the unit is valid and the exposure level of `systemd-analyze security` is low.
func systemd(t *testing.T, h head) {
	h.run("systemd-analyze", "verify", "/usr/lib/systemd/system/luna.service")
	out := h.run("systemd-analyze", "security", "luna.service")
	score := regexp.MustCompile(`exposure level for luna\.service: ([0-9.]+)`).FindStringSubmatch(out)
	if score == nil {
		t.Fatalf("no score:\n%s", out)
	}
	if exposure, err := strconv.ParseFloat(score[1], 64); err != nil || exposure >= 5 {
		t.Errorf("exposure is %s, want less than 5.0", score[1])
	}
	t.Logf("systemd-analyze security: %s", score[1])
	// In some environments, the OOM score cannot be lowered. So the test reads the setting from systemd instead of
	// /proc.
	if nice := h.run("sh", "-c", "ps -o ni= -p $(systemctl show --value -p MainPID luna)"); nice != "-10" {
		t.Errorf("niceness is %s", nice)
	}
	if score := h.unit("OOMScoreAdjust"); score != "-800" {
		t.Errorf("OOMScoreAdjust is %s", score)
	}
}

// service verifies start, stop and reload, also with lweb and ltorrent, the service names in playbooks for Luna 1.2.
func service(t *testing.T, h head) {
	pid := h.unit("MainPID")
	h.run("sh", "-euc", "echo 'log-level: debug' >>/etc/luna/agent.yaml; systemctl reload ltorrent")
	must(t, site.Until(t.Context(), 20*time.Second, "the reload is in the journal", func() error {
		_, err := h.Run(t.Context(), "sh", "-c", `journalctl -u luna | grep -q 'configuration reloaded.*debug'`)
		return err
	}))
	if now := h.unit("MainPID"); now != pid {
		t.Errorf("after the reload, the process is %s, not %s", now, pid)
	}
	h.expectRaise("a restart", func() { h.run("systemctl", "restart", "lweb") })
	if state := h.output("systemctl", "is-enabled", "-l", "lweb"); strings.Count(state, "\n") == 0 {
		t.Errorf("is-enabled prints one line for lweb, so Ansible would enable the service in each run: %q", state)
	}
	if now := h.unit("MainPID"); now == pid || now == "0" {
		t.Errorf("after the restart, the process is %s", now)
	}
	h.run("luna", "cluster", "status")
	if list := h.run("/usr/share/luna/inventory", "--list"); !strings.Contains(list, "groups.luna") {
		t.Errorf("the inventory for Ansible is %s", list)
	}
	h.run("systemctl", "stop", "luna")
	if state, result := h.unit("ActiveState"), h.unit("Result"); state != "inactive" || result != "success" {
		t.Errorf("after the stop, the agent is %s with result %s", state, result)
	}

	// A configuration error is reported once, and systemd does not restart the agent.
	h.run("sh", "-euc", "cp /etc/luna/agent.yaml /tmp/good.yaml; echo 'api-prot: 1' >>/etc/luna/agent.yaml")
	if out := h.output("systemctl", "start", "luna"); !strings.Contains(out, "failed") {
		t.Errorf("the agent starts with an invalid configuration: %q", out)
	}
	if code, again := h.unit("ExecMainStatus"), h.unit("NRestarts"); code != "78" || again != "0" {
		t.Errorf("exit code %s, %s restarts", code, again)
	}
	if out := h.run("journalctl", "-u", "luna", "-n", "20"); !strings.Contains(out, "agent.yaml:") || !strings.Contains(out, "api-prot") {
		t.Errorf("the journal has no error with file and setting:\n%s", out)
	}
	h.run("sh", "-euc", "cp /tmp/good.yaml /etc/luna/agent.yaml; systemctl start luna")

	// systemd restarts a killed agent.
	pid = h.unit("MainPID")
	h.run("systemctl", "kill", "--kill-who=main", "--signal=SIGKILL", "luna")
	must(t, site.Until(t.Context(), 30*time.Second, "it is started again", func() error {
		_, err := h.Run(t.Context(), "sh", "-c", `systemctl is-active -q luna && [ $(systemctl show --value -p MainPID luna) != `+pid+` ]`)
		return err
	}))
}

// buildAndBoot verifies that the agent can build a Debian image and serve DHCP and TFTP with the restrictions of the
// unit. A node must get the image.
func buildAndBoot(t *testing.T, h head, l *lab.Lab, image string, debs []string) {
	const tree = "/tmp/compute" // systemd units often hide /tmp with PrivateTmp
	h.run("sh", "-euc", `mkdir "$2"; mount --bind "$1" "$2"`, "sh", image, tree)
	for _, args := range [][]string{
		{"network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16"},
		{"cluster", "makedhcp", "-N", "cluster", "-s", "10.30.128.1", "-e", "10.30.140.255"},
		{"osimage", "add", "-n", "compute", "-p", tree},
		{"group", "add", "-n", "compute", "-o", "compute", "-N", "cluster"},
		{"node", "add", "-g", "compute", "-n", "node001"},
		{"node", "change", "node001", "--mac", "52:54:00:00:00:01"},
	} {
		h.run(append([]string{"luna"}, args...)...)
	}
	h.run("sh", "-c", "test -e /dev/fuse || mknod /dev/fuse c 10 229") // as on a server; the containers of other tests build without it
	start := time.Now()
	h.run("luna", "osimage", "change", "compute", "--kernmodules", "ipmi_si,virtio_net,mlx_en,igb_uio")
	out, err := h.Run(labtest.Context(t, 3*time.Minute), "sh", "-c", "luna osimage build compute 2>&1")
	if err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, h.output("journalctl", "--no-pager", "-n", "60", "-u", "luna"))
	}
	t.Logf("packed in %.1f s", time.Since(start).Seconds())
	if !regexp.MustCompile(`(?s)build compute: kernel: (6\.\S+)\n.*build compute: warning: kernel 6\.\S+ has no driver 'mlx_en', 'igb_uio'\n`).MatchString(out) {
		t.Errorf("the output has no kernel version or no missing drivers:\n%s", out)
	}
	if again := h.run("sh", "-c", "luna osimage build compute 2>&1"); strings.Count(again, "initrd is up to date") != 2 {
		t.Errorf("with the restrictions of the unit, a second pack builds an initrd:\n%s", again)
	}

	ctx := labtest.Context(t, 2*time.Minute)
	start = time.Now()
	node, err := l.Node(ctx, lab.NodeConfig{Name: "node001", MAC: []byte{0x52, 0x54, 0, 0, 0, 1}})
	must(t, err)
	booted, err := node.Boot(ctx)
	must(t, err)
	if booted.Loader == "" || booted.Lease.Address.Addr().String() != "10.30.0.1" {
		t.Errorf("the node booted with %+v", booted)
	}
	shell(t, `dpkg-deb -x "$1" "$2"`, debs[1], filepath.Join(l.Dir(), "deb"))
	root := filepath.Join(l.Dir(), "root")
	p, err := node.Install(booted, filepath.Join(l.Dir(), "deb/usr/lib/luna/luna-install"), root)
	must(t, err)
	must(t, p.Wait(ctx))
	must(t, site.SameTree(image, root, "etc/hostname", "etc/machine-id", "etc/resolv.conf", "etc/systemd/network/10-luna-BOOTIF.network"))
	t.Logf("a node booted and has the image after %.1f s", time.Since(start).Seconds())
}

// upgrade verifies that the new agent runs with the same configuration and inventory.
func upgrade(t *testing.T, h head, debs []string) {
	pid, before := h.unit("MainPID"), h.run("luna", "node", "list")
	h.dpkg(append([]string{"--install", "--force-confdef"}, debs...)...)
	if now := h.unit("MainPID"); now == pid || h.unit("ActiveState") != "active" {
		t.Errorf("process %s before the upgrade, %s after the upgrade, state %s", pid, now, h.unit("ActiveState"))
	}
	if version := h.run("luna", "--version"); !strings.Contains(version, "2.0.1") {
		t.Errorf("after the upgrade to 2.0.1, the version is %s", version)
	}
	if after := h.run("luna", "node", "list"); after != before {
		t.Errorf("before the upgrade\n%s\nafter it\n%s", before, after)
	}
	if !strings.Contains(h.run("cat", "/etc/luna/agent.yaml"), "log-level: debug") {
		t.Error("the configuration was written over")
	}

	// A disabled service must stay disabled and stopped.
	h.run("systemctl", "disable", "--now", "luna")
	h.expectRaise("a reinstallation", func() { h.dpkg(append([]string{"--install"}, debs...)...) })
	if state := h.unit("UnitFileState"); state != "disabled" {
		t.Errorf("the unit was disabled and is %s", state)
	}
	h.run("systemctl", "enable", "--now", "luna")
}

// remove verifies that remove and purge keep the data of the head. After a new installation, the head must use the
// data.
func remove(t *testing.T, h head, debs []string) {
	before := h.run("luna", "node", "list")
	for _, how := range []string{"--remove", "--purge"} {
		output := h.dpkg(how, "luna", "luna-client")
		if !strings.Contains(output, "/var/lib/luna is kept") {
			t.Errorf("dpkg %s does not say that data are kept:\n%s", how, output)
		}
		h.run("nodeset", "-L")
		if h.run("ls", "/var/lib/luna") == "" {
			t.Errorf("dpkg %s removed the data", how)
		}
		if left := h.output("systemctl", "is-active", "luna"); left != "inactive" {
			t.Errorf("after dpkg %s the agent is %s", how, left)
		}
		h.dpkg(append([]string{"--install"}, debs...)...)
		if state := h.unit("ActiveState"); state != "active" {
			t.Fatalf("installed again after %s, the agent is %s", how, state)
		}
		if after := h.run("luna", "node", "list"); after != before {
			t.Errorf("before dpkg %s\n%s\ninstalled again\n%s", how, before, after)
		}
	}

	// After a purge without data, no files of the packages must exist.
	h.dpkg("--remove", "luna", "luna-client")
	h.run("umount", "/var/lib/luna")
	h.dpkg("--purge", "luna", "luna-client")
	left := h.run("sh", "-c", "ls -d /etc/luna /var/lib/luna /run/luna /usr/lib/luna /etc/systemd/system/*/luna.service 2>/dev/null; find /etc /usr -name 'luna*' ! -name 'named.luna*'")
	if left != "" {
		t.Errorf("after the purge, these files exist:\n%s", left)
	}
}
