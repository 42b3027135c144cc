package fsm_test

import (
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestExportWithOtherFamily applies an export to a cluster in which a network of the same name has the other IP version.
// Luna refuses the export until the present network has another name.
func TestExportWithOtherFamily(t *testing.T) {
	t.Parallel()
	siteWith := func(network string) *site {
		s := fullSite(t)
		s.must(t, kit.AddNetwork{Name: "n", Prefix: prefix(network)})
		s.must(t, kit.AddGroup{Name: "g", OSImage: "compute", Network: "n"})
		s.must(t, kit.AddNodes{Group: "g", Names: []string{"x1", "x2"}})
		return s
	}
	for from, to := range map[string]string{"10.77.0.0/26": "fd00:77::/122", "fd00:77::/122": "10.77.0.0/26"} {
		s := siteWith(from)
		want := inventory.DocumentOf(siteWith(to).View())
		apply := inventory.Apply{Document: want, Mode: inventory.ModePrune}
		if r := s.do(apply); !causedByFamily(s.View(), want, r.Error) {
			t.Errorf("from %s to %s: %v", from, to, r.Error)
		}
		s.must(t, inventory.Rename{Object: "network", Name: "n", NewName: "old"}, apply)
		s.checkState(t)
		if diff := documentDiff(want, inventory.DocumentOf(s.View())); diff != "" {
			t.Errorf("from %s to %s:\n%s", from, to, diff)
		}
	}
}

// causedByFamily reports whether a document was refused for a network that would change between IPv4 and IPv6.
func causedByFamily(inv *inventory.Inventory, d inventory.Document, err *inventory.Error) bool {
	if err == nil || err.Object != "network" {
		return false
	}
	n, exists := inv.Network(err.Name)
	p, named := d.Networks[err.Name]
	return exists && named && n.Prefix.Addr().Is4() != p.Value.Prefix.Addr().Is4()
}
