package server

import (
	"context"
	"sync"
	"time"
	"weak"

	"github.com/clustervision/luna/inventory"
)

// An open web page repeats its requests every two seconds, and several answers review all nodes. In a large cluster, the page
// therefore gets the same answer for some time, unless the inventory changes. All other callers always get a new answer.

const (
	// agePerNode makes the answers older as they become more expensive. Below 400 nodes, each request gets a new one.
	agePerNode = 5 * time.Millisecond
	maxAge     = 30 * time.Second
)

// recentAnswer is the last answer to one request of the web page.
type recentAnswer struct {
	mu    sync.Mutex // held during the work, so that several browsers share it
	inv   weak.Pointer[inventory.Inventory]
	at    time.Time
	value any
}

// recently returns the result of compute, or an earlier result with the same key. The caller must not change the result.
func recently[T any](ctx context.Context, s *Server, key string, compute func() (T, error)) (T, error) {
	if !caller(ctx).IsWebPage {
		return compute()
	}
	stored, _ := s.recent.LoadOrStore(key, new(recentAnswer))
	last := stored.(*recentAnswer)
	last.mu.Lock()
	defer last.mu.Unlock()
	inv := s.Mesh.View()
	age := min(time.Duration(inv.Count("node"))*agePerNode, maxAge)
	if last.inv.Value() == inv && time.Since(last.at) < age {
		return last.value.(T), nil
	}
	start := time.Now()
	value, err := compute()
	if err == nil && ctx.Err() == nil { // an interrupted answer can lack facts
		last.inv = weak.Make(inv)
		last.at = start
		last.value = value
	}
	return value, err
}
