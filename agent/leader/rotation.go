package leader

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/inventory"
)

const (
	// rotationInterval is the time between two checks for the next step.
	rotationInterval = 100 * time.Millisecond
	// bootKeyTimeout is the longest time for which the old boot key stays valid, for nodes booted with the old
	// key.
	bootKeyTimeout = 15 * time.Minute
)

// rotation replaces the keys of the cluster in steps: see inventory.Trust.
type rotation struct {
	mesh   *mesh.Mesh
	status *status.Reporter
}

// run begins the next step when every live head has completed the last step.
func (r *rotation) run(ctx context.Context) error {
	var since time.Time  // when this head has first seen the old boot key
	var booting []string // nodes that have booted with the old boot key and have not finished
	for {
		changed := r.mesh.Changed()
		c, ok := r.mesh.View().Cluster()
		if !ok || !c.Secrets.Rotating() {
			since = time.Time{}
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
			}
			continue
		}
		s := &c.Secrets
		if len(s.PreviousBootKey) > 0 {
			now := r.status.Booting(ctx)
			if since.IsZero() {
				since, booting = time.Now(), now
			}
			booting = slices.DeleteFunc(booting, func(name string) bool { return !slices.Contains(now, name) })
		}
		lastStep := s.Trust.Next == nil && s.Trust.Previous == nil
		waits := lastStep && len(booting) > 0 && time.Since(since) < bootKeyTimeout
		if !waits {
			if behind, _ := r.mesh.HeadsBehind(ctx, &s.Trust); len(behind) == 0 {
				r.next(ctx, s.Trust.Step)
			}
		}
		if !mesh.Sleep(ctx, rotationInterval) {
			return nil
		}
	}
}

// next begins the step after the given step.
func (r *rotation) next(ctx context.Context, step uint64) {
	err := r.mesh.Do(ctx, r.mesh.Self(), inventory.RotateKeys{Step: step, At: time.Now().UTC()})
	switch {
	case err == nil:
		r.mesh.Log.Info("next step of the key rotation", "step", step+1)
	case !errors.Is(err, inventory.ErrRefused) && ctx.Err() == nil: // refused if another leader has begun the step
		r.mesh.Log.Warn("key rotation not continued yet", "err", err)
	}
}
