package api

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/clustervision/luna/node/state"
)

func TestBadSourcesOfAReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), reportTime)
		defer cancel()
		d := newDraft()
		d.add("hangs", func() (any, error) { return <-t.Context().Done(), nil })
		d.add("panics", func() (any, error) { panic("bug") })
		d.add("text", func() (any, error) { return strings.Repeat("x", 2*reportFile), nil })
		d.add("list", func() (any, error) { return make([]int, 5000), nil })
		nodes := d.nodesOf(make([]state.NodeState, 100), true)
		r := reportOf(d.wait(ctx))
		if len(r.Missing) != 4 || len(nodes) != reportNodes || len(r.Files["text"]) != reportFile+1 || !strings.Contains(r.Files["list"], `"left_out": 4000`) {
			t.Errorf("%d nodes, %d bytes, missing: %v", len(nodes), len(r.Files["text"]), r.Missing)
		}
	})
}
