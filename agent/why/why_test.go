package why

import (
	"context"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// queries are Sources that record the queries for events.
type queries struct {
	Sources
	asked []api.EventQuery
}

func (q *queries) Events(_ context.Context, query api.EventQuery) []api.Event {
	q.asked = append(q.asked, query)
	return []api.Event{{Node: query.Node}}
}

func TestCardEvents(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Node{ID: 1, Name: "plain", MAC: "52:54:00:00:00:01"})
	tx.Put(&inventory.Node{ID: 2, Name: "bonded", MAC: "52:54:00:00:00:02", OtherMACs: []inventory.MAC{"52:54:00:00:01:02"}})
	inv := tx.Commit(1)
	sources := new(queries)
	e := New(sources, time.Now)
	e.cardEvents(t.Context(), inv, nil)
	e.cardEvents(t.Context(), inv, []string{"plain"})
	events := e.cardEvents(t.Context(), inv, []string{"plain", "bonded"})
	if len(events["bonded"]) != 1 || len(sources.asked) != 1 || sources.asked[0] != (api.EventQuery{Node: "bonded"}) {
		t.Errorf("the queries %+v give %+v", sources.asked, events)
	}
}
