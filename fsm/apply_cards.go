package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/problem"
)

// recordCards replaces the problems about missing cards, unless the node has reported since.
func recordCards(tx *inventory.Tx, r inventory.CardRecord) {
	s := tx.StoredStatus(r.Node)
	if s.Stage == "" || !s.Time.Equal(r.Reported) || len(s.Topics) != len(s.Problems) {
		return
	}
	s.Problems, s.Topics = slices.Clone(s.Problems), slices.Clone(s.Topics)
	for i, v := range slices.Backward(s.Topics) {
		if v.Kind == problem.Card {
			s.Problems, s.Topics = slices.Delete(s.Problems, i, i+1), slices.Delete(s.Topics, i, i+1)
		}
	}
	s.Problems = append(s.Problems, r.Problems...)
	s.Topics = append(s.Topics, r.Topics...)
	tx.Put(&s)
}
