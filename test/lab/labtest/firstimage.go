package labtest

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
)

// FirstImagePassword is the password of root in the tree from FirstImage.
const FirstImagePassword = "sesame"

// FirstImage returns the tree from the Debian commands in docs/operating.md, section "The first image". Only the
// directory in the commands is replaced. Later calls use the cache.
func FirstImage(tb testing.TB, operating string) string {
	tb.Helper()
	return FirstImageOf(tb, operating, "bookworm")
}

// FirstImageOf is like [FirstImage], for the Debian release with the given code name.
func FirstImageOf(tb testing.TB, operating, suite string) string {
	tb.Helper()
	RequireRoot(tb)
	text, err := os.ReadFile(operating)
	if err != nil {
		tb.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## The first image\n")
	section, _, _ = strings.Cut(section, "\n## ")
	script := "set -e; export INITRD=No\n" // no initrd from the kernel package, because the initrd takes a minute
	replacer := strings.NewReplacer("/opt/luna/os/compute", `"$1"`, "bookworm", suite, "trixie", suite)
	commands := 0
	for line := range strings.Lines(section) {
		if command, is := strings.CutPrefix(line, "    "); is {
			// The password answers each question.
			script += "yes " + FirstImagePassword + " | " + replacer.Replace(command)
			commands++
		}
	}
	if commands != 2 || !strings.Contains(script, suite) {
		tb.Fatalf("the recipe in %s must have two commands, and a known release:\n%s", operating, script)
	}
	root, err := lab.ScriptTree(tb.Context(), "firstimage-"+suite, script, Log(tb))
	if err != nil {
		tb.Fatal(err)
	}
	return root
}
