package rollout

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// sizesOf returns the number of nodes in each round.
func sizesOf(r Report) (sizes []int) {
	for _, n := range r.Nodes {
		for len(sizes) < n.Batch {
			sizes = append(sizes, 0)
		}
		sizes[n.Batch-1]++
	}
	return sizes
}

func TestGrowingBatches(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*world, *Options)
		want    []int
	}{
		"all return":          {func(*world, *Options) {}, []int{1, 2, 4, 8, 1}},
		"dry run":             {func(_ *world, o *Options) { o.DryRun = true }, []int{1, 2, 4, 8, 1}},
		"fixed":               {func(_ *world, o *Options) { o.Batch, o.Grows = 6, false }, []int{1, 6, 6, 3}},
		"fixed dry run":       {func(_ *world, o *Options) { o.Batch, o.Grows, o.DryRun = 6, false, true }, []int{1, 6, 6, 3}},
		"dry run of all":      {func(_ *world, o *Options) { o.Batch, o.Grows, o.DryRun = 0, false, true }, []int{1, 15}},
		"a failure":           {func(w *world, _ *Options) { w.hosts[3].isDefective = true }, []int{1, 2, 4, 4, 5}},
		"busy nodes add none": {func(w *world, _ *Options) { w.setJobs(true, w.hosts[1:4]...) }, []int{1, 2, 2, 3, 6, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 0, 16, 0)
				w.build("")
				o := with("")
				o.Batch, o.Grows, o.MaxFailures = 2, true, 1
				tt.prepare(w, &o)
				if report, _ := w.newProcess().redeploy(t.Context(), "*", o); !slices.Equal(sizesOf(report), tt.want) {
					t.Errorf("rounds %v, want %v: %s", sizesOf(report), tt.want, summary(report))
				}
			})
		})
	}
}

// TestSpeedOfGrowingBatches redeploys 600 nodes with a fixed boot time. The time is virtual, so the result is the same on each machine.
func TestSpeedOfGrowingBatches(t *testing.T) {
	measure := func(o Options) (took time.Duration, sizes []int) {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			report, err := redeploy(t.Context(), newSite(600), "all", o, func(string) {})
			if len(report.In(Redeployed, Planned)) != 600 {
				t.Fatalf("%s (%v)", summary(report), err)
			}
			took = time.Since(begin)
			sizes = sizesOf(report)
		})
		return took, sizes
	}
	o := defaults
	o.Batch = DefaultBatch
	fixed, fixedSizes := measure(o)
	o.Grows = true
	growing, sizes := measure(o)
	o.DryRun = true
	_, planned := measure(o)
	t.Logf("--batch 32: %v in %d rounds; growing: %v in %d rounds; %.2f times as fast", fixed, len(fixedSizes), growing, len(sizes), float64(fixed)/float64(growing))
	if want := []int{1, 32, 64, 128, 256, 119}; !slices.Equal(sizes, want) || !slices.Equal(planned, want) {
		t.Errorf("rounds %v, planned %v, want %v", sizes, planned, want)
	}
	if 3*growing > fixed {
		t.Error("growing batches are not three times as fast")
	}
}
