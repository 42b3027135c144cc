package mesh

import (
	"strings"
	"testing"
)

// TestJudge verifies that only heads outside of a majority report themselves.
func TestJudge(t *testing.T) {
	for _, tc := range []struct {
		heads, equal int
		others       []string
		damaged      bool
		want         string
	}{
		{3, 1, nil, false, ""},
		{3, 2, []string{"h3"}, false, ""},
		{3, 1, []string{"h2", "h3"}, false, "of h2, h3: run `luna leave` on 'h1'"},
		{3, 1, []string{"h2"}, false, "no majority"},
		{3, 3, nil, true, "checksum: run `luna leave` on 'h1'"},
		{1, 1, nil, true, "restart the agent"},
	} {
		err := judge("h1", tc.heads, tc.equal, tc.others, tc.damaged)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}
