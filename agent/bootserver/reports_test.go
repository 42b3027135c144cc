package bootserver

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// TestMergeReports: a batch keeps all stages of a node in their order, each with the time of its first report.
func TestMergeReports(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	var all []inventory.Status
	for i, s := range []inventory.Status{
		{Stage: inventory.StageAddress},
		{Stage: inventory.StageAddress}, // the request of iPXE
		{Stage: inventory.StageRequest},
		{Stage: plan.StageRequest, Run: "first", Number: 1, Problems: []string{"BMC: no answer"}},
		{Stage: plan.StageSuccess, Run: "first", Number: 9, FinishedBoots: 3},
		{Stage: plan.StageUnpack, Run: "first", Number: 5}, // late
		{Up: true, UpSince: at(6)},
		{Up: false, UpSince: at(7)},
	} {
		if s.Time = at(i); s.Stage == "" {
			s.Time = time.Time{}
		}
		if all == nil {
			all = []inventory.Status{s}
			continue
		}
		all = merge(all, []inventory.Status{s})
	}
	want := []string{"boot.address 0", "boot.request 2", "install.request 3", "install.success 4", " 7"}
	var got []string
	for _, s := range all {
		got = append(got, fmt.Sprint(s.Stage, " ", cmp.Or(s.Time, s.UpSince).Unix()))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for i := range 3 * maxStages {
		all = merge(all, []inventory.Status{{Stage: fmt.Sprint("job.", i), Time: at(i)}})
	}
	if last := all[len(all)-1]; len(all) != maxStages || last.Stage != fmt.Sprint("job.", 3*maxStages-1) {
		t.Errorf("%d stages, the last is %s", len(all), last.Stage)
	}
}

// TestBeginsBoot: a firmware that repeats its requests, and iPXE after the firmware, stay in the same boot.
func TestBeginsBoot(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		known    inventory.Status
		firmware boot.Firmware
		awake    time.Duration // since the last report
		want     bool
	}{
		"after an installation":               {inventory.Status{Stage: plan.StageSuccess}, boot.PXE, time.Hour, true},
		"the firmware repeats its request":    {inventory.Status{Stage: inventory.StageAddress}, boot.PXE, -time.Minute, false},
		"iPXE after the firmware":             {inventory.Status{Stage: inventory.StageAddress}, boot.IPXE, -time.Second, false},
		"switched on a day later":             {inventory.Status{Stage: inventory.StageAddress}, boot.PXE, 24 * time.Hour, true},
		"the kernel has crashed":              {inventory.Status{Stage: inventory.StageRequest}, boot.PXE, -time.Minute, true},
		"the kernel has crashed, iPXE in ROM": {inventory.Status{Stage: inventory.StageRequest}, boot.IPXE, -time.Minute, true},
		"the boot menu asks again":            {inventory.Status{Stage: inventory.StageRequest, Failed: true}, boot.IPXE, -time.Minute, false},
	} {
		test.known.Time = now
		if got := state.IsNewRequest(&test.known, test.firmware == boot.IPXE, now.Add(test.awake)); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestPercentAfterTheDownload: people see the end of the download until the next stage is in the inventory.
func TestPercentAfterTheDownload(t *testing.T) {
	at := func(stage string) inventory.Status { return inventory.Status{Stage: stage, Time: time.Now()} }
	r := newReports(nil, nil, nil)
	r.add("node001", at(plan.StageDownload), 0)
	r.setPercent("node001", 98, time.Now())
	r.add("node001", at(plan.StageUnpack), 0)
	if got := r.progress()["node001"].Percent; got != 98 {
		t.Errorf("%v percent after the download, want 98", got)
	}
	r.add("node001", at(plan.StageDownload), 0)
	if got := r.progress()["node001"].Percent; got != 0 {
		t.Errorf("%v percent at the beginning of the next download, want 0", got)
	}
}

// TestPauseInADownload: a long download whose reports pause for a minute is not stalled.
func TestPauseInADownload(t *testing.T) {
	r := newReports(nil, nil, nil)
	r.setPercent("paused", 80, time.Now().Add(-time.Minute))
	r.setPercent("ended", 100, time.Now().Add(-time.Minute))
	r.add("ended", inventory.Status{Stage: plan.StageUnpack, Time: time.Now()}, 0)
	r.setPercent("stalled", 80, time.Now().Add(-3*time.Minute))
	if got := r.progress(); len(got) != 1 || got["paused"].Percent != 80 {
		t.Errorf("the running downloads are %+v", got)
	}
}

// TestStoredReports: in a storm of 500 nodes, three heads store at most one command for each boot. A node sends the report of its
// success to two heads, and waits for an answer.
func TestStoredReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 500
		ctx, cancel := context.WithCancel(t.Context())
		var commands, stages atomic.Int64
		var heads []*reports
		for range 3 {
			r := newReports(nil, nil, nil)
			heads = append(heads, r)
			go func() {
				_ = r.stages.Run(ctx, slog.New(slog.DiscardHandler), func(_ context.Context, values map[string][]inventory.Status) error {
					commands.Add(1)
					for _, list := range values {
						stages.Add(int64(len(list)))
					}
					return nil
				})
			}()
		}
		order := []string{
			inventory.StageAddress, inventory.StageRequest, plan.StageRequest, plan.StagePreScript, plan.StagePartScript, plan.StageDownload,
			plan.StageUnpack, plan.StageSetNet, plan.StagePostScript, plan.StageSuccess,
		}
		random := rand.New(rand.NewPCG(1, 1))
		var storm sync.WaitGroup
		for i := range nodes {
			pause := time.Duration(random.Int64N(int64(10 * time.Second))) // between two stages, 5 s on average
			storm.Go(func() {
				for _, stage := range order {
					time.Sleep(pause) // of the test's clock
					s := inventory.Status{Stage: stage, Time: time.Now()}
					if stage == inventory.StageAddress { // from the DHCP holder
						heads[0].stages.Add(fmt.Sprint(i), []inventory.Status{s}, mesh.Urgent)
						continue
					}
					if stage == plan.StageSuccess {
						s.FinishedBoots = 1
						heads[(i+1)%3].add(fmt.Sprint(i), s, 0)
					}
					heads[i%3].add(fmt.Sprint(i), s, 0)
				}
			})
		}
		storm.Wait()
		time.Sleep(time.Minute)
		cancel()
		if got := stages.Load(); got != nodes*int64(len(order)+1) {
			t.Errorf("%d stages stored, want %d", got, nodes*(len(order)+1))
		}
		if got := commands.Load(); got > nodes {
			t.Errorf("%d commands for %d boots", got, nodes)
		}
	})
}

// TestTopicsOfProblems: the topics stay as long as their problems.
func TestTopicsOfProblems(t *testing.T) {
	s := inventory.Status{Stage: plan.StageSuccess, Run: "r", Problems: []string{"a text"}, Topics: []problem.Topic{{Kind: problem.File, Subject: "/a"}}}
	if later := (inventory.Status{Stage: "job.ready"}).Replacing(s); !slices.Equal(later.Topics, s.Topics) {
		t.Errorf("the topics are %v, want %v", later.Topics, s.Topics)
	}
}
