package prepare

import (
	"testing"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// During an upgrade, the heads would refuse a command with kernver_confirmed.
func TestKernverIsConfirmedFromItsFormatOn(t *testing.T) {
	document, err := inventory.Edit([]string{"compute"}, inventory.Given(inventory.OSImageSettings{KernVer: "6.1"}), false)
	if err != nil {
		t.Fatal(err)
	}
	for format, want := range map[int]bool{11: false, 12: true} {
		tx := fsm.New().View().Fork()
		tx.Enter(format, tx.Clock())
		p := confirmKernel(tx.Commit(1), document, "compute")
		if p.Value.KernVer != "6.1" || p.Has("kernver_confirmed") != want {
			t.Errorf("format %d gives the fields %v", format, p.Names())
		}
	}
}
