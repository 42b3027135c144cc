package upgrade

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab/labtest"
)

// newFormat is the format of the next release.
const newFormat = inventory.FormatVersion + 1

// next tells whether a test has built the programs of the next release, which all tests share.
var next struct {
	mu    sync.Mutex
	built bool
}

// nextPrograms returns the directory with the programs of the next release. The first call builds them.
// The directory stays, so that Go links the programs only after a change.
func nextPrograms(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(release.Root(t), ".cache", "tests", "next")
	next.mu.Lock()
	defer next.mu.Unlock()
	if !next.built {
		buildNext(t, dir)
		next.built = true
	}
	return dir
}

// buildAll builds the programs of all releases and of the next release. A test calls it before it becomes parallel, so that
// the compiler does not run beside the heads of another test.
func buildAll(t *testing.T) {
	t.Helper()
	labtest.RequireRoot(t)
	nextPrograms(t)
	for _, r := range release.All {
		release.Programs(t, r.Commit)
	}
}

// buildNext builds the next release into a directory. The next release is this source with the next format and with
// typical changes: new fields, a new choice, a stricter rule, another default and a new command.
func buildNext(t *testing.T, dir string) {
	t.Helper()
	root, files := release.Root(t), map[string]string{}
	field := func(name, key string) string {
		return fmt.Sprintf("$0\n%s *string `json:%q since:\"%d\" doc:\"new field\"`", name, key, newFormat)
	}
	for _, change := range []struct{ file, old, new string }{
		{"inventory/format.go", fmt.Sprint("const FormatVersion = ", inventory.FormatVersion), fmt.Sprint("const FormatVersion = ", newFormat)},
		{"inventory/object.go", "type NodeSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object.go", "type ClusterSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object.go", "type OSImageSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object.go", "type GroupSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_network.go", "type NetworkSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_device.go", "type BMCSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_device.go", "type SwitchSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_account.go", "type AccountSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_file.go", "type FileSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_netboot.go", "type NetbootSettings struct {", field("NextTag", "next_tag")},
		{"inventory/object_device.go", `choices:"md5`, fmt.Sprint("$0 next@", newFormat)},
		{"inventory/object.go", "type Status struct {", field("NextFact", "next_fact")},
		{"inventory/head.go", "type Head struct {", field("NextRack", "next_rack")},
		{"inventory/interface_type.go", "type InterfaceSettings struct {", field("NextZone", "next_zone")},
		{"inventory/object.go", `json:"port" maxLength:"255"`, `json:"port" maxLength:"8"`},
		{"inventory/object.go", "NodeSettings{SetupBMC: true", "$0, Service: true"},
		{"inventory/command.go", "var since = map[string]int{", fmt.Sprintf(`$0"change-head": %d, `, newFormat)}, // luna head drain
	} {
		text := cmp.Or(files[change.file], readFile(t, root, change.file))
		if !strings.Contains(text, change.old) {
			t.Fatalf("%s has no %q", change.file, change.old)
		}
		files[change.file] = strings.Replace(text, change.old, strings.ReplaceAll(change.new, "$0", change.old), 1)
	}
	// Two parts of the soak can build at the same time. With the lock, the second one finds the complete program.
	release.Run(t, root, "flock", root, "go", "build", "-trimpath", "-overlay", release.Overlay(t, root, files), "-ldflags", "-s -w -X main.version=next", "-o", dir+"/", "./cmd/luna")
	release.Run(t, dir, "ln", "-sfr", filepath.Join(root, "bin", "luna-install"), "luna-install")
}
