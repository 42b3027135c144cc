package agent_test

import (
	"encoding/json"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestADocumentWithABadZone: a document with invalid zone lines is refused, and a document without zone lines
// is accepted.
func TestADocumentWithABadZone(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	apply := func(text string) error {
		_, err := h.Client.Apply(t.Context(), json.RawMessage(text), "")
		return err
	}
	if err := apply(`{"luna":1,"networks":{"n":{"network":"10.77.0.0/24","include":"www IN A"}}}`); err == nil || !strings.Contains(err.Error(), "include of network 'n'") {
		t.Errorf("got %v, want a word about the include", err)
	}
	for _, text := range []string{
		`{"luna":1,"networks":{"n":{"network":"10.77.0.0/24","include":"www IN A 10.77.0.9"}}}`,
		`{"luna":1,"networks":{"n":{"comment":"x"}}}`,
		`{"luna":1,"networks":{"n":{"include":null}}}`,
	} {
		if err := apply(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestChangedZones: the head marks the zone files with differences from the files on disk, before and after a
// write.
func TestChangedZones(t *testing.T) {
	t.Parallel()
	h, dir := agenttest.Mesh(t, 1)[0], t.TempDir()
	differ := func(write bool) (changed []string) {
		t.Helper()
		zones, err := h.Client.Zones(t.Context(), write)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range zones.Files {
			if f.Changed {
				changed = append(changed, filepath.Base(f.Path))
			}
		}
		return changed
	}
	zoneDir, include, away, other := dir, filepath.Join(dir, "zones.conf"), filepath.Join(dir, "away"), "other"
	h.Do(t, kit.AddNetwork{Name: "n", Prefix: netip.MustParsePrefix("10.77.0.0/24")}, kit.ChangeCluster{NamedZoneDir: &away, NamedIncludeFile: &include})
	if got := differ(false); got != nil {
		t.Errorf("without the directory %v would be written", got)
	}
	h.Do(t, kit.ChangeCluster{NamedZoneDir: &zoneDir})
	all := "n.luna.zone 0.77.10.in-addr.arpa.luna.zone zones.conf"
	if before, written := strings.Join(differ(false), " "), strings.Join(differ(true), " "); before != all || written != all {
		t.Errorf("before the first time %s would change, and then %s did, want %s", before, written, all)
	}
	h.Do(t, kit.AddBMCSetup{Name: "b"}) // which is no business of the zones
	if got := differ(false); got != nil {
		t.Errorf("what is in place would change: %v", got)
	}
	h.Do(t, kit.ChangeNetwork{Name: "n", NSHostname: &other})
	if got := strings.Join(differ(true), " "); got != "n.luna.zone 0.77.10.in-addr.arpa.luna.zone" {
		t.Errorf("another name server changes %s", got)
	}
}
