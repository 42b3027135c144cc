package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestRetiredForTwoReasons gives a machine one address as a node and as a lease. Another machine can get the address when
// all heads have applied the deletion of the node, and the lease has expired.
func TestRetiredForTwoReasons(t *testing.T) {
	t.Parallel()
	for story, retired := range map[string]bool{
		"node delete lease expire":                true,
		"node delete lease expire applied":        false,
		"node delete lease drop expire":           true,
		"node delete lease drop applied":          true,
		"node delete lease drop applied expire":   false,
		"lease drop node delete applied":          true,
		"lease drop node delete expire":           true,
		"lease drop node delete expire applied":   false,
		"lease drop+node delete applied":          true,
		"lease drop node delete node delete":      true,
		"lease drop lease expire":                 false,
		"lease drop node expire delete applied":   false,
		"lease drop node delete lease drop lease": true,
	} {
		s := fullSite(t)
		const node = `"nodes": {"x": {"group": "compute", "mac": "` + string(machine2) + `", "interfaces": {"BOOTIF": {"4": "10.30.77.7"}}}}`
		const drop = `"networks": {"cluster": {"dhcp_range": "10.30.8.1-10.30.8.9"}}`
		var applied uint64
		for event := range strings.FieldsSeq(story) {
			switch event {
			case "delete":
				s.must(t, kit.Delete("node", "x"))
			case "lease":
				s.must(t, makedhcp("cluster", "10.30.77.7", "10.30.77.8"))
				s.must(t, inventory.LeaseAddress{Network: "cluster", MAC: machine2, TTL: time.Minute})
			case "expire":
				for range 3 {
					s.must(t, inventory.Advance{Elapsed: time.Minute, Applied: applied})
				}
			case "applied":
				applied = s.index
				s.reportApplied(t, applied, false)
			default:
				sections := strings.NewReplacer("node", node, "drop", drop, "+", ",").Replace(event)
				s.must(t, inventory.Apply{Document: kit.Document("{" + sections + "}")})
			}
			s.checkState(t)
		}
		if _, got := s.View().RetiredFrom(addr("10.30.77.7"), machine1); got != retired {
			t.Errorf("after %q, the address is retired: %t, want %t", story, got, retired)
		}
	}
}

// TestReplacedMachines tells stories in which no head confirms a change. Node n1 begins with machine 1, "card" gives it machine 2,
// and "third-card" machine 3.
func TestReplacedMachines(t *testing.T) {
	t.Parallel()
	const boot = " 1s address script sent-plan begin write success "
	for _, tt := range []struct {
		format       int
		story, waits string
	}{
		{11, "card", ""},
		{10, "card", "n1"},
		{11, "card third-card", ""},
		{11, "no-card card", ""},
		{11, "card undo", ""},
		{11, "second-node exchange", ""},
		{11, "1s address card", "n1"},
		{11, "1s up 1m down card", "n1"},
		{11, "tool once start started 1s off card", "n1"},
		{11, "restore card", "n1"},
		{11, "pool lease-2 card third-card", "n1"},
		{11, "1s address delete add card", "n1"},
		{11, boot + "card", "n1"},
		{11, boot + "1s off card", "n1"},
		{11, boot + "card unplugged", ""},
		{10, boot + "card unplugged", "n1"},
		{11, boot + "card release", "n1"},
		{11, boot + "card third-card", "n1"},
		{11, boot + "card third-card unplugged", ""},
		{11, boot + "card unplugged" + boot + "third-card", "n1"},
		{11, boot + "1s off card undo third-card", "n1"},
		{11, "1s address card undo", ""},
		{11, "1s address card undo third-card", "n1"},
		{11, "1s address card unplugged third-card", ""},
		{11, "1s address second-node exchange", "n1"},
		{11, "1s address card give-card", "n1"},
	} {
		a := newStoryActor(t, tt.format)
		a.tell(tt.story)
		inv := a.site.View()
		var waiting []string
		for n := range inv.Nodes() {
			for iface, address := range inv.AddressesOf(n) {
				if _, waits := inv.RetiredFrom(address, n.MAC); waits && iface == inventory.BootIF {
					waiting = append(waiting, n.Name)
				}
			}
		}
		if got := strings.Join(waiting, " "); got != tt.waits {
			t.Errorf("after %q in format %d, %q wait, want %q", tt.story, tt.format, got, tt.waits)
		}
	}
}
