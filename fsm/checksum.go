package fsm

import (
	"sort"

	"github.com/clustervision/luna/inventory"
)

// checksumsKept is the number of changes whose checksums a head remembers. A remote head is rarely so far behind.
const checksumsKept = 4096

// checksum is the checksum of the state from a Raft index until the next change.
type checksum struct{ index, sum uint64 }

// checksums has the checksums of the last changes, the newest last.
type checksums []checksum

// before returns the checksums with a lower index.
func (c checksums) before(index uint64) checksums {
	return c[:sort.Search(len(c), func(i int) bool { return c[i].index >= index })]
}

// add returns the list with a new checksum.
func (c checksums) add(index, sum uint64) checksums {
	c = c.before(index) // a restored backup has the index of another Raft log
	return append(c[max(0, len(c)-checksumsKept+1):], checksum{index, sum})
}

// Checksum returns the current inventory with the checksum that the applied commands lead to.
func (m *Machine) Checksum() (*inventory.Inventory, uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.View(), (*m.checksums)[len(*m.checksums)-1].sum
}

// ChecksumAt returns the checksum of the state at a Raft index. The head must have applied the log up to the index. ok
// is false if the index is too old.
func (m *Machine) ChecksumAt(index uint64) (sum uint64, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.checksums.before(index + 1)
	if len(known) == 0 {
		return 0, false
	}
	return known[len(known)-1].sum, true
}
