package upgrade

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/internal/release"
)

// nextPrograms builds an invented next release, and returns the directory with its programs. The release is this source with
// the next format, new fields and a new choice. The directory stays, so that Go links the programs only after a change.
func nextPrograms(t *testing.T) string {
	t.Helper()
	const nextFormat = inventory.FormatVersion + 1
	root, files := release.Root(t), map[string]string{}
	field := func(name, key string) string {
		return fmt.Sprintf("$0\n%s *string `json:%q since:\"%d\" doc:\"new field\"`", name, key, nextFormat)
	}
	for _, change := range []struct{ file, old, new string }{
		{"inventory/format.go", fmt.Sprint("const FormatVersion = ", inventory.FormatVersion), fmt.Sprint("const FormatVersion = ", nextFormat)},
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
		{"inventory/object_device.go", `choices:"md5`, fmt.Sprint("$0 next@", nextFormat)},
		{"inventory/object.go", "type Status struct {", field("NextFact", "next_fact")},
		{"inventory/head.go", "type Head struct {", field("NextRack", "next_rack")},
		{"inventory/interface_type.go", "type InterfaceSettings struct {", field("NextZone", "next_zone")},
	} {
		text := cmp.Or(files[change.file], readFile(t, root, change.file))
		if !strings.Contains(text, change.old) {
			t.Fatalf("%s has no %q", change.file, change.old)
		}
		files[change.file] = strings.Replace(text, change.old, strings.ReplaceAll(change.new, "$0", change.old), 1)
	}
	dir := filepath.Join(root, ".cache", "tests", "next")
	// Two parts of the soak can build at the same time. With the lock, the second one finds the complete program.
	release.Run(t, root, "flock", root, "go", "build", "-trimpath", "-overlay", release.Overlay(t, root, files), "-ldflags", "-s -w -X main.version=next", "-o", dir+"/", "./cmd/luna")
	release.Run(t, dir, "ln", "-sfr", filepath.Join(root, "bin", "luna-install"), "luna-install")
	return dir
}
