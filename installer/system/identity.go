package system

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"syscall"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// randomSeeds are the files with the random seed for the next boot: of systemd, RHEL 6, and Debian without
// systemd.
var randomSeeds = []string{"var/lib/systemd/random-seed", "var/lib/random-seed", "var/lib/urandom/random-seed"}

// identify replaces the machine-id, the SSH host keys and the storage names of the image with those of the
// node. If the plan has no identity, the tree keeps its own. The random seed is always replaced.
func identify(t tree.Tree, p plan.Plan, log *slog.Logger) error {
	seed := make([]byte, 512)
	_, _ = rand.Read(seed) // crypto/rand.Read never fails (Go 1.24)
	for _, name := range randomSeeds {
		if !t.Has(name) {
			continue // the system creates the file
		}
		if err := t.Write(name, string(seed), 0o600); err != nil {
			return err
		}
	}
	if p.Identity == nil {
		log.Info("keeping the machine-id, the SSH host keys and the storage names of the image")
		return nil
	}
	if err := t.Write("etc/machine-id", p.Identity.MachineID+"\n", 0o444); err != nil {
		return err
	}
	// Usually a link to /etc/machine-id.
	if st, err := t.Root.Lstat("var/lib/dbus/machine-id"); err == nil && st.Mode().IsRegular() {
		if err := t.Write("var/lib/dbus/machine-id", p.Identity.MachineID+"\n", 0o444); err != nil {
			return err
		}
	}
	if err := writeStorageNames(t, p.Identity.MachineID); err != nil {
		return err
	}
	return writeHostKeys(t, p)
}

// hasHostKeys reports whether the tree has the host keys of the node.
func hasHostKeys(t tree.Tree, p plan.Plan) bool {
	for _, key := range p.Identity.HostKeys {
		public, _ := t.Root.ReadFile("etc/ssh/ssh_host_" + key.Type + "_key.pub") // a missing key differs
		if !strings.HasPrefix(string(public), key.Public) {
			return false
		}
	}
	return true
}

// writeHostKeys replaces the host keys of the tree. Luna does not derive RSA keys. The system creates them at
// boot if its units do so.
func writeHostKeys(t tree.Tree, p plan.Plan) error {
	if !t.Has("etc/ssh") {
		return nil // no SSH server
	}
	var written []string
	mode, group := keyAccess(t)
	for _, key := range p.Identity.HostKeys {
		name := "etc/ssh/ssh_host_" + key.Type + "_key"
		if err := t.Write(name, key.Private, mode); err != nil {
			return err
		}
		if err := t.Root.Lchown(name, 0, group); err != nil {
			return fmt.Errorf("write /%s: %w", name, err)
		}
		if err := t.Write(name+".pub", key.Public+" root@"+p.Hostname+"\n", 0o644); err != nil {
			return err
		}
		written = append(written, name, name+".pub")
	}
	// The pattern also matches certificates of old keys.
	return t.RemoveOthers("etc/ssh/ssh_host_*_key*", written)
}

// keyAccess returns the mode and the group of private host keys. Up to RHEL 9 ssh-keysign reads the keys with
// its group, for host-based authentication between nodes.
func keyAccess(t tree.Tree) (mode fs.FileMode, group int) {
	st, err := t.Root.Lstat("usr/libexec/openssh/ssh-keysign")
	if err != nil || st.Mode()&fs.ModeSetgid == 0 {
		return 0o600, 0
	}
	return 0o640, int(st.Sys().(*syscall.Stat_t).Gid)
}
