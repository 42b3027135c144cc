package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestOldHead(t *testing.T) {
	for format, wayOut := range map[int]string{1: "stop the agents of all heads", 2: "restore that backup", 10: "stop the agents of all heads"} {
		serveAsHead(t, func(w http.ResponseWriter, r *http.Request) {
			answer, ok := map[string]string{"/v1/head": fmt.Sprintf(`{"name":"h1","format":%d}`, format), "/v1/backup": testBackup}[r.URL.Path]
			if !ok {
				t.Errorf("the old head gets %s %s", r.Method, r.URL)
			}
			fmt.Fprint(w, answer)
		})
		for _, command := range []string{"network list", "cluster status", "cluster credential bob --role reader"} {
			code, out, errs := runLuna(t, strings.Fields(command)...)
			if code != 1 || out != "" || !strings.Contains(errs, "head 'h1' is older than release 2.2.0") || !strings.Contains(errs, wayOut) {
				t.Errorf("format %d, %s: exit %d, %q, %q", format, command, code, out, errs)
			}
		}
		if code, out, errs := runLuna(t, "cluster", "backup", "-"); code != 0 || out != testBackup {
			t.Errorf("format %d, backup: exit %d, %q, %q", format, code, out, errs)
		}
	}
}
