package agent_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestImportMasksThePassword: the error of an import also goes to the log of the head.
func TestImportMasksThePassword(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		w.Header().Set("WWW-Authenticate", "Basic")
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"errors": [{"code": "DENIED", "message": %q}]}`, password+" is wrong")
	}))
	defer registry.Close()
	r := api.ImportImageRequest{Source: "docker://" + registry.Listener.Addr().String() + "/compute", Path: filepath.Join(t.TempDir(), "compute")}
	r.Username, r.Password = "ann", `open"sesame`
	_, err := agenttest.Mesh(t, 1)[0].Client.ImportImage(t.Context(), "compute", r, func(api.JobEvent) {})
	if text := fmt.Sprint(err); strings.Contains(text, "sesame") || !strings.Contains(text, inventory.Masked+" is wrong") {
		t.Error(text)
	}
}
