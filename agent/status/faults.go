package status

import (
	"sync"

	"github.com/clustervision/luna/internal/settings/faults"
	"github.com/clustervision/luna/inventory"
)

// faultList keeps the faults of the inventory until an object changes. The list reads all nodes, and the status is
// requested much more often than the nodes change.
type faultList struct {
	mu        sync.Mutex
	revisions [len(faultSources)]inventory.Revision
	texts     []string
}

var faultSources = [...]string{"network", "group", "node", "switch", "otherdev", "head", "osimage", "version", "cluster", "account", "file"}

func (l *faultList) of(inv *inventory.Inventory) []string {
	var revisions [len(faultSources)]inventory.Revision
	for i, object := range faultSources {
		revisions[i] = inv.Revision(object)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if revisions != l.revisions {
		l.revisions, l.texts = revisions, faults.All(inv)
	}
	return l.texts
}
