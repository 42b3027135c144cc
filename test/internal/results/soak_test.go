package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/clustervision/luna/test/internal/release"
)

// sampleTest is a test whose behaviour the variable DO_PACKAGE selects.
const sampleTest = `package sample
import ("os"; "path"; "syscall"; "testing")
func TestSELinux(t *testing.T) {
	dir, _ := os.Getwd()
	switch os.Getenv("DO_" + path.Base(dir)) {
	case "fail": t.Fatal("the reason")
	case "skip": t.Skip()
	case "edit": os.WriteFile("new", nil, 0o600)
	case "interrupt": syscall.Kill(0, syscall.SIGINT)
	}
}
func TestSELinuxToo(t *testing.T) {
	t.Run("a", func(*testing.T) {})
	t.Run("ab", func(*testing.T) {})
}`

// TestSoak runs test/soak.sh repeatedly in a repository with two packages.
func TestSoak(t *testing.T) {
	dir, program := t.TempDir(), filepath.Join(t.TempDir(), "results")
	release.Run(t, ".", "go", "build", "-o", program)
	const commit = "git add . && git -c user.name=test -c user.email= commit -q --allow-empty -m test"
	release.Run(t, dir, "sh", "-ec", `git init -q; go mod init "${1%/}"; mkdir test z; touch test/soak-parts.txt; echo "$2" | tee test/a_test.go >z/a_test.go; `+commit, "sh", module, sampleTest)
	script := release.Root(t) + "/test/soak.sh"
	seen := 0
	for _, step := range []struct {
		command, results string
		passes           bool
	}{
		{"DO_test=fail GOFLAGS=\"$GOFLAGS -run=None\" soak", "test fail, z pass", false},
		{"soak test tset", "", false},
		{"DO_test=skip soak", "test fail", false},
		{"soak ./test/ z/...", "test pass", true},
		{"soak && grep -r 'the reason' out && grep -r 'PASS: TestSELinux' out", "", true},
		{"LUNA_SOAK=5m soak z", "z pass", true},
		{commit + " && DO_test=interrupt soak", "test interrupted", false},
		{"DO_test=edit soak test", "test pass", true},
		{"soak test", "test pass", true},
		{"rm test/new && soak test", "test pass", true},
		{"LUNA_SOAK=many soak", "", false},
		{"echo z:TestSELinux,TestSELinuxToo/a >test/soak-parts.txt && " + commit + " && DO_z=fail soak z", "z:TestSELinux,TestSELinuxToo/a fail, z pass", false},
		{"SOAK_JOBS=2 ALONE=./test soak", "z:TestSELinux,TestSELinuxToo/a pass, test pass", true},
		{"rm out/*.log && LUNA_SOAK=2 soak z && [ $(cat out/*.log | grep -c 'PASS: TestSELinuxToo/') = 2 ]", "z:TestSELinux,TestSELinuxToo/a pass, z pass", true},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", `soak() { env --default-signal "$0" out "$@"; }; `+step.command, script)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "LUNA_SOAK=", "LUNA_COSTS=", "ALONE=", "SOAK_JOBS=1", "RESULTS="+program)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // limits the interrupt to the command
		out, failure := cmd.CombinedOutput()
		table, err := os.ReadFile(dir + "/out/results.tsv")
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		var added []string
		for line := range strings.Lines(string(table[seen:])) {
			fields := strings.Fields(line)
			added = append(added, fields[0]+" "+fields[3])
		}
		seen = len(table)
		if got := strings.Join(added, ", "); got != step.results || (failure == nil) != step.passes {
			t.Fatalf("%s: %v, new results %q, want %q\n%s", step.command, failure, got, step.results, out)
		}
	}
}
