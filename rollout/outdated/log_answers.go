package outdated

import (
	"fmt"
	"slices"
	"sync"
	"time"
	"weak"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
)

// answers keeps the results of queries until the log changes. The web page repeats its queries as long as a node has a problem,
// and one search can take seconds.
var answers knownAnswers

// maxAnswers limits the memory: a looping node has a new query after each boot.
const maxAnswers = 1000

type knownAnswers struct {
	mu    sync.Mutex
	log   weak.Pointer[inventory.Entry] // see newestEntry
	edits map[queryKey][]Edit
}

// queryKey has everything on which a result depends, apart from the log.
type queryKey struct {
	node          *inventory.Node
	period, later int    // numbers of entries
	rest          string // of the query, and the times of the node's boots
}

func (l *Log) keyOf(q Query, period, later []*inventory.Entry) queryKey {
	general := q // with each further field of a query
	general.Node = nil
	general.Good = time.Time{} // the numbers of entries stand for both times
	general.Bad = time.Time{}
	rest := fmt.Sprintf("%#v %t", general, q.Good.IsZero())
	for _, b := range history.Boots(state.StatusOf(l.inv, q.Node)) {
		rest += fmt.Sprint(" ", state.Configured(b).UnixNano())
	}
	return queryKey{q.Node, len(period), len(later), rest}
}

func (a *knownAnswers) get(inv *inventory.Inventory, key queryKey) (edits []Edit, isKnown bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	edits, isKnown = a.edits[key]
	return slices.Clone(edits), isKnown && a.log == newestEntry(inv)
}

func (a *knownAnswers) put(inv *inventory.Inventory, key queryKey, edits []Edit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.log != newestEntry(inv) || len(a.edits) >= maxAnswers {
		a.log = newestEntry(inv)
		a.edits = map[queryKey][]Edit{}
	}
	a.edits[key] = slices.Clone(edits)
}

// newestEntry identifies a log without keeping it in memory.
func newestEntry(inv *inventory.Inventory) (newest weak.Pointer[inventory.Entry]) {
	for e := range inv.Entries() {
		return weak.Make(e)
	}
	return newest
}
