package fsm_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestRecordedLogsAreComplete verifies that the recorded logs of a format have each of its commands, and a value in each field
// that the format has added to a command.
func TestRecordedLogsAreComplete(t *testing.T) {
	for format := firstObjectFormat; format <= inventory.FormatVersion; format++ {
		used := usedPaths(t, format)
		earlier := commandPaths(t, format-1)
		for _, path := range commandPaths(t, format) {
			verb, _, _ := strings.Cut(path, ".")
			if !used[verb] {
				t.Errorf("no log of format %d has the command %s: add a story", format, verb)
			} else if !used[path] && !slices.Contains(earlier, path) {
				t.Errorf("no log of format %d has a value for %s: add a story", format, path)
			}
		}
	}
}

// commandPaths returns the fields of the commands of a format, from the list of inventory.TestStoredFields. A path has the verb
// and the names of fields, and a star for the key of a map: apply.document.nodes.*.bmc_of.
func commandPaths(t *testing.T, format int) (paths []string) {
	list, err := os.ReadFile(fmt.Sprintf("../inventory/testdata/format%d.txt", format))
	if err != nil {
		t.Fatal(err)
	}
	options := regexp.MustCompile(`,omit(empty|zero)|\(\w+:"[^"]*"\)|\?|\[\]`)
	keys := regexp.MustCompile(`\[\w+\]`)
	for line := range strings.Lines(options.ReplaceAllString(string(list), "")) {
		if words := strings.Fields(line); words[0] == "command" {
			paths = append(paths, keys.ReplaceAllString(words[1], ".*"))
		}
	}
	return paths
}

// usedPaths returns the verbs, and the paths with a value, in the recorded commands of a format.
func usedPaths(t *testing.T, format int) map[string]bool {
	isMap := map[string]bool{}
	for _, path := range commandPaths(t, format) {
		for i := range path {
			if strings.HasPrefix(path[i:], ".*") {
				isMap[path[:i]] = true
			}
		}
	}
	used := map[string]bool{}
	var add func(path string, value any)
	add = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, member := range value {
				if isMap[path] {
					key = "*"
				}
				add(path+"."+key, member)
			}
		case []any:
			for _, element := range value {
				add(path, element)
			}
		default:
			if !slices.Contains([]any{nil, "", false, 0.0, "0001-01-01T00:00:00Z"}, value) {
				used[path] = true
			}
		}
	}
	for _, file := range []string{logFile(format), storyFile(format), objectFile(format)} {
		for _, entry := range readLogs(t, file) {
			var e struct {
				V       int
				Type    string
				Command any
			}
			if err := json.Unmarshal(entry.Data, &e); err != nil {
				t.Fatal(err)
			}
			if e.V == format {
				used[e.Type] = true
				add(e.Type, e.Command)
			}
		}
	}
	return used
}
