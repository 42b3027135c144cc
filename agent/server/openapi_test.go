package server_test

import (
	"bytes"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
)

var update = flag.Bool("update", false, "write docs/openapi.yaml anew")

// TestTheFileOfTheAPI verifies that docs/openapi.yaml is the description served by heads.
func TestTheFileOfTheAPI(t *testing.T) {
	const file = "../../docs/openapi.yaml"
	s := &server.Server{
		Config:   &config.Config{Version: "1", Logger: slog.New(slog.DiscardHandler)},
		Identify: func(*http.Request) api.Caller { return api.Caller{Name: "admin", Role: api.RoleAdmin} },
	}
	srv := httptest.NewServer(s.Handler())
	defer srv.Close()
	resp, err := srv.Client().Get(srv.URL + "/v1/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	served, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("GET /v1/openapi.yaml: %s %v", resp.Status, err)
	}
	if *update {
		if err := os.WriteFile(file, served, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	kept, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(kept, served) {
		t.Errorf("%s is not what a head serves: make generate\n%s", file, cmp.Diff(string(kept), string(served)))
	}
}
