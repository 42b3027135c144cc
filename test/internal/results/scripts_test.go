package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/internal/release"
)

// sampleModule creates a repository in which b imports a, the tests of c import b, and the tests of d read the manual.
const sampleModule = `git init -q; go mod init m; mkdir -p a/templates a/testdata b c d docs
for p in a b c d; do echo "package $p" | tee $p/x.go >$p/x_test.go; done
echo 'import _ "m/a"' >>b/x.go
echo 'import _ "m/b"' >>c/x_test.go
echo 'const page = "../docs/page.md"' >>d/x_test.go
touch a/templates/old a/testdata/old docs/page.md
git add . && git -c user.name=test -c user.email= commit -qm test`

func TestChanged(t *testing.T) {
	dir, script := t.TempDir(), release.Root(t)+"/test/changed.sh"
	release.Run(t, dir, "sh", "-ec", sampleModule)
	for change, want := range map[string]string{
		"true":                        "",
		"echo >>a/x.go":               "m/a m/b m/c",
		"echo package b >b/new.go":    "m/b m/c",
		"echo >>a/x_test.go":          "m/a",
		"touch 'a/testdata/new file'": "m/a",
		"rm a/templates/old":          "m/a m/b m/c",
		"echo >>docs/page.md":         "m/d",
		"echo >>go.mod":               "m/a m/b m/c m/d",
	} {
		out := release.Run(t, dir, "sh", "-ec", change+`; "$0" HEAD; git checkout -q .; git clean -qf`, script)
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

// TestCost runs a failing package in a nested report.
func TestCost(t *testing.T) {
	script := release.Root(t) + "/test/cost.sh"
	const spin = "ulimit -St 2; trap 'echo reason >&2; exit 3' XCPU; while :; do :; done"
	cmd := exec.CommandContext(t.Context(), script, "outer", script, "inner", script, "--package", "bash", "-c", spin)
	cmd.Env = append(cmd.Environ(), "LUNA_COSTS=")
	out, _ := cmd.CombinedOutput()
	const report = ` took \d+:\d\d minutes and [1-3] s of CPU time.*\n +[1-3] s  test/internal/results\n.*\n`
	if !regexp.MustCompile(`reason\ninner`+report+`outer`+report+`$`).Match(out) || cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("%s:\n%s", cmd.ProcessState, out)
	}
}
