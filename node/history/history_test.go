package history

import (
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestAnswerOfTheLoader verifies that a ping between two entries of a firmware does not end a local boot.
func TestAnswerOfTheLoader(t *testing.T) {
	local := func(start, up float64) inventory.Boot {
		return inventory.Boot{Start: time.Unix(0, 0).Add(seconds(start)), Message: inventory.MessageLocalBoot, Stages: []inventory.BootStage{
			{Stage: inventory.StageAddress}, {Stage: inventory.StageRequest, After: 2.3}, {Stage: inventory.StageUp, After: up},
		}}
	}
	for _, test := range []struct {
		up, next float64
		boots    int
	}{{3.2, 8.5, 1}, {40, 50, 2}, {3.2, 60, 2}} {
		if got := Boots(&inventory.Status{Boots: []inventory.Boot{local(0, test.up), local(test.next, 66)}}); len(got) != test.boots {
			t.Errorf("%+v: %+v", test, got)
		}
	}
}

// TestLatePing verifies that an answer of the old system does not cancel a restart. A head collects answers for a second.
func TestLatePing(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	for answered, isOrdered := range map[int64]bool{9: true, 11: true, 60: false} {
		var s inventory.Status
		for _, report := range []inventory.Status{
			{Stage: plan.StageSuccess, Time: at(1)}, {SwitchedOn: at(10)}, {Up: true, UpSince: at(answered)}, {Stage: inventory.StageAddress, Time: at(90)},
		} {
			s = RecordInAnyOrder(&inventory.Node{}, s, report)
		}
		if len(s.Boots) != 2 || !Reached(s.Boots[0], inventory.StageUp) || s.Boots[1].Ordered != isOrdered {
			t.Errorf("answer at %d: %+v", answered, s.Boots)
		}
	}
}
