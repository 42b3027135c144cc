package settings

import (
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestFIPS(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"osimages":{"stored":{"path":"/s","kernopts":"fips=1"},"module":{"path":"/m","kernopts":"fips=1","dracutmodules":"fips"}}`))
	for _, tt := range []struct {
		change string
		mode   inventory.Mode
		want   string
	}{
		{`"o":{"kernopts":"quiet"}`, inventory.ModeChange, ""},
		{`"o":{"kernopts+":"fips=1"}`, inventory.ModeChange, "refused: osimage 'o' cannot use fips=1"},
		{`"o":{"kernopts":"fips=1","dracutmodules+":"fips"}`, inventory.ModeChange, ""},
		{`"module":{"dracutmodules-":"fips"}`, inventory.ModeChange, "refused: osimage 'module' cannot use fips=1"},
		{`"new":{"path":"/n","kernopts":"fips=1"}`, inventory.ModeAdd, "refused: osimage 'new' cannot use fips=1"},
		{`"new":{"path":"/n","kernopts":"fips=1"}`, inventory.ModeApply, "osimage 'new' cannot use fips=1"},
		{`"stored":{"kernopts":"fips=1 quiet"}`, inventory.ModeApply, ""},
	} {
		got := review(t, m, document(t, tt.mode, `"osimages":{`+tt.change+`}`))
		if !strings.HasPrefix(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestRootAndScripts(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"osimages":{"plain":{"path":"/p"}},
		"groups":{"disk":{"osimage":"o","partscript":"mount /dev/sda1 /sysroot"},"memory":{"osimage":"plain","root":"tmpfs"}}`))
	store(t, m, inventory.PublishVersion{OSImage: "plain", Head: "h1", Version: inventory.ImageVersion{ID: "1123456789abcdef", NoShell: true}})
	for change, want := range map[string]string{
		`"disk":{"root":"tmpfs"}`:                            "does not run",
		`"disk":{"root":"script"}`:                           "",
		`"disk":{"partscript":""}`:                           "nothing mounts the root",
		`"disk":{"osimage":"plain"}`:                         "has no dracut",
		`"memory":{"partscript":"mount /dev/sda1 /sysroot"}`: "does not run",
		`"memory":{"postscript":"date"}`:                     "has no dracut",
		`"memory":{"root":"tmpfs"}`:                          "",
		`"new":{"osimage":"plain"}`:                          "",
		`"new":{"osimage":"o","partscript":"true"}`:          "",
	} {
		got := review(t, m, document(t, "", `"groups":{`+change+`}`))
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

// TestNewVersion verifies that a build prints what the status lists afterwards.
func TestNewVersion(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"groups":{"g":{"postscript":"date","interfaces":{"ib0":{"params":"CONNECTED_MODE=yes"}}}}`))
	v := inventory.ImageVersion{ID: "1123456789abcdef", NoShell: true, NetworkManagers: []string{"netplan"}}
	o, _ := m.View().OSImage("o")
	warnings := OfVersion(m.View(), o.ID, v)
	store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: v})
	if status := stored(m.View()); len(warnings) != 2 || !slices.Equal(warnings, status) {
		t.Errorf("the pack prints %q, and the status %q", warnings, status)
	}
}
