package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/cli/syntax12"
)

func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		eachCommand(sub, visit)
	}
}

func TestHelpTeachesOneSyntax(t *testing.T) {
	untaught := regexp.MustCompile(`--[a-z]+_[a-z]|luna [a-z]+ change |luna [a-z]+ (add|set) .* -[a-zA-Z] `)
	eachCommand(Root(), func(c *cobra.Command) {
		var help strings.Builder
		c.SetOut(&help)
		printHelp(c, nil)
		for line := range strings.Lines(help.String()) {
			if untaught.MatchString(line) && c.Annotations[annotationOlder] == "" {
				t.Errorf("%s teaches an older spelling: %s", c.CommandPath(), line)
			}
			isCommandLine := strings.HasPrefix(line, "  luna ") || strings.HasPrefix(line, "  lpower ")
			if len(line) > helpWidth+1 && !isCommandLine {
				t.Errorf("%s has a long line: %s", c.CommandPath(), line)
			}
		}
	})
}

func TestEachKeyIsAnOption(t *testing.T) {
	eachCommand(Root(), func(c *cobra.Command) {
		object := c.Annotations[annotationKeys]
		if object == "" {
			return
		}
		for _, f := range settableFields(object) {
			if f.Kind() != "object" && c.Flag(f.Name) == nil {
				t.Errorf("%s lacks --%s", c.CommandPath(), f.Name)
			}
		}
	})
}

func TestOptionsWorkWithHyphens(t *testing.T) {
	root := Root()
	eachCommand(root, func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !strings.Contains(f.Name, "_") {
				return
			}
			line := append(strings.Fields(c.CommandPath())[1:], "--"+syntax12.Hyphens(f.Name)+"=1")
			_, words, err := syntax12.Translate(root, line)
			if err != nil {
				t.Fatal(err)
			}
			if name := strings.Trim(words[len(words)-1], "-=1"); c.Flag(name) == nil {
				t.Errorf("%q becomes %q", line, words)
			}
		})
	})
}

func TestGuessesLeadToCommands(t *testing.T) {
	for _, answers := range guessedCommands {
		for answer := range answers {
			for _, m := range regexp.MustCompile(`luna((?: [a-z]+){1,2})`).FindAllStringSubmatch(answer, -1) {
				if c, _, _ := Root().Find(strings.Fields(m[1])); c.CommandPath() != m[0] {
					t.Errorf("%q is no command", m[0])
				}
			}
		}
	}
}
