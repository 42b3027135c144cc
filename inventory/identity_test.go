package inventory

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

// identityOf returns the identity of a node in a cluster with the given secrets.
func identityOf(t *testing.T, secrets Secrets, node ID, keep bool) (plan.Identity, bool) {
	t.Helper()
	tx := Empty().Begin()
	tx.Put(&Cluster{Secrets: secrets})
	tx.Put(&OSImage{ID: 1, Name: "compute", KeepIdentity: keep})
	tx.Put(&Group{ID: 2, Name: "compute", OSImage: 1})
	tx.Put(&Node{ID: node, Name: "node001", Group: 2})
	inv := tx.Commit(1)
	n, _ := inv.Node("node001")
	return inv.Identity(n)
}

func TestIdentity(t *testing.T) {
	t.Parallel()
	secrets := Secrets{BootKey: []byte("boot key"), IdentityKey: []byte("identity key")}
	id, ok := identityOf(t, secrets, 10, false)
	if !ok {
		t.Fatal("the node has no identity")
	}
	// The result must never change: known_hosts files remain valid after an upgrade.
	const machineID = "cf16f0b1a0214896b014380891ac9325"
	const ed25519 = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJeoh+1gVs8mRY0ftOv9/6SYwHOlQI8Ld2Y1JJyu6F0K"
	if id.MachineID != machineID || id.HostKeys[0].Public != ed25519 {
		t.Errorf("the identity is %s, %s\nwant %s, %s", id.MachineID, id.HostKeys[0].Public, machineID, ed25519)
	}
	secrets.BootKey = []byte("another boot key")
	if again, _ := identityOf(t, secrets, 10, false); again.MachineID != id.MachineID || again.HostKeys[0] != id.HostKeys[0] || again.HostKeys[1] != id.HostKeys[1] {
		t.Error("a new boot key changes the identity")
	}
	if other, _ := identityOf(t, secrets, 11, false); other.MachineID == id.MachineID || other.HostKeys[0].Public == id.HostKeys[0].Public || other.HostKeys[1].Public == id.HostKeys[1].Public {
		t.Error("two nodes have the same identity")
	}
	if _, ok := identityOf(t, secrets, 10, true); ok {
		t.Error("an osimage that keeps its own identity is ignored")
	}
}

// TestHostKeyFormat verifies that ssh-keygen can read the private keys and derives the same public keys.
func TestHostKeyFormat(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ssh-keygen"); err != nil {
		t.Skip("no ssh-keygen")
	}
	dir := t.TempDir()
	for node := range ID(20) { // some numbers need a leading zero byte
		id, _ := identityOf(t, Secrets{IdentityKey: []byte("key")}, node+10, false)
		for _, key := range id.HostKeys {
			file := filepath.Join(dir, key.Type)
			if err := os.WriteFile(file, []byte(key.Private), 0o600); err != nil {
				t.Fatal(err)
			}
			out, err := exec.Command("ssh-keygen", "-y", "-f", file).CombinedOutput()
			if got := strings.TrimSpace(string(out)); err != nil || got != key.Public {
				t.Errorf("ssh-keygen says %q (%v), want %q", got, err, key.Public)
			}
		}
	}
}

// TestIdentityKeyOfOldState verifies the identities in a cluster without an identity key. The identities must
// remain the same after the key is stored and the boot key changes.
func TestIdentityKeyOfOldState(t *testing.T) {
	t.Parallel()
	old := Secrets{BootKey: []byte("boot key")}
	before, ok := identityOf(t, old, 10, false)
	after, _ := identityOf(t, Secrets{BootKey: []byte("another"), IdentityKey: old.NodeKey()}, 10, false)
	if !ok || before.MachineID != after.MachineID || before.HostKeys[0] != after.HostKeys[0] {
		t.Errorf("the identity was %v, and is %v", before, after)
	}
}

func TestKernopts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ opts, good, fault string }{
		{"console=ttyS0,115200 quiet luna.ctty=ttyS1 init=/sbin/init rootflags=noatime", "console=ttyS0,115200 quiet luna.ctty=ttyS1 init=/sbin/init rootflags=noatime", ""},
		{`dyndbg="file x +p" quiet`, `dyndbg="file x +p" quiet`, ""},
		{"", "", ""},
		{"quiet root=/dev/sda1 splash", "quiet splash", "root=luna"},
		{`"root=/dev/sda1"`, "", "root=luna"},
		{"a\troot=UUID=1", "a", "root=luna"},
		{"initrd=other.img", "", "initrd"},
		{"rdinit=/bin/sh", "", "installer"},
		{"luna.token=x luna.heads=y z", "z", "luna."},
		{"a ${net0/ip}", "a", "iPXE"},
		{"a || b", "a b", "iPXE"},
		{`a="b c`, `a=b c`, "quote"},
		{strings.Repeat("x=12345 ", 300), strings.TrimSpace(strings.Repeat("x=12345 ", 212)), "too long"},
		{"a\nb", "a b", "one line"},
		{"a\x00b", "a b", "one line"},
	} {
		err := CheckKernopts("compute", c.opts)
		if (err != nil) != (c.fault != "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%q: got %v, want an error with %q", c.opts, err, c.fault)
		}
		good, _ := SplitKernopts(c.opts)
		if good != c.good {
			t.Errorf("%q leaves %q, want %q", c.opts, good, c.good)
		}
		if err := CheckKernopts("compute", good); err != nil {
			t.Errorf("what is left of %q is refused: %v", c.opts, err)
		}
		doc := Document{Luna: DocumentVersion, OSImages: Objects[OSImageSettings]{"compute": Given(OSImageSettings{KernOpts: c.opts})}}
		if err := doc.Validate(); (err != nil) != (c.fault != "") {
			t.Errorf("a document with %q: %v", c.opts, err)
		}
	}
}
