package installer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

// TestRetry: after the third failure the node waits for a new plan, and then repeats only the steps that depend
// on the change.
func TestRetry(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		change func(*site)
		want   []string // stages after the change
	}{
		{"postscript", func(s *site) { s.plan.PostScript = "true" }, []string{"postscript", "success"}},
		{"partscript", func(s *site) {
			s.plan.PostScript = "true"
			s.plan.PartScript = "true again"
		}, goodStages[2:]},
		{"hostname", func(s *site) {
			s.plan.PostScript = "true"
			s.plan.Hostname = "node001.cluster"
		}, goodStages[5:]},
		{"image", func(s *site) {
			s.plan.PostScript, s.plan.PreScript = "true", "true" // the version is part of a script's environment
			s.plan.ImageVersion = "v2"
		}, goodStages[1:]},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := newSmallSite(t, 1)
			s.plan.Hostname = "node001.first"
			s.plan.PreScript = "true"
			s.plan.PostScript = "echo no loader; nonsense"
			cfg := s.config(t)
			done := make(chan error, 1)
			go func() { done <- install(t, cfg) }()
			stopped := append(slices.Clone(goodStages[:6]), "postscript!", "postscript!", "postscript!")
			eventually(t, func() bool { return slices.Equal(s.failures(), stopped[6:]) })
			asked := s.heads[0].times("plan")
			eventually(t, func() bool { return s.heads[0].times("plan") > asked+5 })
			if got := len(s.failures()); got != 3 {
				t.Fatalf("the postscript failed %d times, want 3", got)
			}
			last := s.last()
			if !strings.Contains(last.Message, "no loader\n") || !strings.Contains(last.Message, "waits after 3 failures") ||
				!slices.Equal(last.Problems, []string{"postscript: line 1: nonsense: exit 127"}) {
				t.Errorf("reported %+v", last)
			}
			fetched := s.heads[0].times("artifacts")
			before := len(s.stages())
			s.replan(func() { tt.change(s) })
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, s.stages()[before:]); diff != "" {
				t.Errorf("stages after the change (-want +got):\n%s", diff)
			}
			if again := s.heads[0].times("artifacts") > fetched; again != slices.Contains(tt.want, "download") {
				t.Errorf("downloaded again: %t", again)
			}
			if last := s.last(); last.Problems != nil {
				t.Errorf("problems of failed attempts are reported with the success: %q", last.Problems)
			}
		})
	}
}

// TestRetryShell: a waiting node has a shell on its console. Leaving the shell starts another attempt. A new
// plan ends the shell.
func TestRetryShell(t *testing.T) {
	t.Parallel()
	s := newSmallSite(t, 1)
	count := filepath.Join(t.TempDir(), "count")
	s.plan.PostScript = "echo >>" + count + "; false"
	in, err := New(s.config(t))
	if err != nil {
		t.Fatal(err)
	}
	var opened int
	in.host = hostWith{Host: in.host, shell: func(ctx context.Context, env []string) error {
		opened++
		if !slices.Contains(env, "LUNA_OSIMAGE=yes") {
			t.Errorf("the shell has the environment %q", env)
		}
		if opened == 1 {
			return sleep.For(ctx, minShellTime+50*time.Millisecond)
		}
		s.replan(func() { s.plan.PostScript = "" })
		<-ctx.Done()
		return ctx.Err()
	}}
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	if err := in.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if tries, err := os.ReadFile(count); err != nil || len(tries) != 4 || opened != 2 {
		t.Errorf("%d tries, %d shells, want 4 and 2 (%v)", len(tries), opened, err)
	}
}

// TestRewind: before a step is repeated, its mounts are removed. If the step has unmounted the root file
// system, the installation continues with the partscript.
func TestRewind(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s := newSite(t, 1)
	dir := t.TempDir()
	flag := filepath.Join(dir, "flag")
	s.plan.PartScript = "echo part >>" + flag + "; mount -t tmpfs root $SYSROOT"
	for _, tt := range []struct {
		name, first string // what the postscript does before it fails for the first time
		parts       int
	}{
		{"mounts", "mount -t tmpfs x $SYSROOT/etc", 1},
		{"unmounts", "umount -l $SYSROOT", 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s.plan.PostScript = fmt.Sprintf("test -e $SYSROOT/etc/hostname || exit 3; if [ ! -e %[1]s.%[2]s ]; then touch %[1]s.%[2]s; %[3]s; exit 1; fi", flag, tt.name, tt.first)
			os.Remove(flag)
			cfg := s.config(t)
			cfg.Boot.MAC = nil
			in, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			if err := in.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkTree(t, cfg.Root)
			if _, err := in.target.Restore(nil); err != nil {
				t.Error(err)
			}
			if parts, _ := os.ReadFile(flag); len(parts) != tt.parts*len("part\n") {
				t.Errorf("the partscript ran %d times, want %d", len(parts)/5, tt.parts)
			}
			if got := len(s.failures()); got != 1 {
				t.Errorf("%d failures, want 1", got)
			}
			s.mu.Lock()
			s.reports = nil
			s.mu.Unlock()
		})
	}
}

// TestRetries checks the pauses, and the number of attempts of each stage.
func TestRetries(t *testing.T) {
	r := retries{backoff: time.Second}
	for i, want := range []time.Duration{1, 2, 4, 8, 12, 12, 12} {
		if r.count(errors.New("no head answers")); r.pause() != want*time.Second || r.stopped() {
			t.Errorf("failure %d: pause %s, stopped %t", i+1, r.pause(), r.stopped())
		}
	}
	for i := range 4 {
		r.count(&stageError{stage: plan.StageUnpack})
		if r.stopped() != (i >= 2) {
			t.Errorf("failure %d to unpack: stopped %t", i+1, r.stopped())
		}
	}
	if r.count(&stageError{stage: plan.StageHandOver}); !r.stopped() {
		t.Error("a system that cannot start is installed again")
	}
}

// failures returns the failed stages.
func (s *site) failures() []string {
	var all []string
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.reports {
		if r.Failed {
			all = append(all, strings.TrimPrefix(r.Stage, "install.")+"!")
		}
	}
	return all
}

// last is the last report.
func (s *site) last() plan.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reports[len(s.reports)-1]
}
