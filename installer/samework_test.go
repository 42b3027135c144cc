package installer

import (
	"testing"

	"github.com/clustervision/luna/plan"
)

// Other nodes and dead heads change the order of the heads. A failed installation must not start again for this reason.
func TestOrderOfHeadsIsNoChange(t *testing.T) {
	with := func(heads ...string) plan.Plan { return plan.Plan{Heads: heads, TorrentHeads: heads} }
	if !sameWork(with("a", "b"), with("b", "a")) {
		t.Error("another order counts as a change")
	}
	if sameWork(with(), with("a")) {
		t.Error("a first head in the network of the torrent_if counts as no change")
	}
}

// During an upgrade, only some heads name the MAC address.
func TestMissingMACIsNoChange(t *testing.T) {
	if !sameWork(plan.Plan{}, plan.Plan{MAC: "52:54:00:00:00:01"}) {
		t.Error("the plan of an older head counts as a change")
	}
}
