package sync

import (
	"os/exec"
	"testing"
)

// TestIncompleteSELinux imitates the files of a kernel with SELinux. A sync labels files only with a policy and with restorecon.
func TestIncompleteSELinux(t *testing.T) {
	c := newCluster(t, 1, 1, false)
	n := c.nodes[0]
	prepare := func(script string) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir = n.root
		c.run(cmd)
	}
	// The node must not find a restorecon of this machine.
	prepare("mkdir -p programs sys/fs/selinux/class; cp /usr/sbin/sshd programs; echo 0 >sys/fs/selinux/enforce")
	c.mount(n, "--bind", n.root+"/programs", n.root+"/usr/sbin")
	for i, step := range []struct{ name, script string }{
		{"nothing", ":"},
		{"policy", "mkdir sys/fs/selinux/class/file"},
		{"program", `rmdir sys/fs/selinux/class/file; printf '#!/bin/sh\necho "$@" >>/labelled\n' >programs/restorecon; chmod +x programs/restorecon`},
		{"both", "mkdir sys/fs/selinux/class/file"},
	} {
		c.equal(read(n.root+"/labelled"), "")
		prepare(step.script)
		c.apply(map[string]fields{"/etc/issue": {"content": step.name}, step.name: {"uid": 1100 + i, "gid": 1100 + i}})
		c.sync(0, "node001")
		c.equal(read(n.root+"/etc/issue"), step.name)
	}
	c.contains(read(n.root+"/labelled"), "/etc/issue", "/etc/passwd")
}
