package server_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// TestClientReturnsErrorsOfHead verifies that the client returns the kind and the text of an error from the head.
func TestClientReturnsErrorsOfHead(t *testing.T) {
	h := newEmptyHead(t)
	srv := httptest.NewServer(h.Agent)
	defer srv.Close()
	c := &api.Client{HTTP: srv.Client(), Base: srv.URL}

	_, err := c.Cluster(t.Context())
	if e := inventory.AsError(err); e.Kind != inventory.KindNotFound || e.Error() != "Object 'general' of type 'cluster' does not exist" {
		t.Errorf("cluster before init: %#v", e)
	}
	if _, err := c.Init(t.Context(), map[string]any{"frontend_address": "10.30.255.254"}); inventory.AsError(err).Kind != inventory.KindDenied {
		t.Errorf("init from afar: %v", err)
	}
	h.role = api.RoleNobody
	if _, err := c.Networks(t.Context()); inventory.AsError(err).Kind != inventory.KindDenied {
		t.Errorf("without a certificate: %v", err)
	}
	h.role = api.RoleAdmin
	resp, err := srv.Client().Post(srv.URL+"/v1/networks/n", "application/json", strings.NewReader(`{"network":"10.30.0.0/16","colour":1}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := errorIn(t, resp); !strings.Contains(err.Error(), "colour") {
		t.Errorf("unknown member: %v", err)
	}
}

func TestOpenAPIIsServed(t *testing.T) {
	srv := httptest.NewServer(newEmptyHead(t).Agent)
	defer srv.Close()
	resp, err := srv.Client().Get(srv.URL + "/v1/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		t.Fatalf("GET /v1/openapi.json: %s", resp.Status)
	}
}

// errorIn decodes the error in an answer.
func errorIn(t *testing.T, resp *http.Response) (e *inventory.Error) {
	t.Helper()
	if err := json.NewDecoder(resp.Body).Decode(&e); err != nil {
		t.Fatal(err)
	}
	return e
}

// request sends a request to the head, and returns the error.
func (h *head) request(t *testing.T, method, path, body string, header map[string]string) *inventory.Error {
	t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for k, v := range header {
		r.Header.Set(k, v)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return errorIn(t, w.Result())
}

// TestRequestLimits verifies the limits for the size of a request, the number of JSON values and the length of
// names.
func TestRequestLimits(t *testing.T) {
	h := newEmptyHead(t)
	const limit = "at most 64 MB and 2000000 values"
	for name, tc := range map[string]struct{ method, path, body, want string }{
		"many values":        {"POST", "/v1/groups/g", "[" + strings.Repeat("{},", 1_000_000) + "{}]", limit},
		"many empty nodes":   {"POST", "/v1/document", `{"luna":1,"nodes":{` + strings.Repeat(`"a":{},`, 1_000_001) + `"a":{}}}`, "at most 300000 objects"},
		"many tags":          {"POST", "/v1/document", `{"nodes":{"a":{"tags":[` + strings.Repeat("1,", 6_000_000), "at most 64 MB and 6000000 values"},
		"deep lists":         {"POST", "/v1/groups/g", strings.Repeat("[", 51), "too deep: at most 50 levels"},
		"blank in a number":  {"POST", "/v1/document", `{"luna":1,"cluster":{"replicas": 1  2}}`, "invalid character '2'"},
		"a text full of '{'": {"POST", "/v1/document", `{"luna":1,"cluster":{"comment":"` + strings.Repeat("{", 2_000_001) + `"}}`, "does not exist"},
		"a long name":        {"POST", "/v1/nodes/" + strings.Repeat("a", 60_000) + "[1-99999]", `{"group":"g"}`, "more than 63 characters"},
	} {
		if e := h.request(t, tc.method, tc.path, tc.body, nil); !strings.Contains(e.Text, tc.want) {
			t.Errorf("%s: got %.200s, want %s", name, e.Text, tc.want)
		}
	}
}

// TestLastValueOfKeyCounts verifies that a request may repeat a key, as in all releases.
func TestLastValueOfKeyCounts(t *testing.T) {
	h := newEmptyHead(t)
	const repeated = `{"object":"colour","object":"node","name":"a","newname":"b"}`
	const plain = `{"object":"node","name":"a","newname":"b"}`
	got, want := h.request(t, "POST", "/v1/rename", repeated, nil), h.request(t, "POST", "/v1/rename", plain, nil)
	if got.Text != want.Text || !strings.Contains(want.Text, "does not exist") {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestCrossSiteRequestsAreRefused verifies that web pages of foreign sites cannot use the API. A browser sends the
// client certificate with the requests of every page.
func TestCrossSiteRequestsAreRefused(t *testing.T) {
	h := newEmptyHead(t)
	for site, refused := range map[string]bool{"cross-site": true, "same-origin": false} {
		e := h.request(t, "POST", "/v1/log/1/undo", "", map[string]string{"Sec-Fetch-Site": site, "Content-Type": "text/plain"})
		if (e.Kind == inventory.KindDenied) != refused {
			t.Errorf("%s: %v", site, e)
		}
	}
}

// A caller without a certificate must not be able to fill the memory of a head.
func TestAdmissionIsReadOnlyUpToItsLimit(t *testing.T) {
	h := newEmptyHead(t)
	h.role = api.RoleNobody
	body := strings.NewReader(strings.Repeat(" ", 4<<20))
	r := httptest.NewRequest("POST", api.PathAdmissions, body)
	r.Header.Set("Content-Type", "application/json")
	r.ContentLength = -1
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if read := body.Size() - int64(body.Len()); w.Code != http.StatusRequestEntityTooLarge || read > 128<<10 {
		t.Errorf("the head has read %d bytes, and answers %d: %s", read, w.Code, w.Body)
	}
}
