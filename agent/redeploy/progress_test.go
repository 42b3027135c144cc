package redeploy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
)

func TestKilledRolloutLeavesTheBoard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Board{rollouts: map[string]api.RolloutStatus{}, arrived: map[string]time.Time{}}
		b.Post("killed", api.RolloutStatus{Owner: "ann"})
		for _, want := range []int{2, 1} {
			time.Sleep(progressLifetime - time.Second)
			b.Post("running", api.RolloutStatus{Owner: "ann"})
			var s api.HeadStatus
			if b.addTo(&s); len(s.Rollouts) != want {
				t.Errorf("the board has %v, want %d rollouts", s.Rollouts, want)
			}
		}
	})
}
