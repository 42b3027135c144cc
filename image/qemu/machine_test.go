package qemu

import (
	"strings"
	"testing"
)

func TestOnlyKVMHasSeveralCores(t *testing.T) {
	install(t, "usr/libexec/qemu-kvm")
	for kvm, want := range map[bool]string{false: " -smp 1,maxcpus=2 ", true: " -smp 2 "} {
		args, err := Machine{Arch: AMD64, KVM: kvm, Cores: 2}.Command()
		line := strings.Join(args, " ")
		if err != nil || !strings.Contains(line, want) {
			t.Errorf("KVM %v: the command is %s, %v; want %q", kvm, line, err, want)
		}
	}
}
