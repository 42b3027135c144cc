package cli

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/clustervision/luna/internal/formats/e94f7f4"
	"github.com/clustervision/luna/internal/text/bounded"
	"github.com/clustervision/luna/inventory"
)

// maxHeadStatus limits the answer that checkRelease reads, in bytes.
const maxHeadStatus = 16 << 20

// checkRelease refuses a request to a head of release e94f7f4. Such a head ignores unknown parameters, for example the role of
// a credential, and its answers lack fields. A backup is possible, because the migration needs a backup.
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
	if json.Unmarshal(b, &head) == nil && head.Format == e94f7f4.Format {
		return inventory.Errorf(inventory.KindRefused, "head", head.Name, "head '%s' runs release e94f7f4 of Luna, and this program can only make a backup there: use the program luna of that release, or migrate the cluster as docs/from-e94f7f4.md describes", head.Name)
	}
	t.checked.Store(true)
	return nil
}
