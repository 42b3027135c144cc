package lab_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

func TestServe(t *testing.T) {
	t.Setenv(lab.DelayVariable, "300ms")
	a := host(t, labtest.New(t, "serve"), "a", "10.99.0.1/24")
	_, err := a.Serve(t.Context(), "httpd", lab.Listens("tcp", 80), "busybox", "httpd", "-f", "-h", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	conn, err := a.Dial(t.Context(), "tcp", "10.99.0.1:80")
	if err != nil {
		t.Fatalf("the first connection: %v", err)
	}
	conn.Close()

	_, err = a.Serve(t.Context(), "broken", lab.Listens("udp", 80), "sh", "-c", "echo wrong option")
	if err == nil || !strings.Contains(err.Error(), "wrong option") {
		t.Errorf("a server that ends: %v", err)
	}
	t.Setenv(lab.DelayVariable, "100000h")
	_, err = a.Serve(labtest.Context(t, 300*time.Millisecond), "late", lab.Listens("tcp", 81), "busybox", "httpd", "-f", "-p", "81", "-h", t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "a-late is not ready") {
		t.Errorf("a delayed server: %v", err)
	}
	t.Setenv(lab.DelayVariable, "yes")
	_, err = a.Serve(t.Context(), "never", lab.Listens("tcp", 82), "true")
	if err == nil || !strings.Contains(err.Error(), "such as 2s") {
		t.Errorf("a wrong delay: %v", err)
	}
}

// withoutCondition lists the files that may call Host.Start or Host.StartCommand, with the reason.
var withoutCondition = map[string]string{
	"../lab/process.go":      "defines Start",
	"../lab/server.go":       "defines Serve",
	"../lab/lab_test.go":     "tests Start",
	"../lab/container.go":    "waits until systemd has started all services",
	"../site/site.go":        "Launch starts agents that must fail, or that are killed during their start",
	"../slurm/fleet_test.go": "starts the system of a node, for which Luna and Slurm must wait. A broken version never gets ready",
	"../swarmbench/run.go":   "waits for all programs together",
}

// TestServersHaveConditions finds the programs that a test starts on a host without a condition for readiness.
func TestServersHaveConditions(t *testing.T) {
	starts := regexp.MustCompile(`\.StartCommand\(|\.Start\("|\.Start\(.*\.\.\.\)`)
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || withoutCondition[path] != "" {
			return err
		}
		text, err := os.ReadFile(path)
		if starts.Match(text) {
			t.Errorf("%s starts a program without a condition for readiness: use Host.Serve, or add the reason to withoutCondition", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
