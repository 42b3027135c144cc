package doctor

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestHeadAsGateway(t *testing.T) {
	self := &inventory.Head{Name: "h1", Address: netip.MustParseAddr("10.30.255.254")}
	n := &inventory.Network{ID: 1, Name: "cluster"}
	n.Prefix, n.Gateway = netip.MustParsePrefix("10.30.0.0/16"), &self.Address
	tx := inventory.Empty().Begin()
	tx.Put(n)
	inv := tx.Commit(1)
	sysctls := t.TempDir()
	dir := filepath.Join(sysctls, "ipv4/conf/all")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]int{"0\n": 1, "1\n": 0} {
		if err := os.WriteFile(dir+"/forwarding", []byte(value), 0o644); err != nil {
			t.Fatal(err)
		}
		problems := explain(gateways(inv, self, sysctls), nil).Problems
		if len(problems) != want || want > 0 && problems[0].Remedies[0].Command != "sysctl -w net.ipv4.ip_forward=1" {
			t.Errorf("forwarding %q: got %+v", value, problems)
		}
	}
	if list := gateways(inv, &inventory.Head{Name: "h2"}, sysctls); list != nil {
		t.Errorf("another head: got %+v", list)
	}
}
