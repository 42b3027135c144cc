package boot

import (
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestNoNodeConfiguresASharedBMC(t *testing.T) {
	tx := fixture().Begin()
	defer tx.Abort()
	tx.Put(&inventory.BMCSetup{ID: 60, Name: "base"})
	g := &inventory.Group{BMCSetup: 60}
	owner, guest := *mustNode(t, &tx.Inventory, "node001"), *mustNode(t, &tx.Inventory, "node003")
	owner.SetupBMC, guest.SetupBMC = true, true
	s := Site{Inventory: &tx.Inventory}
	if s.planBMC(&owner, g) == nil {
		t.Fatal("the only node of a BMC does not configure the BMC")
	}
	guest.BMCOf = owner.ID
	tx.Put(&guest)
	if s.planBMC(&owner, g) != nil || s.planBMC(&guest, g) != nil {
		t.Error("a node configures the shared BMC")
	}
}
