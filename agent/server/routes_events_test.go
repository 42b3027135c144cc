package server_test

import (
	"fmt"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
)

// TestTheFileOfEvents verifies that the table in docs/reference/events.md has the fields of an Event.
func TestTheFileOfEvents(t *testing.T) {
	const file, head = "../../docs/reference/events.md", "| field | type | meaning |\n|---|---|---|\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(text), head)
	if !ok {
		t.Fatalf("%s has no table with the columns field, type and meaning", file)
	}
	_, after, _ := strings.Cut(rest, "\n\n")
	var table strings.Builder
	for f := range reflect.TypeFor[api.Event]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		kind := map[reflect.Kind]string{reflect.Bool: "boolean", reflect.Int: "number", reflect.Int64: "number", reflect.Uint64: "number", reflect.String: "text"}[f.Type.Kind()]
		if kind == "" {
			kind = map[string]string{"Time": "time", "Addr": "IP address"}[f.Type.Name()]
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", name, kind, f.Tag.Get("doc"))
	}
	want := before + head + table.String() + "\n" + after
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := gocmp.Diff(string(text), want); diff != "" {
		t.Errorf("%s does not match the type Event: make generate\n%s", file, diff)
	}
}

// TestInvalidEventQueries verifies that a wrong parameter is refused.
func TestInvalidEventQueries(t *testing.T) {
	h := newFullHead(t)
	for query, want := range map[string]string{
		"node=node009":                   "node009",
		"mac=zz":                         "Invalid MAC address",
		"since=yesterday":                "since='yesterday' is not a time",
		"node=node001&since=2026-01-01T": "is not a time",
	} {
		if status, answer, _ := h.ask(api.RoleReader, http.MethodGet, api.PathEvents+"?"+query, ""); status == http.StatusOK || !strings.Contains(answer, want) {
			t.Errorf("%s: %d %s", query, status, answer)
		}
	}
	if status, answer, _ := h.ask(api.RoleReader, http.MethodGet, api.PathEvents+"?node=node001&since=2999-01-01T00:00:00Z", ""); status != http.StatusOK || answer != "" {
		t.Errorf("no events: %d %s", status, answer)
	}
}
