package templates

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

// manyNodes returns nodes in the groups g0 and g1, with one template.
func manyNodes(count int, content string) *inventory.Inventory {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Group{ID: 1, Name: "g0"})
	tx.Put(&inventory.Group{ID: 2, Name: "g1"})
	tx.Put(&inventory.File{ID: 3, Name: "/f", Content: content, Template: true})
	for i := range count {
		tx.Put(&inventory.Node{ID: inventory.ID(10 + i), Name: fmt.Sprint("n", i), Group: inventory.ID(1 + i%2)})
	}
	return withObject(tx.Commit(1), &inventory.Node{ID: 10, Name: "n0", Group: 1})
}

func withObject(inv *inventory.Inventory, object any) *inventory.Inventory {
	tx := inv.Begin()
	tx.Put(object)
	return tx.Commit(inv.Index + 1)
}

func anyNode(*inventory.Node) bool { return true }

func TestChangedBySimilarNodes(t *testing.T) {
	before := manyNodes(100, "{{.Node.Name}} {{.Node.Group}}")
	after := withObject(before, &inventory.Group{ID: 2, Name: "renamed"})
	exact := changed(before, after, anyNode, time.Hour)
	if similar := changed(before, after, anyNode, -time.Hour); len(exact) != 50 || !slices.Equal(exact, similar) {
		t.Errorf("got %d nodes, and %d by similar nodes", len(exact), len(similar))
	}
}

func TestChangedReadsOneNode(t *testing.T) {
	before := manyNodes(100, "{{.Node.Name}}")
	read := 0
	found := Changed(before, withObject(before, &inventory.Node{ID: 10, Name: "renamed", Group: 1}), func(*inventory.Node) bool {
		read++
		return true
	})
	if read != 1 || len(found) != 1 {
		t.Errorf("read %d nodes, and found %d", read, len(found))
	}
}

// A template that reads the name of its node in a loop needs quadratic time for all nodes.
func TestChangedCommentsRenderFewNodes(t *testing.T) {
	const nodes = 200
	before := manyNodes(nodes, "{{range .Nodes}}{{$.Node.Name}}{{end}}")
	tx := before.Begin()
	tx.Put(&inventory.Group{ID: 4, Name: "new"})
	for n := range before.Nodes() {
		commented := *n
		commented.Comment = new("x")
		tx.Put(&commented)
	}
	after := tx.Commit(before.Index + 1)
	allocations := testing.AllocsPerRun(1, func() {
		if found := changed(before, after, anyNode, -time.Hour); found != nil {
			t.Errorf("%d nodes have other files", len(found))
		}
	})
	if allocations > nodes*nodes {
		t.Errorf("%.0f allocations", allocations)
	}
}

// BenchmarkChanged measures changes in a cluster with 100,000 running nodes.
func BenchmarkChanged(b *testing.B) {
	for name, content := range map[string]string{"own": "{{.Node.Name}}", "hosts": "{{.Node.Name}}{{range .Nodes}}{{.IP}} {{.Name}}\n{{end}}"} {
		before := manyNodes(100_000, content)
		for object, change := range map[string]any{"node": &inventory.Node{ID: 10, Name: "renamed", Group: 1}, "group": &inventory.Group{ID: 2, Name: "renamed"}} {
			after := withObject(before, change)
			b.Run(name+"/"+object, func(b *testing.B) {
				for b.Loop() {
					Changed(before, after, anyNode)
				}
			})
		}
	}
}

// The journal of the inventory is too short for so many nodes.
func TestNewStatusOfManyNodesChangesNoFile(t *testing.T) {
	before := manyNodes(5000, "{{.Node.Name}}")
	statuses, nodes := before.Fork(), before.Fork()
	for n := range before.Nodes() {
		statuses.Put(&inventory.Status{Node: n.ID, Up: true})
		renamed := *n
		renamed.Name += "x"
		nodes.Put(&renamed)
	}
	if MayDiffer(before, statuses.Commit(before.Index+1)) {
		t.Error("a status changes files")
	}
	if !MayDiffer(before, nodes.Commit(before.Index+1)) {
		t.Error("a name changes no file")
	}
}
