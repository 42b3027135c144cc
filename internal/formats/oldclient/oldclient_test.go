package oldclient_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/agenttest"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/formats/oldclient"
	_ "github.com/clustervision/luna/internal/isolated"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// test/upgrade runs the released programs. These tests cover other clients, and lost connections.

func newHead(t *testing.T) *agenttest.Head {
	h := agenttest.Mesh(t, 1)[0]
	h.Do(t, inventory.Apply{Document: kit.Document(`{"osimages": {"i": {"path": "/opt/luna/os/i"}},
		"groups": {"g": {"osimage": "i", "root": "compressed"}, "gone": {"osimage": "i", "comment": "x"}},
		"nodes": {"n1": {"group": "g"}, "n2": {"group": "g"}}, "accounts": {"ann": {"uid": 3000}},
		"files": {"/a": {}, "@t:/a": {}, "%g:/a": {}, "%gone:/a": {}, "n1:/a": {}, "n2:/a": {}}}`)})
	return h
}

// withHeader sends requests with the given header instead of the format of this release.
type withHeader struct {
	*http.Transport
	header string
}

func (w withHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Del(oldclient.Header)
	if name, value, ok := strings.Cut(w.header, ": "); ok {
		r.Header.Set(name, value)
	}
	return w.Transport.RoundTrip(r)
}

// connect returns a client with a new connection. Without a header, the requests are those of the luna of 033978d.
func connect(t *testing.T, h *agenttest.Head, header string) *api.Client {
	transport := h.Client.HTTP.Transport.(*http.Transport).Clone()
	transport.DisableCompression = true
	t.Cleanup(transport.CloseIdleConnections)
	return &api.Client{Base: api.SocketBase, HTTP: &http.Client{Transport: withHeader{transport, header}}}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Fatalf("error %v, want %q", err, text)
	}
}

func TestExport(t *testing.T) {
	h := newHead(t)
	type result struct{ value, unset, warning bool }
	for header, want := range map[string]result{
		"":                      {warning: true},
		"Accept-Encoding: gzip": {value: true},
		"User-Agent: curl/8":    {value: true, unset: true},
		"User-Agent: ":          {value: true, unset: true},
		"Luna-Format: 1":        {value: true, unset: true},
		"Luna-Format: 1000":     {value: true, unset: true},
	} {
		var got result
		c := connect(t, h, header)
		c.Stale = func(string) { got.warning = true }
		export, err := c.ExportJSON(t.Context(), false)
		wantError(t, err, "")
		got.value = strings.Contains(string(export), `"root":"compressed"`)
		got.unset = strings.Contains(string(export), `"disks":null`) || strings.Contains(string(export), `"vars"`)
		if got != want {
			t.Errorf("%q: %+v, want %+v", header, got, want)
		}
	}
	_, err := connect(t, h, "Luna-Format: new").Export(t.Context(), false)
	wantError(t, err, "write the number of a format")
}

func TestCopyThroughAnotherConnection(t *testing.T) {
	h := newHead(t)
	for source, want := range map[string]string{"g": "copy of group 'g' without the field 'root'", "gone": ""} {
		export, err := connect(t, h, "").ExportObject(t.Context(), "group", source)
		wantError(t, err, "")
		export.Groups = inventory.Objects[inventory.GroupSpec]{source + "2": export.Groups[source]}
		document, err := json.Marshal(export)
		wantError(t, err, "")
		_, err = connect(t, h, "").Apply(t.Context(), document, inventory.ModeAdd)
		wantError(t, err, want)
	}
}

func TestPrune(t *testing.T) {
	h := newHead(t)
	for _, test := range []struct{ header, section, deleted string }{
		{"", "", "%gone:/a gone n2 n2:/a"},
		{"", `, "accounts": {}`, "%gone:/a ann gone n2 n2:/a"},
		{"Accept-Encoding: gzip", "", "%gone:/a gone n2 n2:/a"},
		{"User-Agent: curl/8", "", "%g:/a %gone:/a /a @t:/a ann gone n1:/a n2 n2:/a"},
	} {
		c := connect(t, h, test.header)
		c.DryRun = true
		document := `{"luna": 1, "osimages": {"i": {}}, "groups": {"g": {}}, "nodes": {"n1": {}}` + test.section + "}"
		w, err := c.Apply(t.Context(), []byte(document), inventory.ModePrune)
		wantError(t, err, "")
		var names []string
		for _, change := range w.Changes {
			names = append(names, change.Name)
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); got != test.deleted {
			t.Errorf("%+v: deletes %s", test, got)
		}
	}
}

func TestLacks(t *testing.T) {
	for header, want := range map[string]bool{"": true, "9": true, "10": false} {
		r := httptest.NewRequest(http.MethodGet, "/v1/nodes", nil)
		r.Header.Set(oldclient.Header, header)
		var got bool
		handler := func(_ http.ResponseWriter, r *http.Request) { got = oldclient.Lacks(r.Context(), 10) }
		if err := oldclient.Serve(http.HandlerFunc(handler), httptest.NewRecorder(), r); err != nil || got != want {
			t.Errorf("%q: %t, %v", header, got, err)
		}
	}
}

// TestExpiry: the sync of an old client ignores the dates of accounts.
func TestExpiry(t *testing.T) {
	h := newHead(t)
	h.Do(t, inventory.Apply{Document: kit.Document(`{"accounts": {"ann": {"password": "$6$a", "aging": "10000:0:90:7:30"}}}`)})
	for header, isOld := range map[string]bool{"": true, "Luna-Format: 9": false, "User-Agent: curl": false} {
		setups, err := connect(t, h, header).Setups(t.Context(), "n1")
		wantError(t, err, "")
		if (setups.Accounts[0][0].Password == "*") != isOld || (setups.Nodes[0].Problems != nil) != isOld {
			t.Errorf("%q: %+v", header, setups)
		}
	}
}
