package agent_test

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// browser is a browser with a link of `luna web`, at one head.
type browser struct {
	http   *http.Client
	base   string
	cookie *http.Cookie
}

// newBrowser opens a link at a head. The answer is 204 if the head accepts the link.
func newBrowser(t *testing.T, h *agenttest.Head, link string) (b browser, status int) {
	t.Helper()
	_, key, ok := strings.Cut(link, "/#key=")
	if !ok {
		t.Fatalf("the link has no key: %s", link)
	}
	b = browser{base: "https://" + h.API(), http: &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true,
	}}}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, b.base+"/session", nil)
	noError(t, err)
	r.Header.Set("Authorization", "Bearer "+key)
	resp, err := b.http.Do(r)
	noError(t, err)
	defer resp.Body.Close()
	for _, c := range resp.Cookies() {
		b.cookie = c
	}
	return b, resp.StatusCode
}

// send returns the status and the answer of a request with the cookie.
func (b browser) send(t *testing.T, method, path string) (status int, answer string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, b.base+path, nil)
	noError(t, err)
	if b.cookie != nil {
		r.AddCookie(&http.Cookie{Name: b.cookie.Name, Value: b.cookie.Value})
	}
	resp, err := b.http.Do(r)
	noError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	noError(t, err)
	return resp.StatusCode, string(text)
}

// TestWebPageOfLargeCluster verifies that the page gets an earlier answer only until the next change, also one at another head, and that
// no other client gets it.
func TestWebPageOfLargeCluster(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	addNodes(t, heads[0], "node001")
	heads[0].Do(t, inventory.Apply{Document: kit.Document(`{"networks": {"large": {"network": "10.64.0.0/16"}},
		"groups": {"large": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "large"}}}}}`)})
	names, err := hostlist.Expand("n[0001-1000]")
	noError(t, err)
	heads[0].Do(t, kit.AddNodes{Group: "large", Names: names})
	link, err := heads[0].Client.WebLink(t.Context())
	noError(t, err)
	b, _ := newBrowser(t, heads[1], link.URL)
	for i, path := range []string{"/v1/overview", "/v1/status", "/v1/why", "/v1/overview/nodes"} {
		_, before := b.send(t, http.MethodGet, path)
		heads[0].Do(t, kit.AddNodes{Group: "large", Names: []string{fmt.Sprint("a", i)}})
		if status, after := b.send(t, http.MethodGet, path); status != http.StatusOK || after == before {
			t.Errorf("%s answers %d, and hides the new node", path, status)
		}
	}

	var shared api.Overview
	agenttest.Eventually(t, time.Minute, "two requests share an answer", func() bool { // unless the heads have recorded something in between
		_, first := b.send(t, http.MethodGet, "/v1/overview")
		_, second := b.send(t, http.MethodGet, "/v1/overview")
		noError(t, json.Unmarshal([]byte(second), &shared))
		return first == second
	})
	resp, err := heads[1].Client.HTTP.Get(heads[1].Client.Base + "/v1/overview") //nolint:noctx // the head answers at once
	noError(t, err)
	defer resp.Body.Close()
	var own api.Overview
	noError(t, json.NewDecoder(resp.Body).Decode(&own))
	if !own.Time.After(shared.Time) {
		t.Errorf("a client of the API gets the overview of %v, and the page has that of %v", own.Time, shared.Time)
	}
}

