package chaos

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/site"
)

// TestLostAddress verifies that luna why names an interface that is down, and no longer after the repair.
func TestLostAddress(t *testing.T) {
	t.Parallel()
	h := newMesh(t, "address").Heads[0]
	for _, state := range []string{"down", "up"} {
		must(t, h.Command(t.Context(), "ip", "link", "set", "eth0", state).Run())
		must(t, site.Until(t.Context(), time.Minute, "luna why knows that the interface is "+state, func() error {
			out, err := h.Luna(t.Context(), "why", "-o", "json") // each finding causes an error
			if out == "" || strings.Contains(out, `"head-address"`) != (state == "down") {
				return fmt.Errorf("findings %s: %w", out, err)
			}
			return nil
		}))
	}
}
