package disks

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
)

// TestSequencesFindOldRules compiles TestSequences with one rule of an earlier release at a time. Each rule must lead to a loss of
// data, or to an installation on the wrong machine.
func TestSequencesFindOldRules(t *testing.T) {
	soak.Only(t, "compiles the package seven times")
	type edit struct{ file, now, then string }
	const orders = "../../fsm/apply_disks.go"
	for rule, edits := range map[string][]edit{
		"an undo forgets the installation": {
			{orders, "was == nil && isUndo", "false"},
			{"../../fsm/disk_status.go", "!reflect.DeepEqual(remains, inventory.Status{Node: n.ID})", "!reflect.DeepEqual(remains, remains)"},
		},
		"only a report ends an order": {{"losses.go", "done == 0 || p.Request > done", "true"}},
		"a restore keeps the orders":  {{orders, "distrust(tx, n)\n", "_ = n\n"}},
		"a new card installs":         {{"losses.go", "p.Request > 0 && !p.KeepSystem", "p.Request > 0 && !p.KeepSystem || p.Moved"}},
		"a token names only the node": {
			{"../../boot/handler.go", "t.Machine != inv.StoredStatus(n.ID).Machine", "false"},
			{"../../boot/token.go", "Card: booted}", `Card: ""}`},
		},
		"advice names only the mount point": {
			{"losses.go", "l.refusal.add(&l.refusal.others,", "l.refusal.addLoss([]string{mount}, nil,"},
			{"advice.go", "lost == nil", "true"},
		},
		"scratch needs no order": {{"losses.go", "isInstalled && !replaces(l.plan)", "isInstalled && !replaces(l.plan) && l.hasRoot"}},
	} {
		t.Run(rule, func(t *testing.T) {
			dir := t.TempDir()
			replaced := map[string]string{}
			for _, e := range edits {
				source, err := os.ReadFile(e.file)
				must(t, err)
				if strings.Count(string(source), e.now) != 1 {
					t.Fatalf("%s does not have %q once", e.file, e.now)
				}
				replaced[e.file] = filepath.Join(dir, filepath.Base(e.file))
				must(t, os.WriteFile(replaced[e.file], []byte(strings.Replace(string(source), e.now, e.then, 1)), 0o600))
			}
			overlay, err := json.Marshal(map[string]any{"Replace": replaced})
			must(t, err)
			file := filepath.Join(dir, "overlay.json")
			must(t, os.WriteFile(file, overlay, 0o600))
			cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", file, ".", "-run", "TestSequences$", "-rapid.nofailfile", "-rapid.shrinktime=5s")
			cmd.Env = append(cmd.Environ(), "LUNA_SOAK=") // the sequences of make test must be sufficient
			out, _ := cmd.CombinedOutput()
			loss := regexp.MustCompile(`failed after .* (without an order|by following the advice|is not its machine)`).Find(out)
			if loss == nil {
				t.Fatalf("the test finds no loss:\n%s", out)
			}
			t.Logf("%s: %s", loss, regexp.MustCompile(`== .*`).FindAll(out, -1))
		})
	}
}
