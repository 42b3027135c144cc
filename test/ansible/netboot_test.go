package ansible

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/test/internal/sitetest"
)

// TestNetbootEntry uploads files. The command luna must give them the same names.
func TestNetbootEntry(t *testing.T) {
	const program = "/usr/lib/ipxe/snponly.efi"
	s, p := newSite(t, "ansn", 1)
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "a"), 0o755))
	for _, name := range []string{"a/b", "a/.hidden", "a.cfg"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
	}
	entry := map[string]any{"name": "tool", "efi": program, "files": dir, "after": "osimage"}
	results := p.playTasks([]map[string]any{
		{"luna_cluster": map[string]any{"frontend_address": s.Heads[0].Addr.String()}},
		{"luna_netboot": entry, "check_mode": true},
		{"luna_netboot": entry},
		{"luna_netboot": entry},
	})
	for i, r := range results {
		if r.Failed || r.Changed != (i < 3) {
			t.Errorf("task %d: %s", i, r.words())
		}
	}
	if object := results[3].Object; object["ready"] != true {
		t.Errorf("the head lacks files: %v", object)
	}
	before := sitetest.Luna(t, s, "export")
	sitetest.Luna(t, s, "netboot", "set", "tool", "efi="+program, "files="+dir)
	if after := sitetest.Luna(t, s, "export"); after != before {
		t.Errorf("luna changes the entry of the module:\n%s\n%s", before, after)
	}
}