// TestWebLinkOnlyReads sends a request to each route of the API with the cookie of a link. Only the requests of the web page are
// permitted.
func TestWebLinkOnlyReads(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	addNodes(t, heads[0], "node001")
	link, err := heads[0].Client.WebLink(t.Context())
	noError(t, err)
	b, status := newBrowser(t, heads[1], link.URL)
	if status != http.StatusNoContent || !b.cookie.HttpOnly || !b.cookie.Secure || b.cookie.SameSite != http.SameSiteStrictMode {
		t.Fatalf("another head answers %d with the cookie %v", status, b.cookie)
	}

	table, err := os.ReadFile("../docs/reference/roles.md") // a test compares the table with the routes
	noError(t, err)
	routes := regexp.MustCompile("`([A-Z]+) (/v1/[^`]*)`").FindAllStringSubmatch(string(table), -1)
	if len(routes) < 50 {
		t.Fatalf("docs/reference/roles.md has %d routes", len(routes))
	}
	before, err := heads[1].Client.Log(t.Context(), "", "", 1)
	noError(t, err)
	var readable []string
	for _, r := range routes {
		path := strings.NewReplacer("{name}", "node001", "{id}", "1", "{step}", "install").Replace(r[2])
		status, answer := b.send(t, r[1], path)
		if status != http.StatusForbidden && r[2] != "/v1/admissions" { // admissions needs a join token
			readable = append(readable, r[1]+" "+r[2])
		}
		if strings.Contains(answer, secretsOf(t, heads[1]).CAKey) {
			t.Errorf("%s contains a secret", r[0])
		}
	}
	want := []string{
		"GET /v1/events", "GET /v1/log", "GET /v1/machines", "GET /v1/nodes/{name}", "GET /v1/nodes/{name}/overview", "GET /v1/osimages", "GET /v1/overview", "GET /v1/overview/nodes", "GET /v1/states", "GET /v1/status", "GET /v1/why",
	}
	for _, r := range readable {
		if !slices.Contains(want, r) {
			t.Errorf("a link permits %s", r)
		}
	}
	for _, path := range []string{"/v1/nodes/node001?secrets=true", "/v1/nodes/../document", "/v1//document", "/v1/nodes/node001/script/install"} {
		if status, answer := b.send(t, http.MethodGet, path); status == http.StatusOK {
			t.Errorf("GET %s: %s", path, answer)
		}
	}
	after, err := heads[1].Client.Log(t.Context(), "", "", 1)
	noError(t, err)
	if after[0].ID != before[0].ID {
		t.Errorf("the requests changed the inventory: %+v", after[0])
	}
	if status, _ := (browser{http: b.http, base: b.base}).send(t, http.MethodGet, "/v1/overview"); status != http.StatusForbidden {
		t.Errorf("without a cookie, /v1/overview answers %d", status)
	}
}

// TestWebLinkIsRevoked verifies that a link ends with the credential of the user, and with the keys of the cluster.
func TestWebLinkIsRevoked(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	credential := func() *api.Client {
		text, err := h.Client.IssueCredential(t.Context(), "eva", api.CredentialRequest{Role: "reader"})
		noError(t, err)
		return byTLS(t, h, text)
	}
	ofEva, err := credential().WebLink(t.Context())
	noError(t, err)
	ofRoot, err := h.Client.WebLink(t.Context())
	noError(t, err)
	eva, evaStatus := newBrowser(t, h, ofEva.URL)
	root, rootStatus := newBrowser(t, h, ofRoot.URL)
	if evaStatus != http.StatusNoContent || rootStatus != http.StatusNoContent {
		t.Fatalf("the links are refused: %d and %d", evaStatus, rootStatus)
	}
	check := func(when string, b browser, want int) {
		t.Helper()
		if status, answer := b.send(t, http.MethodGet, "/v1/overview"); status != want {
			t.Errorf("%s: got %d %s, want %d", when, status, answer, want)
		}
	}
	_, err = h.Client.RevokeCredential(t.Context(), "eva")
	noError(t, err)
	credential() // a new credential with the same name
	check("after the revocation, with the link of eva", eva, http.StatusForbidden)
	check("after the revocation, with the link of root", root, http.StatusOK)
	_, err = h.Client.Rotate(t.Context())
	noError(t, err)
	rotated(t, h)
	check("after the rotation of the keys", root, http.StatusForbidden)
	if _, status := newBrowser(t, h, ofRoot.URL); status != http.StatusForbidden {
		t.Errorf("after the rotation of the keys, the link answers %d", status)
	}
}
