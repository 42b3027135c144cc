package settings

import (
	"slices"
	"sync"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// sources lists the types of objects that the rules read.
var sources = [...]string{"network", "group", "node", "switch", "otherdev", "head", "osimage", "version", "cluster", "account", "file", "promoted-file", "bmcsetup", "netboot", "upload"}

// Cache keeps the faults of the inventory until one of the sources changes. The rules read all nodes, and the status is
// requested much more often than the nodes change. The zero value is ready for use.
type Cache struct {
	mu        sync.Mutex
	revisions [len(sources)]inventory.Revision
	reserved  inventory.Revision
	problems  []finding.Warning
	advice    []string

	seen               *inventory.Inventory // by the last call
	rendered, contents []fault              // of renderRules and contentRules
}

// Status returns the messages of all rules.
func (c *Cache) Status(inv *inventory.Inventory) (problems []finding.Warning, advice []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.update(inv)
	c.seen = inv
	missing, optional := split(list(steps, inv, everything(inv)))
	return append(fold(missing, maxListed, correctFirst), c.problems...), slices.Concat(c.advice, listed(optional))
}

// Release empties the cache after a change of many nodes, because it holds a whole earlier inventory.
func (c *Cache) Release(inv *inventory.Inventory) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen != nil && templates.ManyNodesDiffer(c.seen, inv) {
		c.seen = nil
		clear(c.revisions[:])
	}
}

func (c *Cache) update(inv *inventory.Inventory) {
	var revisions [len(sources)]inventory.Revision
	for i, object := range sources {
		revisions[i] = inv.Revision(object)
	}
	if revisions == c.revisions && inv.ReservedRevision() == c.reserved {
		return
	}
	c.updateFiles(inv)
	problems, advised := split(slices.Concat(list(settingRules, inv, everything(inv)), c.rendered, c.contents))
	c.revisions = revisions
	c.reserved = inv.ReservedRevision()
	c.problems = fold(problems, maxListed, correctFirst)
	c.advice = listed(advised)
}

// updateFiles renders only what a change can have reached, because these rules take most of the time.
func (c *Cache) updateFiles(inv *inventory.Inventory) {
	reach := templates.ReachOf(c.seen, inv)
	if reach.IsEmpty() {
		return
	}
	s := everything(inv)
	c.contents = list(contentRules, inv, s)
	if !reach.All && len(c.rendered) == 0 { // a known fault may hide the same fault of other nodes
		s.files = false
		s.nodes = reach.Nodes()
	}
	c.rendered = list(renderRules, inv, s)
}

// listed returns the messages for the status.
func listed(all []fault) []string { return texts(all, maxListed, correctFirst) }

const correctFirst = "correct these first"
