package agent

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestPanicsAreReported(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	mux := http.NewServeMux()
	withoutParts := &server.Server{Config: &config.Config{Version: "test", Logger: log}, Identify: func(*http.Request) api.Caller { return api.Caller{Role: api.RoleLocal} }}
	mux.Handle("/", withoutParts.Handler())
	mux.HandleFunc("/v1/backup", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("a part"))
		_ = http.NewResponseController(w).Flush()
		panic("in the middle")
	})
	s := httptest.NewServer(reportPanics(mux, log))
	c := &api.Client{HTTP: s.Client(), Base: s.URL}
	if err := c.Recover(t.Context()); err == nil || inventory.AsError(err).Kind != inventory.KindInternal || !strings.Contains(err.Error(), "bug") {
		t.Errorf("a panic before the answer: %v", err)
	}
	if b, err := c.Backup(t.Context()); err == nil {
		t.Errorf("the client accepts %q", b)
	}
	s.Close()
	if got := out.String(); strings.Count(got, "level=ERROR") != 2 || !strings.Contains(got, "panic_test.go") || !strings.Contains(got, `result="internal`) {
		t.Errorf("the log lacks an error, the stack or the audit line:\n%s", got)
	}
}
