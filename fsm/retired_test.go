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
