package prepare

import (
	"testing"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

func TestLayoutFromAnyEditor(t *testing.T) {
	const want = "- raid: 1\n  count: 2"
	for _, text := range []string{want, want + "\n", "\ufeff- raid: 1\r\n  count: 2\r\n\r\n"} {
		group := inventory.Given(inventory.GroupSpec{Disks: &text})
		document := inventory.Document{Luna: inventory.DocumentVersion, Groups: inventory.Objects[inventory.GroupSpec]{"compute": group}}
		c, err := New(t.TempDir(), fsm.New()).Prepare(t.Context(), inventory.Apply{Document: document})
		if err != nil {
			t.Fatal(err)
		}
		if got := *c.(inventory.Apply).Document.Groups["compute"].Value.Disks; got != want {
			t.Errorf("the stored layout is %q", got)
		}
	}
}
