package system

import (
	"testing"

	"github.com/clustervision/luna/installer/nodetest"
)

func TestReadSELinux(t *testing.T) {
	for _, tt := range []struct {
		config, options, policy string
		enforcing               bool
	}{
		{"", "enforcing=1", "", false},
		{"SELINUX=disabled\nSELINUXTYPE=targeted\n", "", "", false},
		{"# SELINUX=disabled\n SELINUX=Enforcing \r\nSELINUXTYPE=default\r\n", "", "default", true},
		{"SELINUX=permissive", "", "targeted", false},
		{"SELINUX=permissive", "enforcing=1", "targeted", true},
		{"SELINUX=enforcing", "enforcing=0", "targeted", false},
		{"SELINUX=enforcing", "quiet selinux=0", "", false},
	} {
		dir := t.TempDir()
		if tt.config != "" {
			nodetest.Plant(t, dir, []string{"etc/selinux/config = " + tt.config})
		}
		if got := ReadSELinux(dir, tt.options); got.policy != tt.policy || got.Enforcing != tt.enforcing {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
