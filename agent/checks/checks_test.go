package checks

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func patch[T any](t *testing.T, text string) (p inventory.Patch[T]) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFIPS(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.OSImage{ID: 1, Name: "plain"})
	tx.Put(&inventory.OSImage{ID: 2, Name: "stored", OSImageSettings: inventory.OSImageSettings{KernOpts: "fips=1"}})
	tx.Put(&inventory.OSImage{ID: 3, Name: "module", OSImageSettings: inventory.OSImageSettings{KernOpts: "fips=1", DracutModules: "fips"}})
	inv := tx.Commit(1)
	for _, tt := range []struct {
		name, change string
		mode         inventory.Mode
		refused      bool
	}{
		{"plain", `{"kernopts": "quiet"}`, inventory.ModeChange, false},
		{"plain", `{"kernopts+": "fips=1"}`, inventory.ModeChange, true},
		{"plain", `{"kernopts": "fips=1", "dracutmodules+": "fips"}`, inventory.ModeChange, false},
		{"module", `{"dracutmodules-": "fips"}`, inventory.ModeChange, true},
		{"new", `{"kernopts": "fips=1"}`, inventory.ModeAdd, true},
		{"new", `{"kernopts": "fips=1"}`, inventory.ModeApply, false},
		{"stored", `{"kernopts": "fips=1"}`, inventory.ModeApply, false},
	} {
		err := fips(inv, tt.name, patch[inventory.OSImageSettings](t, tt.change), tt.mode)
		if tt.refused != (err != nil) || err != nil && !strings.Contains(err.Error(), "self-tests") {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestUnusedPartScript(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Group{ID: 1, Name: "disk", GroupSettings: inventory.GroupSettings{PartScript: new("mount /dev/sda1 /sysroot")}})
	tx.Put(&inventory.Group{ID: 2, Name: "memory", GroupSettings: inventory.GroupSettings{Root: new("tmpfs"), PartScript: new(inventory.DefaultPartScript)}})
	inv := tx.Commit(1)
	for _, tt := range []struct {
		name, change string
		warns        bool
	}{
		{"disk", `{"root": "tmpfs"}`, true},
		{"disk", `{"root": "script"}`, false},
		{"memory", `{"partscript": "mount /dev/sda1 /sysroot"}`, true},
		{"memory", `{"root": "tmpfs"}`, false},
		{"new", `{"root": "tmpfs"}`, false},
		{"new", `{"partscript": "true"}`, false},
	} {
		got := strings.Join(groupNotice(inv, tt.name, patch[inventory.GroupSpec](t, tt.change)), "")
		if strings.Contains(got, "root=script") != tt.warns {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
