package agent_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
)

// TestUnknownExclusions verifies that each route with a selection warns, and that the answer to a change repeats the warning.
func TestUnknownExclusions(t *testing.T) {
	h := headWithFiles(t)
	transport := h.Client.HTTP.Transport.(*http.Transport).Clone()
	t.Cleanup(transport.CloseIdleConnections)
	// send returns the warnings in the two headers and in the body. SEL in the route stands for the selection.
	send := func(client http.Header, route, selection string) (warning, stale string, inBody []string) {
		method, path, _ := strings.Cut(strings.Replace(route, "SEL", url.QueryEscape(selection), 1), " ")
		r, err := http.NewRequestWithContext(t.Context(), method, api.SocketBase+path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = client.Clone()
		r.Header.Set("Content-Type", "application/json")
		answer, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		b, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		var w api.Written
		_ = json.Unmarshal(b, &w) // other answers have no warnings
		return answer.Header.Get("Luna-Warning"), answer.Header.Get(api.StaleHeader), w.Warnings
	}
	const (
		typo     = "there is no node 'nn2', so this name excludes nothing"
		code     = "unknown-exclusion: "
		change   = "PATCH /v1/nodes/SEL?dry_run=true"
		list     = "GET /v1/nodes?names=SEL"
		redeploy = "GET /v1/nodes/SEL/deployment"
		sync     = "POST /v1/nodes/SEL/sync"
	)
	curl := http.Header{"User-Agent": {"curl/8"}}
	for _, route := range []string{
		change, list, redeploy, sync, "DELETE /v1/nodes/SEL?dry_run=true", "POST /v1/nodes/SEL/reinstall", "POST /v1/nodes/SEL/netboot",
		"POST /v1/nodes/SEL/power", "GET /v1/nodes/SEL/bmc", "GET /v1/turns/SEL", "GET /v1/states?names=SEL", "GET /v1/events?node=SEL",
	} {
		if warning, stale, _ := send(curl, route, "%g,-nn2"); warning != code+typo || stale != "" {
			t.Errorf("%s: the warning is %q, and %q is stale", route, warning, stale)
		}
	}
	for selection, want := range map[string]string{
		"%g,-n2": "", "%g&n[1-9]": "", "%g,-%gone": "", "%g,-n2*": "", "%g,-x*,-nn2": "", "%g,-n[": "",
		"%g!nn2!nn2":         code + typo,
		"%g,-n[2,22],-n23":   code + "there are no nodes 'n[22-23]', so these names exclude nothing",
		"%g,-n[2-50000]":     code + "there are no nodes 'n[3-50000]', so these names exclude nothing",
		"%g,-a\x01":          code + "there is no node 'a\ufffd', so this name excludes nothing",
		"%g,-5254.0000.000c": code + "there is no node '5254.0000.000c', so this name excludes nothing",
	} {
		if warning, _, _ := send(curl, list, selection); warning != want {
			t.Errorf("%q: the warning is %q, want %q", selection, warning, want)
		}
	}

	if _, _, inBody := send(curl, change, "%g,-nn2"); !slices.Equal(inBody, []string{typo}) {
		t.Errorf("the answer to a change has the warnings %q", inBody)
	}
}
