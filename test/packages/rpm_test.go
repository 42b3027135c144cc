package packages

import (
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
)

// rpms installs both packages in an empty directory, and verifies dependencies, files and modes. The dependencies are
// only read, because no RHEL system is available.
func rpms(t *testing.T, dist string) {
	arch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
	head, client := one(t, filepath.Join(dist, "luna-2.0.0-1."+arch+".rpm")), one(t, filepath.Join(dist, "luna-client-2.0.0-1."+arch+".rpm"))
	requires := shell(t, `rpm -qp --requires "$1"`, head)
	for _, want := range []string{"luna-client = 2.0.0", "(ipxe-bootimgs or ipxe-bootimgs-x86)", "rsync", "openssh-clients", "systemd"} {
		if !strings.Contains(requires+"\n", want+"\n") {
			t.Errorf("luna does not require %s, but\n%s", want, requires)
		}
	}
	if got := shell(t, `rpm -qp --configfiles "$1"`, head); got != "/etc/luna/agent.yaml" {
		t.Errorf("configuration files: %q", got)
	}
	scripts := shell(t, `rpm -qp --scripts "$1"`, head)
	for _, want := range []string{"postinstall scriptlet", "preset luna.service", "preuninstall scriptlet", "disable --now", "postuninstall scriptlet", "try-restart", "is kept"} {
		if !strings.Contains(scripts, want) {
			t.Errorf("the scriptlets have no %q:\n%s", want, scripts)
		}
	}
	shell(t, `rpm -qp --queryformat '%{POSTIN}\n' "$1" | sh -n; rpm -qp --queryformat '%{PREUN}\n' "$1" | sh -n
		rpm -qp --queryformat '%{POSTUN}\n' "$1" | sh -n`, head)
	// The directories of the system belong to different packages.
	for line := range strings.SplitSeq(shell(t, `rpm -qpl "$1" "$2"`, head, client), "\n") {
		switch line {
		case "/usr", "/usr/bin", "/usr/lib", "/usr/share", "/usr/lib/systemd/system", "/etc", "/usr/share/man/man1":
			t.Errorf("the packages own %s", line)
		}
	}

	root := filepath.Join(t.TempDir(), "root")
	must(t, os.Mkdir(root, 0o755))
	// The scriptlets need a shell, which the directory does not have.
	shell(t, `rpm --root "$1" --dbpath /var/lib/rpm --initdb && rpm --root "$1" --dbpath /var/lib/rpm -i --nodeps --noscripts "$2" "$3"`, root, head, client)
	if out := shell(t, `rpm --root "$1" --dbpath /var/lib/rpm -V --nodeps luna luna-client`, root); out != "" {
		t.Errorf("rpm -V: %s", out)
	}
	for path, mode := range map[string]os.FileMode{
		"usr/bin/luna": 0o755, "usr/lib/luna/luna-install": 0o755, "usr/lib/luna/luna-install-arm64": 0o755, "usr/lib/luna/luna-selinux": 0o755, "etc/luna": 0o755 | os.ModeDir,
		"usr/lib/luna/clustershell-groups": 0o755, "etc/clustershell/groups.conf.d/luna-client.conf": 0o644,
		"usr/lib/luna/slurm-suspend": 0o755, "usr/lib/luna/slurm-resume": 0o755, "usr/lib/luna/raise-limits": 0o755,
		"usr/lib/luna/slurm-reboot": 0o755, "usr/lib/systemd/system/luna-slurm-reboot.socket": 0o644,
		"etc/luna/agent.yaml": 0o644, "usr/lib/systemd/system/luna.service": 0o644, "usr/lib/tmpfiles.d/luna.conf": 0o644, "usr/lib/sysusers.d/luna.conf": 0o644,
		"usr/share/man/man1/luna.1.gz": 0o644, "usr/share/zsh/site-functions/_luna": 0o644,
	} {
		if info, err := os.Lstat(filepath.Join(root, path)); err != nil || info.Mode() != mode {
			t.Errorf("%s: %v, want %v (%v)", path, info, mode, err)
		}
	}
	if target, err := os.Readlink(filepath.Join(root, "usr/bin/lpower")); err != nil || target != "luna" {
		t.Errorf("lpower is a link to %q: %v", target, err)
	}
	// An upgrade must keep a changed configuration file.
	must(t, os.WriteFile(filepath.Join(root, "etc/luna/agent.yaml"), []byte("name: mine\n"), 0o644))
	shell(t, `rpm --root "$1" --dbpath /var/lib/rpm -U --force --nodeps --noscripts "$2"`, root, head)
	if got := read(t, filepath.Join(root, "etc/luna/agent.yaml")); got != "name: mine\n" {
		t.Errorf("an upgrade wrote over the configuration:\n%s", got)
	}
	shell(t, `rpm --root "$1" --dbpath /var/lib/rpm -e --nodeps --noscripts luna luna-client`, root)
	if _, err := os.Stat(filepath.Join(root, "usr/bin/luna")); err == nil {
		t.Error("after the removal, /usr/bin/luna exists")
	}
}

