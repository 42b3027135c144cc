package redeploy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
)

func TestBoard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Board{notices: map[[2]string]notice{}}
		post := func(rollout string, number int, nodes ...string) error {
			return b.Post(api.RolloutReport{Owner: "alice", Progress: api.RolloutProgress{Rollout: rollout, Number: number, Nodes: nodes}})
		}
		mustPost := func(rollout string, number int, nodes ...string) {
			t.Helper()
			if err := post(rollout, number, nodes...); err != nil {
				t.Fatal(err)
			}
		}
		reports := func() []api.RolloutReport {
			var s api.HeadStatus
			b.addTo(&s)
			return s.Rollouts
		}

		mustPost("a", 2)
		mustPost("a", 1, "n1")
		time.Sleep(progressLifetime)
		if r := reports(); len(r) != 1 || r[0].Progress.Nodes != nil {
			t.Errorf("a late message has replaced the end of its rollout: %+v", r)
		}
		time.Sleep(time.Second)
		if r := reports(); r != nil {
			t.Errorf("a silent rollout stays: %+v", r)
		}

		half := strings.Repeat("n", maxProgress/2)
		mustPost("b", 1, half)
		mustPost("b", 2, half)
		if post("c", 1, half) == nil {
			t.Error("the board has exceeded its limit")
		}
		time.Sleep(progressLifetime + time.Second)
		mustPost("c", 2, half)
	})
}
