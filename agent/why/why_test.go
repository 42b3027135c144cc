package why

import (
	"context"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestCardEvents(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Node{ID: 1, Name: "plain", MAC: "52:54:00:00:00:01"})
	tx.Put(&inventory.Node{ID: 2, Name: "bonded", MAC: "52:54:00:00:00:02", OtherMACs: []inventory.MAC{"52:54:00:00:01:02"}})
	inv := tx.Commit(1)
	var asked []api.EventQuery
	ask := func(_ context.Context, q api.EventQuery) []api.Event {
		asked = append(asked, q)
		return []api.Event{{Node: q.Node}}
	}
	cardEvents(t.Context(), inv, nil, ask)
	cardEvents(t.Context(), inv, []string{"plain"}, ask)
	events := cardEvents(t.Context(), inv, []string{"plain", "bonded"}, ask)
	if len(events["bonded"]) != 1 || len(asked) != 1 || asked[0] != (api.EventQuery{Node: "bonded"}) {
		t.Errorf("the queries %+v give %+v", asked, events)
	}
}
