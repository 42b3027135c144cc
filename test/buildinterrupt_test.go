package test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestBuildAfterInterrupt verifies that a head accepts a build while an interrupted build is still ending.
func TestBuildAfterInterrupt(t *testing.T) {
	s := newMesh(t, "interrupt", 1)
	ctx := labtest.Context(t, 5*time.Minute)
	h := s.Heads[0]
	tree := filepath.Join(s.Lab.Dir(), "tree")
	shell(t, "", `cp -a "$1" "$2"`, labtest.SmallTree(t), tree)
	luna(t, h, "osimage", "add", "compute", "-p", tree)
	client := agenttest.Client(h.Socket())
	for attempt := range 3 {
		build, interrupt := context.WithCancel(ctx)
		started := false
		_, err := client.Build(build, "compute", api.BuildRequest{}, func(api.JobEvent) {
			started = true
			interrupt()
		})
		interrupt()
		if !started {
			t.Fatalf("pack %d did not start: %v", attempt+1, err)
		}
	}
}
