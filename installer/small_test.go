package installer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

func TestNeedsTools(t *testing.T) {
	for _, tt := range []struct {
		name string
		plan boot.Plan
		want bool
	}{
		{"no scripts", boot.Plan{}, false},
		{"default scripts", boot.Plan{PartScript: inventory.DefaultPartScript + "\n", PostScript: inventory.DefaultPostScript}, false},
		{"tmpfs with options", boot.Plan{PartScript: "mount -t tmpfs -o size=90%,mpol=interleave root /sysroot"}, false},
		{"tmpfs with a flag", boot.Plan{PartScript: "mount -t tmpfs -o noatime tmpfs /sysroot"}, true},
		{"tmpfs and a command", boot.Plan{PartScript: inventory.DefaultPartScript + "\nmodprobe zram"}, true},
		{"prescript", boot.Plan{PreScript: "date"}, true},
		{"disk", boot.Plan{PartScript: "mount /dev/sda1 /sysroot"}, true},
		{"postscript", boot.Plan{PartScript: inventory.DefaultPartScript, PostScript: "date"}, true},
		{"BMC", boot.Plan{BMC: &boot.PlanBMC{}}, false},
	} {
		if got := needsTools(tt.plan); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}

// TestBuiltinPostScript checks that the default postscript has the same effect with and without a shell.
func TestBuiltinPostScript(t *testing.T) {
	dir := t.TempDir()
	fstab := filepath.Join(dir, "etc/fstab")
	if err := os.Mkdir(filepath.Dir(fstab), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(fstab, []byte("# old\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := builtinScript(inventory.DefaultPostScript, dir)(); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(fstab)
	if want := "# old\ntmpfs   /       tmpfs    defaults        0 0\n"; err != nil || string(got) != want {
		t.Errorf("fstab has %q (%v), want %q", got, err, want)
	}
}
