package qemu

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

func install(t *testing.T, paths ...string) fstest.MapFS {
	if runtime.GOARCH != AMD64 {
		t.Skip("the paths are those of x86")
	}
	before, files := system, fstest.MapFS{}
	for _, path := range paths {
		files[path] = &fstest.MapFile{Data: []byte(filepath.Base(path))}
	}
	system = files
	t.Cleanup(func() { system = before })
	t.Setenv("PATH", t.TempDir())
	return files
}

func TestPathsOfRHEL(t *testing.T) {
	const ovmf = "usr/share/edk2/ovmf/OVMF_"
	install(t, "usr/libexec/qemu-kvm", ovmf+"CODE.secboot.fd", ovmf+"VARS.fd", ovmf+"VARS.secboot.fd")
	for secure, want := range map[bool]string{false: "OVMF_VARS.fd", true: "OVMF_VARS.secboot.fd"} {
		m := Machine{Arch: AMD64, UEFI: true, SecureBoot: secure, Variables: filepath.Join(t.TempDir(), "a,b")}
		args, err := m.Command()
		line := strings.Join(args, " ")
		if err != nil || args[0] != "/usr/libexec/qemu-kvm" || !strings.Contains(line, "smm=on") || !strings.Contains(line, "a,,b") {
			t.Errorf("the command is %s, %v", line, err)
		}
		if vars, _ := os.ReadFile(m.Variables); string(vars) != want {
			t.Errorf("the variables are %q, want %q", vars, want)
		}
	}
	if err := (Machine{Arch: ARM64}).Check(); err == nil || !strings.Contains(err.Error(), "qemu-system-arm") {
		t.Errorf("the QEMU for another architecture: %v", err)
	}
}

func TestKVMMustWork(t *testing.T) {
	for _, c := range []struct {
		flags, status string
		want          bool
	}{{"fpu vmx sse", "0", true}, {"fpu svm", "1", false}, {"fpu hypervisor", "0", false}} {
		install(t)["proc/cpuinfo"] = &fstest.MapFile{Data: []byte("flags\t\t: " + c.flags + "\n")}
		if err := os.WriteFile(os.Getenv("PATH")+"/qemu-system-x86_64", []byte("#!/bin/sh\nexit "+c.status), 0o700); err != nil {
			t.Fatal(err)
		}
		if got := (Machine{Arch: AMD64}).HasKVM(t.Context()); got != c.want {
			t.Errorf("%+v: HasKVM is %v", c, got)
		}
	}
}
