package dns

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestKnownHosts checks with ssh-keygen that the keys belong to all names and addresses of a node, except those of
// the BMC.
func TestKnownHosts(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Cluster{Secrets: inventory.Secrets{IdentityKey: []byte("key")}})
	tx.Put(&inventory.Network{ID: 1, Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16")})
	tx.Put(&inventory.Network{ID: 2, Name: "ipmi", Prefix: netip.MustParsePrefix("10.31.0.0/16")})
	tx.Put(&inventory.Network{ID: 3, Name: "ib", Prefix: netip.MustParsePrefix("10.32.0.0/16")})
	tx.Put(&inventory.Group{ID: 5, Name: "compute", Domain: 1, Interfaces: []inventory.Interface{
		{ID: 6, Name: inventory.BootIF, Network4: 1}, {ID: 7, Name: inventory.BMC, Network4: 2}, {ID: 8, Name: "ib0", Network4: 3},
	}})
	tx.Put(&inventory.Node{ID: 10, Name: "node001", Group: 5, Interfaces: map[inventory.ID]inventory.Addresses{
		6: {V4: addr("10.30.0.1")}, 7: {V4: addr("10.31.0.1")}, 8: {V4: addr("10.32.0.1")},
	}})
	inv := tx.Commit(1)
	text, without := KnownHosts(inv, slices.Collect(inv.Nodes()))
	if len(without) > 0 || strings.Count(text, "\n") != 2 {
		t.Fatalf("got %v and\n%s", without, text)
	}
	file := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]bool{
		"node001": true, "node001.cluster": true, "node001.ib": true, "10.30.0.1": true, "10.32.0.1": true,
		"node001.ipmi": false, "10.31.0.1": false, "node002": false,
	} {
		out, err := exec.Command("ssh-keygen", "-F", host, "-f", file).Output()
		if found := err == nil && strings.Contains(string(out), "ssh-ed25519"); found != want {
			t.Errorf("ssh-keygen -F %s: %q (%v), want a key: %v", host, out, err, want)
		}
	}
}
