package source

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestMainJob verifies the names by which the Makefile selects the tests of the main job. Each suite leaves these names out, so
// a test with such a name in another package would never run.
func TestMainJob(t *testing.T) {
	t.Chdir(root)
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`(?m)^MAIN_JOB = '\^Test\((.*)\)\$\$'$`).FindSubmatch(makefile)
	if pattern == nil {
		t.Fatal("the Makefile has no MAIN_JOB")
	}
	for name := range strings.SplitSeq(string(pattern[1]), "|") {
		out, err := exec.CommandContext(t.Context(), "grep", "-rl", "--include=*_test.go", "^func Test"+name+"(", "test").Output()
		files := strings.Fields(string(out))
		if len(files) != 1 {
			t.Errorf("Test%s is in the files %q, want one file: %v", name, files, err)
		} else if dir := path.Dir(files[0]); dir != "test" && dir != "test/upgrade" {
			t.Errorf("make test does not look for Test%s in %s", name, dir)
		}
	}
}

// TestSoakParts verifies that the tests in test/soak-parts.txt exist. A renamed test would make the last part of its package too long.
func TestSoakParts(t *testing.T) {
	t.Chdir(root)
	parts, err := os.ReadFile("test/soak-parts.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range regexp.MustCompile(`(?m)^([^#\s]+):(.*)$`).FindAllStringSubmatch(string(parts), -1) {
		for selection := range strings.SplitSeq(part[2], ",") {
			name, _, _ := strings.Cut(selection, "/")
			if exec.CommandContext(t.Context(), "sh", "-c", `grep -qE "^func $0\(" "$1"/*_test.go`, name, part[1]).Run() != nil {
				t.Errorf("package %s has no %s", part[1], name)
			}
		}
	}
}
