package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/internal/transcript"
)

// programOf returns the command tree of a program.
func programOf(name string) *cobra.Command {
	switch name {
	case "lpower":
		return Power()
	case "lchroot":
		return Chroot()
	}
	return Root()
}

func TestCommandsHaveHelpAndExamples(t *testing.T) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			visit(sub)
		}
		if c.Short == "" || c.Example == "" {
			t.Errorf("%s has no description or no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			words := split(withoutShell(line))
			if len(words) == 0 || !slices.Contains(programs, words[0]) {
				t.Errorf("%s: the example '%s' is not of luna", c.CommandPath(), line)
				continue
			}
			if err := parses(words); err != nil {
				t.Errorf("%s: the example '%s': %v", c.CommandPath(), line, err)
			}
		}
	}
	for _, name := range programs {
		visit(programOf(name))
	}
}

// withoutShell removes redirections, pipes, comments and further commands from a shell command
// line.
func withoutShell(line string) string {
	line = strings.TrimSpace(line)
	for _, end := range []string{" < ", " > ", " | ", " && ", " || ", " >/", " #"} {
		line, _, _ = strings.Cut(line, end)
	}
	return line
}

// TestPagesHaveValidCommands verifies the syntax of the commands in the documentation.
func TestPagesHaveValidCommands(t *testing.T) {
	inline := regexp.MustCompile("`(l(?:una|power|chroot) [^`]+)`")
	pages, _ := filepath.Glob("../docs/*.md") // the patterns are valid
	reference, _ := filepath.Glob("../docs/reference/*.md")
	// The command reference has usage lines. TestCommandsHaveHelpAndExamples verifies its examples.
	pages = slices.DeleteFunc(append(pages, reference...), func(page string) bool { return filepath.Base(page) == "cli.md" })
	if len(pages) < 20 {
		t.Fatalf("the manual has %d pages", len(pages))
	}
	root := Root()
	for _, page := range append(pages, "../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		var lines []string
		for _, block := range transcript.Read(t, page).Blocks {
			if !strings.Contains(block.Code, "─") { // no diagrams
				code := strings.NewReplacer("\\\n", " ", " && ", "\n").Replace(block.Code)
				lines = append(lines, strings.Split(code, "\n")...)
			}
		}
		// Commands within a sentence may omit their arguments.
		for _, code := range inline.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\n", " "), -1) {
			words := split(withoutShell(code[1]))
			if words[0] == "luna" && words[1] != "agent" {
				if _, _, err := root.Find(words[1:]); err != nil {
					t.Errorf("%s: '%s': %v", page, code[1], err)
				}
			}
		}
		for _, line := range lines {
			words := split(withoutShell(line))
			if len(words) < 2 || !slices.Contains(programs, words[0]) || words[1] == "agent" {
				continue
			}
			if err := parses(words); err != nil {
				t.Errorf("%s: '%s': %v", page, strings.TrimSpace(line), err)
			}
		}
	}
}

// parses returns an error if a command line is not valid.
func parses(words []string) error {
	root := programOf(words[0])
	_, args, err := syntax12.Translate(root, words[1:])
	if err != nil {
		return err
	}
	cmd, rest, err := root.Traverse(args)
	if err != nil {
		return err
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	if cmd.HasSubCommands() {
		return chooseCommand(cmd, cmd.Flags().Args())
	}
	for _, check := range []func() error{
		func() error { return cmd.ValidateArgs(cmd.Flags().Args()) }, cmd.ValidateRequiredFlags, cmd.ValidateFlagGroups,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}