// scriptlets verifies the scriptlets in a container with systemd. The container runs Debian with rpm, so the packages
// are installed with --nodeps.
func scriptlets(t *testing.T, dist string) {
	tree := labtest.HeadTree(t)
	l := labtest.New(t, "rpms")
	ctx := labtest.Context(t, 3*time.Minute)
	host, err := l.Host(ctx, "head1", netip.MustParsePrefix("10.30.255.254/16"))
	must(t, err)
	c, err := host.Boot(ctx, tree, dist)
	must(t, err)
	h := head{c, t}
	// The default preset of the RHEL family disables every service.
	h.run("sh", "-euc", "mkdir -p /etc/systemd/system-preset; echo 'disable *' >/etc/systemd/system-preset/99-default.preset")
	rpm := func(version string) []string {
		arch := shell(t, `rpm --eval '%{_arch}'`)
		return []string{filepath.Join(dist, "luna-client-"+version+"-1."+arch+".rpm"), filepath.Join(dist, "luna-"+version+"-1."+arch+".rpm")}
	}

	// A plugin of Debian's rpm would hide the limits from the scriptlet, in a new network namespace.
	h.expectRaise("the installation", func() { h.run(append([]string{"rpm", "-i", "--nodeps", "--noplugins"}, rpm("2.0.0")...)...) })
	if state, file := h.unit("ActiveState"), h.unit("UnitFileState"); state != "inactive" || file != "disabled" {
		t.Errorf("after the installation, the agent is %s and %s", state, file)
	}
	if out := h.output("rpm", "-V", "--nodeps", "luna", "luna-client"); out != "" {
		t.Errorf("rpm -V: %s", out)
	}
	h.run("systemctl", "enable", "--now", "lweb") // like playbooks for Luna 1.2
	if state, file := h.unit("ActiveState"), h.unit("UnitFileState"); state != "active" || file != "enabled" {
		t.Errorf("enabled as lweb, the agent is %s and %s", state, file)
	}
	h.run("luna", "cluster", "init", "--frontend_address", "10.30.255.254")
	h.run("sh", "-c", "echo 'log-level: debug' >>/etc/luna/agent.yaml")

	pid := h.unit("MainPID")
	h.run(append([]string{"rpm", "-U", "--nodeps"}, rpm("2.0.1")...)...)
	if state, now := h.unit("ActiveState"), h.unit("MainPID"); state != "active" || now == pid {
		t.Errorf("after the upgrade, the agent is %s with process %s, before the upgrade %s", state, now, pid)
	}
	if version := h.run("luna", "--version"); !strings.Contains(version, "2.0.1") {
		t.Errorf("after the upgrade to 2.0.1, the version is %s", version)
	}
	if !strings.Contains(h.run("cat", "/etc/luna/agent.yaml"), "log-level: debug") {
		t.Error("the configuration was written over")
	}

	before := h.run("luna", "cluster", "show")
	if out := h.output("rpm", "-e", "--nodeps", "luna", "luna-client"); !strings.Contains(out, "/var/lib/luna is kept") {
		t.Errorf("rpm -e does not say that data are kept:\n%s", out)
	}
	if state := h.output("systemctl", "is-active", "luna"); state != "inactive" {
		t.Errorf("after the removal, the agent is %s", state)
	}
	h.run(append([]string{"rpm", "-i", "--nodeps"}, rpm("2.0.1")...)...)
	h.run("systemctl", "start", "luna")
	if after := h.run("luna", "cluster", "show"); after != before {
		t.Errorf("before rpm -e\n%s\ninstalled again\n%s", before, after)
	}
}

// selinux compiles the SELinux module.
func selinux(t *testing.T) {
	dir := t.TempDir()
	shell(t, `LUNA_SELINUX_SOURCE="$1"/packaging/selinux "$1"/packaging/selinux/module.sh build "$2"`, source, dir)
	if info, err := os.Stat(filepath.Join(dir, "luna.pp")); err != nil || info.Size() == 0 {
		t.Errorf("no module: %v", err)
	}
}
