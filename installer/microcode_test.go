package installer

import (
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/plan"
)

func TestChangedCPU(t *testing.T) {
	const own, other = "amd", "intel-06-55-04-80"
	for name, test := range map[string]struct {
		loaded, before, after string // the CPUs of the initrd, and of the plans before and after the report
		isSecond              bool
		restarts              int
	}{
		"all microcode":               {before: other, after: own},
		"same CPU":                    {loaded: own, before: own, after: own},
		"changed CPU":                 {loaded: other, before: other, after: own, restarts: 1},
		"no quorum":                   {loaded: other, before: other, after: other},
		"boot script of an old state": {loaded: other, before: own, after: own},
		"older head":                  {loaded: other},
		"second installer of a boot":  {loaded: other, before: other, after: own, isSecond: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSmallSite(t, 1)
			s.plan.Microcode = test.before
			s.heads[0].set("plan", func(w http.ResponseWriter, _ *http.Request) {
				s.replan(func() {
					if slices.ContainsFunc(s.reports, func(r plan.Report) bool { return r.Hardware != nil }) {
						s.plan.Microcode = test.after
					}
				})
				w.Write(s.planJSON())
			})
			cfg := s.config(t)
			cfg.Once = true
			cfg.Boot.Microcode = test.loaded
			if test.after == other {
				cfg.PlanTimeout = 200 * time.Millisecond
			}
			restarts := 0
			cfg.Restart = func() error {
				restarts++
				if got := s.stages(); !slices.Equal(got, []string{"request"}) {
					t.Errorf("a restart after the stages %s", got)
				}
				return errors.ErrUnsupported
			}
			in, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			in.microcode.hardware = func() plan.Hardware { return plan.Hardware{Microcode: own} }
			in.microcode.mark = filepath.Join(t.TempDir(), "luna", "mark")
			if test.isSecond {
				in.microcode.isFirstOfBoot()
			}
			if err := in.Run(t.Context()); err != nil || restarts != test.restarts {
				t.Fatalf("%d restarts, want %d: %v", restarts, test.restarts, err)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			if got := s.reports[len(s.reports)-1].Problems; slices.Contains(got, problemNoMicrocode) != (test.loaded == other) {
				t.Errorf("the problems are %q", got)
			}
		})
	}
}

func TestMicrocodeIsNoNewWork(t *testing.T) {
	if !sameWork(plan.Plan{}, plan.Plan{Microcode: "amd"}) {
		t.Error("the first hardware report repeats a failed installation")
	}
}
