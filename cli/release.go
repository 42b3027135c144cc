package cli

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/inventory"
)

// maxHeadStatus limits the answer that checkRelease reads, in bytes.
const maxHeadStatus = 16 << 20

// checkRelease refuses a request to a head from before the previous release. It asks before the first request, because such a head
// would make a change without the parts that it does not know. A backup is possible, because an upgrade begins with one.
func (t *transport) checkRelease(r *http.Request) error {
	if r.URL.Path == "/v1/backup" || t.checked.Load() {
		return nil
	}
	probe, err := http.NewRequestWithContext(r.Context(), http.MethodGet, r.URL.Scheme+"://"+r.URL.Host+"/v1/head", nil) //nolint:gosec // the head that the user has named
	if err != nil {
		return err
	}
	resp, err := t.http.RoundTrip(probe)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := bounded.ReadAll(resp.Body, maxHeadStatus)
	if err != nil {
		return fmt.Errorf("read the status of the head: %w", err)
	}
	var head struct {
		Name   string
		Format int
	}
	isStatus := json.Unmarshal(b, &head) == nil && head.Format > 0 // otherwise the request itself gets the error
	if isStatus && head.Format < inventory.PreviousFormat {
		return oldHeadError(head.Name, head.Format)
	}
	t.checked.Store(true)
	return nil
}

func oldHeadError(name string, format int) error {
	wayOut := "stop the agents of all heads, install this release on each, and start them again"
	if format == inventory.ObsoleteFormat {
		wayOut = "its release is e94f7f4, so restore that backup on a head with this release"
	}
	return refusef("head", name, "the agent of head '%s' is older than release 2.2.0, and this luna can only make a backup there: %s (see docs/upgrade.md)", name, wayOut)
}
