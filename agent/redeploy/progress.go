package redeploy

import (
	"maps"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
)

// progressLifetime is the time for which a killed command stays in the status. It outlasts a few lost messages.
const progressLifetime = 30 * time.Second

// Board has the last messages of the rollouts that talk to the local head. They are only in memory, because the rollouts repeat them.
type Board struct {
	mu       sync.Mutex
	rollouts map[string]api.RolloutStatus
	arrived  map[string]time.Time
}

// Post stores the message of a rollout.
func (b *Board) Post(rollout string, r api.RolloutStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := r.Owner + "/" + rollout // nobody can change what the status says about another person
	b.rollouts[key], b.arrived[key] = r, time.Now()
}

// addTo completes the status of the head. Ended rollouts are included, because another head may still have an earlier message.
func (b *Board) addTo(s *api.HeadStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, at := range b.arrived {
		if time.Since(at) > progressLifetime {
			delete(b.arrived, key)
			delete(b.rollouts, key)
		}
	}
	s.Rollouts = maps.Clone(b.rollouts)
}
