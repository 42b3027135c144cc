package server

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestOldClients(t *testing.T) {
	const goAgent, oldLuna = "Go-http-client/1.1", "upgrade luna on this machine"
	previous := strconv.Itoa(inventory.PreviousFormat)
	for about, c := range map[string]struct {
		path, agent, encoding, format string
		refusal                       string
	}{
		"luna without a format":     {"/v1/nodes", goAgent, "", "", oldLuna},
		"luna of 2.1.0":             {"/v1/nodes", goAgent, "", "10", oldLuna},
		"previous luna":             {"/v1/nodes", goAgent, "", previous, ""},
		"its question for the head": {"/v1/head", goAgent, "", "", ""},
		"later luna":                {"/v1/nodes", goAgent, "", "1000", ""},
		"curl":                      {"/v1/nodes", "curl/8", "", "", ""},
		"script with an old format": {"/v1/nodes", "", "", "9", ""},
		"own Go program":            {"/v1/nodes", goAgent, "gzip", "", ""},
		"word as a format":          {"/v1/nodes", "curl/8", "", "new", "write the number of a format"},
	} {
		r := httptest.NewRequest(http.MethodGet, c.path, nil)
		r.Header = http.Header{"User-Agent": {c.agent}, "Accept-Encoding": {c.encoding}, api.FormatHeader: {c.format}}
		_, err := clientFormat(r)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: error %v, want %q", about, err, c.refusal)
		}
	}
}
