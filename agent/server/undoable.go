package server

import (
	"context"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks"
	"github.com/clustervision/luna/inventory"
)

const (
	undoBudget = time.Second // of one request; the next request continues
	undoAge    = time.Minute // of a result, because leases and boots also affect an undo
	// The check of a change of all nodes takes seconds. So a result also stays for undoPatience times the duration of its check.
	undoPatience = 500
)

// undoChecks keeps the results of simulated undos until the next change, because the web page asks every two seconds.
type undoChecks struct {
	mu      sync.Mutex
	newest  uint64
	results map[uint64]undoCheck
}

type undoCheck struct {
	expires  time.Time
	accepted bool
}

// mark sets Undoable in the entries whose undo passes a dry run.
func (u *undoChecks) mark(ctx context.Context, s *Server, entries []api.Entry) {
	start := time.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	if newest := newestChange(s.Mesh.View()); newest != u.newest {
		u.newest = newest
		u.results = map[uint64]undoCheck{}
	}
	for i, e := range entries {
		if start.After(u.results[e.ID].expires) && time.Since(start) < undoBudget {
			u.results[e.ID] = s.checkUndo(ctx, e.ID)
		}
		entries[i].Undoable = u.results[e.ID].accepted
	}
}

func (s *Server) checkUndo(ctx context.Context, entry uint64) undoCheck {
	start := time.Now()
	accepted := s.accepts(ctx, inventory.UndoChange{Entry: entry})
	return undoCheck{start.Add(undoAge + undoPatience*time.Since(start)), accepted}
}

// accepts is an administrator's dry run without the description of the changes.
func (s *Server) accepts(ctx context.Context, c inventory.Command) bool {
	now := s.Mesh.View()
	_, _, then, err := s.Mesh.Preview(inventory.Asker{}, c)
	if err != nil || then == nil {
		return false
	}
	_, err = s.checksFor(ctx, api.Caller{Role: api.RoleAdmin}).Run(checks.Fault, c, now, then)
	return err == nil
}
