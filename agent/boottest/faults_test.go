package boottest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/qemu"
)

// TestMounts gives each failed mount a message that blames the network.
func TestMounts(t *testing.T) {
	for _, c := range []struct{ mount, means, want string }{
		{"nfs 10.30.255.250:/home defaults", "driver nfs", "mount.nfs is missing"},
		{"nfs4 server:/home rw,mountaddr=10.0.0.1", "driver nfs4", "mount.nfs4 is missing"},
		{"nfs 10.0.0.1:/home vers=4,addr=10.0.0.1", "driver nfs", ""},
		{"nfs server:/home", "program mount.nfs", "no module for the file system nfs"},
		{"nfs server/home", "program mount.nfs,driver nfs", "not SERVER:/PATH"},
		{"nfs server:/home", "program mount.nfs,driver nfs", ""},
		{"cifs //server/share guest", "driver cifs", "install cifs-utils"},
		{"cifs //10.0.0.1/share credentials=/etc/smb", "driver cifs", "install cifs-utils"},
		{"cifs //10.0.0.1/share guest", "driver cifs", ""},
		{"ceph mon1:/ name=a", "driver ceph", "mount.ceph is missing"},
		{"ceph [fd00::1]:6789:/ name=a,secret=b", "driver ceph", ""},
		{"lustre 10.0.0.1@o2ib:/fs", "driver lustre", "mount.lustre is missing"},
		{"lustre 10.0.0.1@o2ib:/fs", "program mount.lustre", "no module for the file system lustre"},
		{"beegfs beegfs_nodev", "", "no module for the file system beegfs"},
		{"beegfs beegfs_nodev", "driver beegfs", ""},
		{"glusterfs server:/volume", "driver fuse", "mount.glusterfs is missing"},
		{"glusterfs server:/volume", "driver fuse,program mount.glusterfs", ""},
		{"fuse.sshfs server:", "driver fuse,program sshfs", "mount.fuse is missing"},
		{"fuse.sshfs server:", "driver fuse,program mount.fuse3", "sshfs is missing"},
		{"fuse.sshfs server:", "program mount.fuse3,program sshfs", "no module for the file system fuse"},
		{"fuse.sshfs server:", "driver fuse,program mount.fuse3,program sshfs", ""},
		{"nsf server:/home _netdev", "driver fuse", "correct the type"},
		{"wekafs server/fs _netdev", "program mount.wekafs", ""},
		{"none /home/apps bind", "", ""},
	} {
		automount := fmt.Sprintf("@@ state\nrunning\n@@ wanted mounts\nhome.mount %s\n@@ means\n%s\n", c.mount, strings.ReplaceAll(c.means, ",", "\n"))
		tried := automount + "@@ units\nhome.mount\n@@ unit home.mount\nLoadState=loaded\nActiveState=failed\n@@ journal home.mount\nNo route to host\n"
		for _, text := range []string{automount, tried} {
			got := unitChecks(parseFacts(text), nil, nil)
			if len(got) != 1 || (got[0].Result == api.TestFailed) != (c.want != "") || !strings.Contains(got[0].Detail, c.want) {
				t.Errorf("%+v gives %+v", c, got)
			}
			if got = unitChecks(parseFacts(text), nil, []string{"home.mount"}); got[0].Result == api.TestFailed {
				t.Errorf("%+v fails although it is allowed: %+v", c, got)
			}
		}
	}
}

// TestFaultsHaveNoExcuse uses a service of the site whose message blames the network.
func TestFaultsHaveNoExcuse(t *testing.T) {
	for facts, want := range map[string]string{
		"ExecMainCode=1\nExecMainStatus=1":   api.TestWarning,
		"ExecMainCode=1\nExecMainStatus=11":  api.TestWarning,
		"ExecMainCode=1\nExecMainStatus=127": api.TestFailed,
		"ExecMainCode=3\nExecMainStatus=11":  api.TestFailed,
		"@@ exits slurmd.service\nEXIT_CODE=exited\nEXIT_STATUS=1\nEXIT_STATUS=217\nEXIT_CODE=exited": api.TestFailed,
		"@@ obstacles slurmd.service\n/usr/sbin/slurmd is missing":                                    api.TestFailed,
	} {
		f := parseFacts("@@ state\ndegraded\n@@ units\nslurmd.service\n@@ journal slurmd.service\nConnection refused\n@@ unit slurmd.service\nLoadState=loaded\nActiveState=failed\n" + facts)
		if got := unitChecks(f, nil, nil); len(got) != 1 || got[0].Result != want {
			t.Errorf("%q gives %+v", facts, got)
		}
	}
}

// TestObstacleOfProgram runs the function of facts.sh.
func TestObstacleOfProgram(t *testing.T) {
	functions, _, _ := strings.Cut(factsScript, "if [ -d /run/systemd/system ]")
	binary, err := os.ReadFile("/bin/true")
	if err != nil {
		t.Fatal(err)
	}
	for content, want := range map[string]string{
		string(binary): "",
		strings.ReplaceAll(string(binary), "libc.so.6", "libx.so.6"): "the library libx.so.6",
		"#!/bin/sh -e\n":           "",
		"#! /bin/sh\n":             "",
		"#!/usr/bin/env sh\n":      "",
		"#!/usr/bin/env false\n":   "",
		"#!/usr/bin/env -S sh\n":   "",
		"#!/bin/sh\r\n":            "the interpreter /bin/sh\r of",
		"#!/usr/bin/python1\n":     "the interpreter /usr/bin/python1",
		"#!/usr/bin/env python1\n": "the interpreter python1",
	} {
		program := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(program, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", functions+`obstacle "$0"`, program).CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), want) || want == "" && len(out) > 0 {
			t.Errorf("%.30q gives %q (%v), want %q", content, out, err, want)
		}
	}
}

func TestEmulationWithoutAVX(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, c := range []struct {
		version, kernel string
		refused         bool
	}{
		{"6.2.0", "6.12.0-55.9.1.el10_0.x86_64", true},
		{"7.2.0", "6.12.0-55.9.1.el10_0.x86_64", false},
		{"6.2.0", "6.12.0-55.9.1.el10_0.x86_64_v2", false},
		{"6.2.0", "5.14.0-427.el9.x86_64", false},
	} {
		program := "#!/bin/sh\n[ $1 = -version ] && echo QEMU emulator version " + c.version + "\n"
		if err := os.WriteFile(dir+"/qemu-system-x86_64", []byte(program), 0o755); err != nil {
			t.Fatal(err)
		}
		h := hardware{Arch: qemu.AMD64}
		if err := h.selectCPU(t.Context(), c.kernel); (err != nil) != c.refused {
			t.Errorf("%+v gives %v", c, err)
		}
	}
}
