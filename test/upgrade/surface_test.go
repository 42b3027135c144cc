package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/test/internal/release"
)

// TestNothingDisappears looks for each public name of each release in the present source.
func TestNothingDisappears(t *testing.T) {
	for name, surface := range map[string]struct {
		list    func(t *testing.T, source string) []string
		tool    []string // prints the version of the tool that list uses, or the tool itself
		example string
	}{
		"commands, flags and keys of agent.yaml": {commands, []string{"cat", "testdata/commands.go"}, "luna agent --data-dir, needs a value: true"},
		"routes and their fields":                {routes, []string{"go", "list", "-m", "go.yaml.in/yaml/v3"}, "./v1/nodes.get.responses.200.content.application/json.schema.items.properties.localboot.type=boolean"},
		"output fields of the CLI":               {outputTags, []string{"grep", "--version"}, `json:"behind`},
		"Ansible options":                        {ansibleOptions, []string{"env", "LC_ALL=C.UTF-8", "ansible-doc", "--version"}, "module.clustervision.luna.luna_node.doc.options.localboot"},
		"metrics and alerts":                     {metrics, []string{"go", "version"}, "luna_raft_term"},
	} {
		t.Run(name, func(t *testing.T) {
			is := surface.list(t, release.Root(t))
			key := cacheKey(t, surface.tool...)
			release.Each(t, func(t *testing.T, r release.Release) {
				file := release.Result(t, r.Commit, key, func(file string) {
					names, err := json.Marshal(surface.list(t, release.Source(t, r.Commit)))
					must(t, err)
					must(t, os.WriteFile(file, names, 0o644))
				})
				var was []string
				must(t, json.Unmarshal([]byte(readFile(t, file)), &was))
				if !slices.Contains(was, surface.example) {
					t.Fatalf("the %d names of the release lack %q", len(was), surface.example)
				}
				checkKept(t, was, is)
			})
		})
	}
}

// cacheKey returns the key for the results of a test about releases. The key changes with this file, and with the output of a
// command that identifies the tool.
func cacheKey(t *testing.T, tool ...string) string {
	t.Helper()
	return t.Name() + readFile(t, "surface_test.go") + release.Run(t, ".", tool...)
}

// checkKept reports the names in was that are missing in is.
func checkKept(t *testing.T, was, is []string) {
	t.Helper()
	slices.Sort(was)
	slices.Sort(is)
	for _, name := range slices.Compact(was) {
		if _, ok := slices.BinarySearch(is, name); !ok {
			t.Errorf("the release has %s: keep it, or leave an alias", name)
		}
	}
}

func readFile(t *testing.T, parts ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(parts...))
	must(t, err)
	return string(b)
}

func commands(t *testing.T, source string) []string {
	files := release.Overlay(t, source, map[string]string{"cmd/luna/zz_commands.go": readFile(t, "testdata", "commands.go")})
	return strings.Split(release.Run(t, source, "go", "run", "-trimpath", "-overlay", files, "./cmd/luna"), "\n")
}

func routes(t *testing.T, source string) []string {
	var api struct {
		Paths      map[string]any
		Components struct{ Schemas map[string]any }
	}
	must(t, yaml.Unmarshal([]byte(readFile(t, source, "docs", "openapi.yaml")), &api))
	return describe("", api.Paths, api.Components.Schemas)
}

func outputTags(t *testing.T, source string) []string {
	return strings.Fields(release.Run(t, source, "grep", "-rhoE", "--include=*.go", "--exclude=*_test.go", `json:"\w+`, "cli"))
}

func metrics(t *testing.T, source string) []string {
	page := "docs/reference/monitoring.md"
	if _, err := os.Stat(filepath.Join(source, page)); err != nil {
		page = "docs/monitoring.md" // older releases list the metrics there
	}
	return regexp.MustCompile(`luna_\w+|Luna[A-Z]\w+`).FindAllString(readFile(t, source, page), -1)
}

func ansibleOptions(t *testing.T, source string) (names []string) {
	share := t.TempDir()
	release.Run(t, source, "ansible/install.sh", share)
	for kind, pattern := range map[string]string{"module": "plugins/modules/*.py", "inventory": "plugins/inventory/*.py", "connection": "plugins/connection/*.py", "role": "roles/*"} {
		argv := []string{"env", "LC_ALL=C.UTF-8", "ANSIBLE_COLLECTIONS_PATH=" + share + "/ansible/collections", "ansible-doc", "--json", "-t", kind}
		files, err := filepath.Glob(filepath.Join(source, "ansible", pattern))
		must(t, err)
		for _, file := range files {
			argv = append(argv, "clustervision.luna."+strings.TrimSuffix(filepath.Base(file), ".py"))
		}
		var docs any
		must(t, yaml.Unmarshal([]byte(release.Run(t, share, argv...)), &docs))
		names = append(names, describe(kind, docs, nil)...)
	}
	return names
}

// describe returns the path of every key in a tree of JSON or YAML, with the values of types, choices and aliases.
// Descriptions and limits are left out. schemas has the targets of "$ref".
func describe(at string, tree any, schemas map[string]any) []string {
	key := at[strings.LastIndexByte(at, '.')+1:]
	isField := strings.HasSuffix(at, "properties."+key) || strings.HasSuffix(at, "options."+key)
	if !isField && slices.Contains([]string{"description", "notes", "seealso", "sample", "required", "minimum", "maximum", "maxLength"}, key) {
		return nil
	}
	paths := []string{at}
	switch tree := tree.(type) {
	case map[string]any:
		if key == "parameters" && tree["in"] != nil {
			at = fmt.Sprint(at, ".", tree["in"], ".", tree["name"])
		}
		for name, child := range tree {
			if name == "$ref" {
				paths = append(paths, describe(at, schemas[path.Base(child.(string))], schemas)...)
			} else {
				paths = append(paths, describe(at+"."+name, child, schemas)...)
			}
		}
	case []any:
		for _, child := range tree {
			paths = append(paths, describe(at, child, schemas)...)
		}
	default:
		if slices.Contains([]string{"type", "enum", "choices", "aliases"}, key) {
			paths = append(paths, fmt.Sprint(at, "=", tree))
		}
	}
	return paths
}
