package conformance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestMinority verifies that a head without quorum refuses changes and answers reads (check 78).
func TestMinority(t *testing.T) {
	l := labtest.New(t, "minority")
	s, err := site.New(t.Context(), l, programs, 3)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Mesh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, h := range s.Heads { // every head accepts changes
		d := shellAt(t, l, h).forTest(t)
		d.ok(fmt.Sprintf("luna network add -n n%d -N 10.%d.0.0 -P 16", i, 40+i), "luna cluster sync")
	}
	for _, h := range s.Heads {
		d := shellAt(t, l, h).forTest(t)
		if err := site.Until(t.Context(), 5*time.Second, "all networks are on "+h.Name, func() error {
			if out := d.ok("luna network list"); strings.Count(out, "/16") != 3 {
				return fmt.Errorf("the networks are\n%s", out)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	}
	last := shellAt(t, l, s.Heads[2]).forTest(t)
	s.Heads[0].Agent.Kill9()
	s.Heads[1].Agent.Kill9()
	r := last.run("", "luna --timeout 15s network add -n late -N 10.60.0.0 -P 16")
	if r.code != 1 || !strings.Contains(r.errs, "h1") || !strings.Contains(r.errs, "h2") {
		t.Errorf("a write without a quorum: exit code %d, want 1 and the names of the missing heads: %s", r.code, r.errs)
	}
	last.has("luna network list", "n0", "n1", "n2")
	last.lacks("luna network list", "late")
}
