package inventory

import (
	"net/netip"
	"strings"
	"testing"
)

func netipAddr(text string) netip.Addr { return netip.MustParseAddr(text) }

// TestInvalidCommands verifies the errors for malformed commands.
func TestInvalidCommands(t *testing.T) {
	for _, tc := range []struct {
		command Command
		want    string
	}{
		{Rename{Object: "node", Name: "a", NewName: "b c"}, "cannot name a node"},
		{Rename{Object: "node", Name: "a", NewName: "b..c"}, "no part between dots is empty"},
		{Rename{Object: "cluster", Name: "a", NewName: "b"}, "cannot be renamed"},
		{Apply{Mode: "merge"}, "'merge' is not a mode"},
		{Apply{Mode: ModeDelete, Document: Document{Cluster: &Patch[ClusterSettings]{}}}, "luna cluster delete"},
		{ClaimNode{Node: "a", MAC: "ff:ff:ff:ff:ff:ff"}, "address of a group"},
	} {
		if err := tc.command.Validate(); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s %+v: got %v, want %s", Verb(tc.command), tc.command, err, tc.want)
		}
	}
}

// TestValidNames verifies that names of Luna 1.2 sites remain valid.
func TestValidNames(t *testing.T) {
	for _, name := range []string{"node001", "gpu_01", "a.b-c.d", "9", "n_", "login.example.org", strings.Repeat("x", 63)} {
		if err := CheckName("node", name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range []string{"BOOTIF", "eno1.100", "ib0.80a1", "enp129s0f1np1.1"} {
		if err := CheckName("interface", name); err != nil {
			t.Error(err)
		}
	}
	if err := CheckName("osimage", "rhel-"); err != nil { // not a valid host name
		t.Error(err)
	}
}
