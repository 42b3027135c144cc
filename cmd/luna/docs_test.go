package main

import (
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/cli"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md and docs/man anew")

// TestManualMatchesCommands verifies that docs/reference/cli.md and docs/man match the commands.
func TestManualMatchesCommands(t *testing.T) {
	const docs = "../../docs"
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "reference"), 0o755); err != nil {
		t.Fatal(err)
	}
	write := func(dir string) {
		t.Helper()
		args := []string{"docs", "--man", filepath.Join(dir, "man"), "--markdown", filepath.Join(dir, "reference", "cli.md")}
		if code := cli.Run(t.Context(), program("luna"), args); code != 0 {
			t.Fatalf("luna docs: exit code %d", code)
		}
	}
	if *update {
		write(docs)
	}
	write(dir)
	for _, part := range []string{"reference/cli.md", "man"} {
		want, got := contents(t, filepath.Join(dir, part)), contents(t, filepath.Join(docs, part))
		for _, file := range slices.Sorted(maps.Keys(want)) {
			if diff := cmp.Diff(want[file], got[file]); diff != "" {
				t.Errorf("docs/%s%s is not what the commands say: run make generate (-commands +docs)\n%s", part, file, diff)
			}
			delete(got, file)
		}
		for file := range got {
			t.Errorf("docs/%s%s is of no command: run make generate", part, file)
		}
	}
}

// contents returns the content of each file below root, by the path relative to root.
func contents(t *testing.T, root string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path[len(root):]] = string(b)
		return err
	})
	if err != nil {
		t.Fatalf("%v: run make generate", err)
	}
	return all
}

// TestManPagesAreWellFormed verifies that groff formats the manual pages without a warning.
func TestManPagesAreWellFormed(t *testing.T) {
	if _, err := exec.LookPath("groff"); err != nil {
		if os.Geteuid() != 0 {
			t.Skip("groff is missing: run make deps as root")
		}
		t.Fatal("groff is missing: run make deps")
	}
	pages, err := filepath.Glob("../../docs/man/*.1")
	if err != nil || len(pages) < 10 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	out, err := exec.CommandContext(t.Context(), "groff", append([]string{"-man", "-Tutf8", "-ww", "-z"}, pages...)...).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("groff: %v\n%s", err, out)
	}
}

// TestConfigurationPage compares docs/reference/configuration.md and the packaged agent.yaml with the settings of the agent.
func TestConfigurationPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	packaged, err := os.ReadFile("../../packaging/agent.yaml")
	if err != nil {
		t.Fatal(err)
	}
	keys, ports, _ := strings.Cut(string(page), "\n## Ports\n")
	defaults := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| (.*?) \\|").FindAllStringSubmatch(keys, -1) {
		defaults[row[1]] = row[2]
	}
	flags := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	newSettings("test").flags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name == "config" {
			return
		}
		got, listed := defaults[f.Name]
		delete(defaults, f.Name)
		// The page describes an empty default in words.
		if empty := f.DefValue == "" || f.DefValue == "[]"; !listed || !empty && got != "`"+f.DefValue+"`" {
			t.Errorf("the table of keys must have %s with the default %q, and has %q", f.Name, f.DefValue, got)
		}
		if strings.Contains(f.Name, "-port") && !regexp.MustCompile(`(?m)^\| (\d+-)?`+f.DefValue+`[-/]`).MatchString(ports) {
			t.Errorf("the table of ports lacks %s, the default of %s", f.DefValue, f.Name)
		}
		if !strings.Contains(string(packaged), "\n#"+f.Name+": ") {
			t.Errorf("packaging/agent.yaml lacks the key %s", f.Name)
		}
	})
	for key := range defaults {
		t.Errorf("the table has the key %s, which the agent does not know", key)
	}
}
