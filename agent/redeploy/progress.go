package redeploy

import (
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

const (
	// progressLifetime is the time for which a killed command stays in the status. It outlasts a few lost messages.
	progressLifetime = 30 * time.Second
	// maxProgress limits the messages on a head, in bytes. They are part of the status of the head, which each luna reads first.
	maxProgress = 4 << 20
)

// Board has the last messages of the rollouts that talk to the local head. They are only in memory, because the rollouts repeat them.
type Board struct {
	mu      sync.Mutex
	notices map[[2]string]notice
}

type notice struct {
	api.RolloutReport
	arrived time.Time
	size    int
}

// Post stores a message, unless a later one has overtaken it.
func (b *Board) Post(r api.RolloutReport) error {
	encoded, err := json.Marshal(r)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	last := b.notices[r.Key()]
	if last.Progress.Number > r.Progress.Number {
		return nil
	}
	size := len(encoded) - last.size
	for _, n := range b.notices {
		size += n.size
	}
	if size > maxProgress {
		return inventory.Errorf(inventory.KindRefused, "", "", "the progress of all rollouts would need more than %d MB on this head", maxProgress>>20)
	}
	b.notices[r.Key()] = notice{r, time.Now(), len(encoded)}
	return nil
}

// addTo completes the status of the head. Ended rollouts are included, because another head may still have an earlier message.
func (b *Board) addTo(s *api.HeadStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	for _, n := range b.notices {
		s.Rollouts = append(s.Rollouts, n.RolloutReport)
	}
}

func (b *Board) expire() {
	maps.DeleteFunc(b.notices, func(_ [2]string, n notice) bool { return time.Since(n.arrived) > progressLifetime })
}
