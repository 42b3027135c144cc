package e94f7f4_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/agenttest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sample(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return b
}

func parse[T any](t *testing.T, b []byte) (v T) {
	t.Helper()
	must(t, json.Unmarshal(b, &v))
	return v
}

func untar(t *testing.T, name, dir string, members ...string) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	args := append([]string{"xzf", filepath.Join("testdata", name), "-C", dir}, members...)
	if out, err := exec.CommandContext(t.Context(), "tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// ask sends a request, verifies the status, and returns the answer.
func ask(t *testing.T, h *agenttest.Head, method, path, body string, status int) []byte {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, h.Base+path, strings.NewReader(body))
	must(t, err)
	r.Header.Set("Content-Type", "application/json")
	resp, err := h.HTTP.Do(r)
	must(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode != status {
		t.Errorf("%s %s %s: status %d, want %d: %s", method, path, body, resp.StatusCode, status, b)
	}
	return b
}

// arrived verifies that each value of e94f7f4 is in a present answer. Only seed_seconds is dropped, and ranges, empty scripts
// and the states of versions have another form.
func arrived(t *testing.T, path string, old, now any) {
	t.Helper()
	fields, isObject := old.(map[string]any)
	list, isList := old.([]any)
	switch {
	case strings.HasSuffix(path, ".seed_seconds"), strings.HasSuffix(path, "script") && old == "" && now == nil:
	case old == "boots" && strings.HasSuffix(path, ".state"):
		arrived(t, path, "promoted", now)
	case isObject && strings.HasSuffix(path, ".dhcp_range"):
		arrived(t, path, fmt.Sprint(fields["start"], "-", fields["end"]), now)
	case isObject:
		has, ok := now.(map[string]any)
		byName := strings.HasSuffix(path, "s") || strings.HasSuffix(path, ".connected") // such as nodes and interfaces
		if !ok || byName && len(has) != len(fields) {
			t.Errorf("%s is %v, was %v", path, now, old)
		}
		for name, v := range fields {
			if _, ok := has[name]; !ok && name != "seed_seconds" {
				t.Errorf("%s.%s is missing", path, name)
			}
			arrived(t, path+"."+name, v, has[name])
		}
	case isList:
		has, ok := now.([]any)
		if !ok || len(has) != len(list) {
			t.Errorf("%s is %v, was %v", path, now, old)
			return
		}
		for i, v := range list {
			arrived(t, fmt.Sprintf("%s[%d]", path, i), v, has[i])
		}
	case !reflect.DeepEqual(old, now):
		t.Errorf("%s is %#v, was %#v", path, now, old)
	}
}

// hasExport verifies that a head has all values of the sample export.
func hasExport(t *testing.T, h *agenttest.Head) {
	t.Helper()
	old := sample(t, "export.json")
	arrived(t, "export", parse[any](t, old), parse[any](t, ask(t, h, "GET", "/v1/document?secrets=true", "", 200)))
}
