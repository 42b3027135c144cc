package test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// siteService runs as long as /etc/site.conf has the word boot, and the image has no /etc/broken.
const siteService = `[Service]
ExecStart=/bin/sh -c 'grep -q boot /etc/site.conf && ! test -e /etc/broken && exec sleep infinity'
Restart=on-failure
`

// TestBadChangesStopAtOneNode gives two emulated machines with systemd a wrong sshd_config, a file that makes a service crash, and a
// build that does the same.
func TestBadChangesStopAtOneNode(t *testing.T) {
	soak.Only(t, "emulated machines boot five times")
	tree := labtest.CopyTree(t, labtest.SmallKexecTree(t))
	s := newMesh(t, "drafts", 1)
	h := s.Heads[0]
	must(t, os.WriteFile(tree+"/etc/systemd/system/site.service", []byte(siteService), 0o644))
	must(t, os.Symlink("../site.service", tree+"/etc/systemd/system/multi-user.target.wants/site.service"))
	sitetest.AddCompute(t, s, tree, "console=ttyS0 "+lab.FastKernel+" "+lab.LeanSystem)
	key := addFileAndAccounts(t, h)
	const sshdConfig = "/etc/ssh/sshd_config.d/site.conf"
	luna(t, h, "file", "add", sshdConfig, "content=UseDNS no\n", "reload=systemctl restart ssh")
	luna(t, h, "file", "set", "/etc/site.conf", "reload=systemctl restart site")
	luna(t, h, "osimage", "pack", "compute")
	for i := 1; i <= 2; i++ {
		luna(t, h, "node", "add", nodeName(i), "group=compute", "mac="+nodeMAC(i).String())
	}
	start := func(number int) *lab.Machine {
		return sitetest.SwitchOn(t, s.Lab, lab.MachineConfig{Name: nodeName(number), MAC: nodeMAC(number), Firmware: lab.BIOS})
	}
	run := func(m *lab.Machine, command string) string {
		out, err := m.Run(labtest.Context(t, bootTimeout), command)
		must(t, err)
		return out
	}
	await := func(m *lab.Machine) {
		must(t, m.Login(labtest.Context(t, bootTimeout), "root"))
		run(m, "systemctl is-system-running --wait || true")
	}
	fails := func(want string, args ...string) {
		t.Helper()
		out, err := h.Luna(t.Context(), args...)
		t.Logf("luna %s:\n%s\n%v", strings.Join(args, " "), out, err)
		if err == nil {
			t.Error("the command has succeeded")
		}
		checkMatches(t, out, want)
	}
	first, second := start(1), start(2)
	await(first)
	await(second)

	luna(t, h, "file", "set", sshdConfig, "content=UseDSN no\n")
	fails(`(?s)node001: incomplete.*old files back.*systemctl restart ssh.*node002: unchanged`, "node", "sync", "*", "-i", key)
	checkMatches(t, luna(t, h, "node", "sync", "*", "-i", key), `^node\[001-002\]: unchanged$`)
	luna(t, h, "file", "add", "/etc/ssh/sshd_config.d/root.conf", "content=PermitRootLogin no\n")
	fails(`root can no longer log in`, "node", "sync", "*", "-i", key)
	luna(t, h, "undo")
	luna(t, h, "file", "set", "/etc/site.conf", "content=crash\n")
	fails(`the unit site.service has failed`, "node", "sync", "*", "-i", key)
	checkMatches(t, run(first, "systemctl is-active ssh site; cat /etc/site.conf"), `active\s+active\s+boot=first`)
	luna(t, h, "undo")
	second.Kill()
	second = start(2)
	await(second)
	checkMatches(t, run(second, "systemctl is-active ssh; cat "+sshdConfig), `active\s+UseDNS no`)

	must(t, os.WriteFile(tree+"/etc/broken", nil, 0o644))
	luna(t, h, "osimage", "build", "compute")
	fails(`(?s)node001: failed: installed, but the unit site.service has failed.*node002: pending`, "node", "redeploy", "%compute", "--kexec", "-i", key)

	first.Kill()
	luna(t, h, "file", "promote", "--overrule")
	second.Kill()
	start(2)
	must(t, site.Until(t.Context(), bootTimeout, "the status names the node without SSH", func() error {
		out, err := h.Luna(t.Context(), "status")
		if !strings.Contains(out, "node002: no SSH") {
			return errors.Join(err, errors.New(out))
		}
		return nil
	}))
	fails("node002.*SSH does not answer", "why")
	t.Log(luna(t, h, "status"))
}
