package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// BenchmarkReview measures the states of 10,000 nodes with ten boots each.
func BenchmarkReview(b *testing.B) {
	tx := inventory.Empty().Begin()
	s := historyOf(b, strings.Repeat("50:boot.address 49:boot.request 48:install.download 47:install.success 46:up ", 10))
	for i := range 10000 {
		status := *s
		status.Node = inventory.ID(i + 1)
		tx.Put(&status)
		tx.Put(&inventory.Node{ID: status.Node, Name: fmt.Sprintf("node%05d", i)})
	}
	inv := tx.Commit(1)
	for b.Loop() {
		reviewNodes(inv, reviewed, nil)
	}
}
