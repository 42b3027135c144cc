package bugreport

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/clustervision/luna/node/state"
)

func TestBadSourcesOfAReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), Timeout)
		defer cancel()
		d := NewDraft()
		d.Add("hangs", func() (any, error) { return <-t.Context().Done(), nil })
		d.Add("panics", func() (any, error) { panic("bug") })
		d.Add("text", func() (any, error) { return strings.Repeat("x", 2*maxFile), nil })
		d.Add("list", func() (any, error) { return make([]int, 5000), nil })
		nodes := d.NodesOf(make([]state.NodeState, 100), true)
		r := Of(d.Wait(ctx))
		if len(r.Missing) != 4 || len(nodes) != maxNodes || len(r.Files["text"]) != maxFile+1 || !strings.Contains(r.Files["list"], `"left_out": 4000`) {
			t.Errorf("%d nodes, %d bytes, missing: %v", len(nodes), len(r.Files["text"]), r.Missing)
		}
	})
}
