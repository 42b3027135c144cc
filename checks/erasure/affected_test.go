package erasure

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestNodesAffectedByAGroup(t *testing.T) {
	inMemory := inventory.Group{ID: 1, Name: "a"}
	onDisk := inventory.Group{ID: 2, Name: "b", Root: new("disk")}
	tx := inventory.Empty().Begin()
	tx.Put(&inMemory)
	tx.Put(&onDisk)
	tx.Put(&inventory.Node{ID: 11, Name: "n1", Group: inMemory.ID})
	tx.Put(&inventory.Node{ID: 12, Name: "n2", Group: onDisk.ID})
	before := tx.Commit(1)
	for name, c := range map[string]struct {
		change func(*inventory.Group)
		want   []inventory.ID
	}{
		"comment":   {func(g *inventory.Group) { g.Comment = new("x") }, nil},
		"interface": {func(g *inventory.Group) { g.Interfaces = []inventory.Interface{{ID: 1, Name: "ib0"}} }, []inventory.ID{12}},
		"root":      {func(g *inventory.Group) { g.Root = new("script") }, []inventory.ID{11, 12}},
	} {
		tx := before.Fork()
		for _, g := range []inventory.Group{inMemory, onDisk} {
			c.change(&g)
			tx.Put(&g)
		}
		if got := affected(before, tx.Commit(2)); !slices.Equal(got, c.want) {
			t.Errorf("%s: nodes %v, want %v", name, got, c.want)
		}
	}
}
