package packages

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell runs a script and returns the trimmed output.
func shell(t *testing.T, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-euc", script, "sh"}, args...)...)
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("%s: %v: %s", script, err, failed.Stderr)
	}
	must(t, err)
	return strings.TrimSpace(string(out))
}

// source is the root directory of the repository.
const source = "../.."

// build builds packages of the version for the architecture of this machine.
func build(t *testing.T, dist, version, formats string) {
	t.Helper()
	start := time.Now()
	shell(t, `make -s -C "$1" packages DIST="$2" VERSION="$3" FORMAT="$4" ARCH=`+runtime.GOARCH, source, dist, version, formats)
	t.Logf("built %s as %s in %.1f s", version, formats, time.Since(start).Seconds())
}

// head is a container with an address in 10.30.0.0/16.
type head struct {
	*lab.Container
	t *testing.T
}

// run runs a program in the container and returns the output. If the program fails, the test stops.
func (h head) run(argv ...string) string {
	h.t.Helper()
	out, err := h.Run(labtest.Context(h.t, 2*time.Minute), argv...)
	must(h.t, err)
	return out
}

// output runs a program in the container and returns the output of stdout and stderr. The exit code is ignored.
func (h head) output(argv ...string) string {
	h.t.Helper()
	out, _ := h.Command(labtest.Context(h.t, 2*time.Minute), argv...).CombinedOutput() // the program may fail; callers check the output
	return strings.TrimSpace(string(out))
}

// unit returns a property of the systemd unit.
func (h head) unit(property string) string {
	h.t.Helper()
	return h.run("systemctl", "show", "--value", "--property="+property, "luna.service")
}

// dpkg runs dpkg and returns the output.
func (h head) dpkg(args ...string) string {
	h.t.Helper()
	out, err := h.Command(labtest.Context(h.t, 2*time.Minute), append([]string{"dpkg"}, args...)...).CombinedOutput()
	if err != nil {
		h.t.Fatalf("dpkg %s: %v: %s\n%s", strings.Join(args, " "), err, out, h.output("journalctl", "--no-pager", "-n", "30", "-u", "luna"))
	}
	return string(out)
}

// one returns the only file with a name that matches the pattern. The test stops if several files or no files match.
func one(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	must(t, err)
	if len(files) != 1 {
		t.Fatalf("%s: want one file, have %q", pattern, files)
	}
	return files[0]
}

// need fails the test if a program is missing. `make deps` installs the programs.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%v: run make deps", err)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}
