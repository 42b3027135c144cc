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

// TestNothingDisappears looks in the present source for each name that the manual of the last release has. removed.txt lists
// the exceptions.
func TestNothingDisappears(t *testing.T) {
	for kind, surface := range map[string]struct {
		list    func(t *testing.T, source string) []string
		tool    []string // prints the version of the tool that list uses, or the tool itself
		example string
	}{
		"commands": {commands, []string{"cat", "testdata/commands.go"}, "luna agent --data-dir, needs a value: true"},
		"routes":   {routes, []string{"go", "list", "-m", "go.yaml.in/yaml/v3"}, "./v1/nodes.get.responses.200.content.application/json.schema.items.properties.localboot.type=boolean"},
		"tags":     {outputTags, []string{"grep", "--version"}, `json:"behind`},
		"ansible":  {ansibleOptions, []string{"env", "LC_ALL=C.UTF-8", "ansible-doc", "--version"}, "module.clustervision.luna.luna_node.doc.options.localboot"},
		"metrics":  {metrics, []string{"go", "version"}, "luna_raft_term"},
	} {
		t.Run(kind, func(t *testing.T) {
			commit := release.Newest().Commit
			file := release.Result(t, commit, cacheKey(t, surface.tool...), func(file string) {
				names, err := json.Marshal(surface.list(t, release.Source(t, commit)))
				must(t, err)
				must(t, os.WriteFile(file, names, 0o644))
			})
			var was []string
			must(t, json.Unmarshal([]byte(readFile(t, file)), &was))
			if !slices.Contains(was, surface.example) {
				t.Fatalf("the %d names of the release lack %q", len(was), surface.example)
			}
			checkKept(t, kind, was, surface.list(t, release.Root(t)))
		})
	}
}

// cacheKey returns the key for the results of a test about releases. The key changes with this file, and with the output of a
// command that identifies the tool.
func cacheKey(t *testing.T, tool ...string) string {
	t.Helper()
	return t.Name() + readFile(t, "surface_test.go") + release.Run(t, ".", tool...)
}

// checkKept reports the names in was that are missing in is, unless removed.txt lists them. Each line of that file must be in use.
func checkKept(t *testing.T, kind string, was, is []string) {
	t.Helper()
	lost := missing(was, is)
	for line := range strings.Lines(readFile(t, "removed.txt")) {
		pattern, isOfKind := strings.CutPrefix(strings.TrimSpace(line), kind+" ")
		if !isOfKind {
			continue
		}
		removed := regexp.MustCompile(pattern).MatchString
		if !slices.ContainsFunc(lost, removed) {
			t.Errorf("removed.txt lists %s, but no such name has disappeared", pattern)
		}
		lost = slices.DeleteFunc(lost, removed)
	}
	for _, name := range lost {
		t.Errorf("the last release has %s: keep it, or list it in removed.txt, and write the upgrade step into the changelog", name)
	}
}

// missing returns the sorted names in was that are not in is.
func missing(was, is []string) []string {
	slices.Sort(was)
	slices.Sort(is)
	return slices.DeleteFunc(slices.Compact(was), func(name string) bool {
		_, isKept := slices.BinarySearch(is, name)
		return isKept
	})
}

func readFile(t *testing.T, parts ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(parts...))
	must(t, err)
	return string(b)
}

// commands returns the commands and flags, which include the keys of agent.yaml. Aliases and hidden ones count only if the manual
// of the last release has their spellings.
func commands(t *testing.T, source string) (names []string) {
	files := release.Overlay(t, source, map[string]string{"cmd/luna/zz_commands.go": readFile(t, "testdata", "commands.go")})
	manual := spellingsInManual(t)
	isUndocumented := func(spelling string) bool { return !manual[spelling] }
	for line := range strings.Lines(release.Run(t, source, "go", "run", "-trimpath", "-overlay", files, "./cmd/luna")) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if !slices.ContainsFunc(fields[1:], isUndocumented) {
			names = append(names, fields[0])
		}
	}
	return names
}

// spellingsInManual returns the words and the pairs of words in the manual of the last release.
func spellingsInManual(t *testing.T) map[string]bool {
	source := release.Source(t, release.Newest().Commit)
	spellings := map[string]bool{}
	previous := ""
	for word := range strings.FieldsSeq(release.Run(t, source, "grep", "-rhoE", "--include=*.md", `[[:alnum:]_-]+`, "docs")) {
		spellings[word] = true
		spellings[previous+" "+word] = true
		previous = word
	}
	return spellings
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
	return regexp.MustCompile(`luna_\w+|Luna[A-Z]\w+`).FindAllString(readFile(t, source, "docs/reference/monitoring.md"), -1)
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
