package faults

import (
	"slices"
	"sync"

	"github.com/clustervision/luna/internal/text/finding"
	"github.com/clustervision/luna/inventory"
)

// sources lists the types of objects that the rules read.
var sources = [...]string{"network", "group", "node", "switch", "otherdev", "head", "osimage", "version", "cluster", "account", "file", "bmcsetup", "netboot", "upload"}

// Cache keeps the faults of the inventory until one of the sources changes. The rules read all nodes, and the status is
// requested much more often than the nodes change. The zero value is ready for use.
type Cache struct {
	mu        sync.Mutex
	revisions [len(sources)]inventory.Revision
	reserved  inventory.Revision
	problems  []finding.Warning
	advice    []string
}

// Status returns the messages of all rules.
func (c *Cache) Status(inv *inventory.Inventory) (problems []finding.Warning, advice []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.update(inv)
	missing, optional := split(list(steps, inv, everything(inv)))
	return append(fold(missing, maxListed, correctFirst), c.problems...), slices.Concat(c.advice, listed(optional))
}

func (c *Cache) update(inv *inventory.Inventory) {
	var revisions [len(sources)]inventory.Revision
	for i, object := range sources {
		revisions[i] = inv.Revision(object)
	}
	if revisions == c.revisions && inv.ReservedRevision() == c.reserved {
		return
	}
	problems, advised := split(list(rules, inv, everything(inv)))
	c.revisions = revisions
	c.reserved = inv.ReservedRevision()
	c.problems = fold(problems, maxListed, correctFirst)
	c.advice = listed(advised)
}

// listed returns the messages for the status.
func listed(all []fault) []string { return texts(all, maxListed, correctFirst) }

const correctFirst = "correct these first"
