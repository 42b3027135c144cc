package boot

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

const macOther = inventory.MAC("52:54:00:00:01:01")

// withOtherCard returns the fixture with a second boot card for node001.
func withOtherCard() (*inventory.Inventory, *inventory.Node) {
	tx := fixture().Begin()
	old, _ := tx.Node("node001")
	n := *old
	n.OtherMACs = []inventory.MAC{macOther}
	tx.Put(&n)
	return tx.Commit(2), &n
}

func TestEachCardBootsTheNode(t *testing.T) {
	inv, n := withOtherCard()
	head, _ := inv.Head("h1")
	network, _ := inv.Network("cluster")
	want := Decide(inv, head, nil, Machine{MAC: macOne, Network: network.ID})
	if got := Decide(inv, head, nil, Machine{MAC: macOther, Network: network.ID}); got != want || !got.Address.IsValid() {
		t.Errorf("the other card gets %+v, and the first one %+v", got, want)
	}
	for _, card := range n.MACs() {
		words := strings.Fields(Site{Inventory: inv}.BootScript(n, NewTicket(secrets, card, time.Time{})))
		if !slices.Contains(words, "luna.mac="+string(macOne)) || !slices.Contains(words, "luna.macs="+string(macOne+","+macOther)) {
			t.Errorf("the script for %s does not name the cards: %s", card, words)
		}
		if got := slices.Contains(words, "luna.bootmac="+string(macOther)); got != (card == macOther) {
			t.Errorf("the script for %s prefers the wrong card: %s", card, words)
		}
	}
}

// A further card changes nothing in a running system, so it must not ask for a restart or a reinstallation.
func TestOtherCardIsNoSetting(t *testing.T) {
	inv, n := withOtherCard()
	plain, _ := fixture().Node("node001")
	if got, want := OutlineOf(inv, n).Script(), OutlineOf(fixture(), plain).Script(); got != want {
		t.Errorf("the outline has changed:\n%s\nwant:\n%s", got, want)
	}
}

func TestOlderInstallerWithOtherCard(t *testing.T) {
	inv, n := withOtherCard()
	s := Site{Inventory: inv}
	if err := Refusal(s, n); err != nil {
		t.Errorf("the node cannot boot from its first card: %v", err)
	}
	if r := s.withIgnored(n, Report{Stage: StageSuccess}); !strings.Contains(strings.Join(r.Problems, " "), "other_macs") {
		t.Errorf("the problems do not name the unused card: %q", r.Problems)
	}
}
