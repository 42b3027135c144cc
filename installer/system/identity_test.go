package system

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

func TestIdentify(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change the owner of the host keys")
	}
	t.Parallel()
	dir := t.TempDir()
	put := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	get := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		}
		return string(text)
	}
	shared := []string{"ssh_host_rsa_key", "ssh_host_rsa_key.pub", "ssh_host_dsa_key", "ssh_host_ed25519_key", "ssh_host_ed25519_key-cert.pub", "ssh_host_ecdsa_key.pub"}
	for _, name := range shared {
		put("etc/ssh/"+name, "shared")
	}
	put("etc/ssh/sshd_config", "PermitRootLogin yes\n")
	put("etc/machine-id", "shared\n")
	put("var/lib/dbus/machine-id", "shared\n")
	put("var/lib/systemd/random-seed", "shared")
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()

	p := goodPlan()
	if err := identify(tr, p, nodetest.Quiet()); err != nil { // the image keeps its own
		t.Fatal(err)
	}
	if get("etc/machine-id") != "shared\n" || get("etc/ssh/ssh_host_rsa_key") != "shared" {
		t.Error("an image that keeps its identity has lost it")
	}
	seed := get("var/lib/systemd/random-seed")
	if len(seed) != 512 {
		t.Errorf("the random seed has %d bytes", len(seed))
	}

	p.Identity = &plan.Identity{MachineID: "0123456789abcdef0123456789abcdef", HostKeys: []plan.HostKey{
		{Type: "ed25519", Private: "private 1\n", Public: "ssh-ed25519 AAAA"}, {Type: "ecdsa", Private: "private 2\n", Public: "ecdsa-sha2-nistp256 AAAA"},
	}}
	for range 2 { // a stage may be repeated
		if err := identify(tr, p, nodetest.Quiet()); err != nil {
			t.Fatal(err)
		}
	}
	if get("var/lib/systemd/random-seed") == seed {
		t.Error("two boots have the same random seed")
	}
	for name, want := range map[string]string{
		"etc/machine-id": p.Identity.MachineID + "\n", "var/lib/dbus/machine-id": p.Identity.MachineID + "\n",
		"etc/ssh/ssh_host_ed25519_key": "private 1\n", "etc/ssh/ssh_host_ecdsa_key": "private 2\n",
		"etc/ssh/ssh_host_ed25519_key.pub": "ssh-ed25519 AAAA root@" + p.Hostname + "\n",
	} {
		if got := get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	var names []string
	all, err := os.ReadDir(filepath.Join(dir, "etc/ssh"))
	for _, e := range all {
		names = append(names, e.Name())
	}
	if want := []string{"ssh_host_ecdsa_key", "ssh_host_ecdsa_key.pub", "ssh_host_ed25519_key", "ssh_host_ed25519_key.pub", "sshd_config"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("the files are %v (%v), want %v", names, err, want)
	}
	mode := func() fs.FileMode {
		st, err := os.Stat(filepath.Join(dir, "etc/ssh/ssh_host_ed25519_key"))
		if err != nil {
			t.Fatal(err)
		}
		return st.Mode()
	}
	if mode() != 0o600 {
		t.Errorf("the private key has mode %s", mode())
	}
	// RHEL family up to 9
	put("usr/libexec/openssh/ssh-keysign", "")
	if err := os.Chmod(filepath.Join(dir, "usr/libexec/openssh/ssh-keysign"), 0o555|fs.ModeSetgid); err != nil {
		t.Fatal(err)
	}
	if err := identify(tr, p, nodetest.Quiet()); err != nil || mode() != 0o640 {
		t.Errorf("the private key has mode %s where ssh-keysign has a group (%v)", mode(), err)
	}
}
