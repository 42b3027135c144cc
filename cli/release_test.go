package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestOldHead(t *testing.T) {
	serveAsHead(t, func(w http.ResponseWriter, r *http.Request) {
		answer, ok := map[string]string{"/v1/head": `{"name":"h1","format":2}`, "/v1/backup": testBackup}[r.URL.Path]
		if !ok {
			t.Errorf("the old head gets %s %s", r.Method, r.URL)
		}
		fmt.Fprint(w, answer)
	})
	for _, command := range []string{"network list", "cluster status", "cluster credential bob --role reader"} {
		if code, out, errs := runLuna(t, strings.Fields(command)...); code == 0 || out != "" || !strings.Contains(errs, "head 'h1' runs release e94f7f4") {
			t.Errorf("%s: exit %d, %q, %q", command, code, out, errs)
		}
	}
	if code, out, errs := runLuna(t, "cluster", "backup", "-"); code != 0 || out != testBackup {
		t.Errorf("backup: exit %d, %q, %q", code, out, errs)
	}
}
