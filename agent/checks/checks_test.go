package checks

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clustervision/luna/fsm"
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

func TestGroupNotice(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Group{ID: 1, Name: "disk", GroupSettings: inventory.GroupSettings{PartScript: new("mount /dev/sda1 /sysroot")}})
	tx.Put(&inventory.Group{ID: 2, Name: "memory", OSImage: 3, GroupSettings: inventory.GroupSettings{Root: new("tmpfs"), PartScript: new(inventory.DefaultPartScript)}})
	tx.Put(&inventory.OSImage{ID: 3, Name: "plain"})
	tx.Put(&inventory.ImageVersion{ID: "v1", Image: 3, NoShell: true, Ready: true, Holders: []inventory.ID{4}})
	inv := tx.Commit(1)
	for _, tt := range []struct{ name, change, want string }{
		{"disk", `{"root": "tmpfs"}`, "does not run"},
		{"disk", `{"root": "script"}`, ""},
		{"disk", `{"partscript": ""}`, "nothing mounts the root"},
		{"disk", `{"osimage": "plain"}`, "has no dracut"},
		{"memory", `{"partscript": "mount /dev/sda1 /sysroot"}`, "does not run"},
		{"memory", `{"postscript": "date"}`, "has no dracut"},
		{"memory", `{"root": "tmpfs"}`, ""},
		{"new", `{"osimage": "plain"}`, ""},
		{"new", `{"partscript": "true"}`, ""},
	} {
		got := strings.Join(groupNotice(inv, tt.name, patch[inventory.GroupSpec](t, tt.change)), "")
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestLayoutFromAnyEditor(t *testing.T) {
	const want = "- raid: 1\n  count: 2"
	for _, text := range []string{want, want + "\n", "\ufeff- raid: 1\r\n  count: 2\r\n\r\n"} {
		group := inventory.Given(inventory.GroupSpec{GroupSettings: inventory.GroupSettings{Disks: &text}})
		document := inventory.Document{Luna: inventory.DocumentVersion, Groups: inventory.Objects[inventory.GroupSpec]{"compute": group}}
		c, err := New(t.TempDir(), fsm.New()).Prepare(t.Context(), inventory.Apply{Document: document})
		if err != nil {
			t.Fatal(err)
		}
		if got := *c.(inventory.Apply).Document.Groups["compute"].Value.Disks; got != want {
			t.Errorf("the stored layout is %q", got)
		}
	}
}
