package agent_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

func headWithFiles(t *testing.T) *agenttest.Head {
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
	r.Header.Del(api.FormatHeader)
	if name, value, ok := strings.Cut(w.header, ": "); ok {
		r.Header.Set(name, value)
	}
	return w.Transport.RoundTrip(r)
}

// ownProgram returns a client that sends the header, like a user's own program.
func ownProgram(t *testing.T, h *agenttest.Head, header string) *api.Client {
	transport := h.Client.HTTP.Transport.(*http.Transport).Clone()
	t.Cleanup(transport.CloseIdleConnections)
	return &api.Client{Base: api.SocketBase, HTTP: &http.Client{Transport: withHeader{transport, header}}}
}

func TestPruneKeepsUnknownTypes(t *testing.T) {
	h := headWithFiles(t)
	for _, test := range []struct{ header, section, deleted string }{
		{"Luna-Format: 1", "", "%gone:/a gone n2 n2:/a"},
		{"Luna-Format: 1", `, "accounts": {}`, "%gone:/a ann gone n2 n2:/a"},
		{"", "", "%g:/a %gone:/a /a @t:/a ann gone n1:/a n2 n2:/a"},
	} {
		c := ownProgram(t, h, test.header)
		c.DryRun = true
		document := `{"luna": 1, "osimages": {"i": {}}, "groups": {"g": {}}, "nodes": {"n1": {}}` + test.section + "}"
		w, err := c.Apply(t.Context(), []byte(document), inventory.ModePrune)
		if err != nil {
			t.Fatal(err)
		}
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
