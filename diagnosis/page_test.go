package diagnosis

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/internal/golden"
)

var inBraces = regexp.MustCompile(`\{\w+\}`)

// capitals replaces names in braces with names in capitals, such as GROUP.
func capitals(text string) string {
	return inBraces.ReplaceAllStringFunc(text, func(name string) string { return strings.ToUpper(strings.Trim(name, "{}")) })
}

// page returns docs/reference/diagnosis.md.
func page() string {
	var b strings.Builder
	b.WriteString(`# Causes that luna why recognizes

` + "`luna why NODE`" + ` compares the observations of all heads with the rules on this page. The first rule that applies has the
probable cause. Words in capitals stand for names and values. The field ` + "`rule`" + ` of ` + "`luna why -o json`" + ` has the names of the
rules. The page is generated from the rules (` + "`make generate`" + `).

The answer leaves out commands that do not work for the node. A command whose boot can erase data comes last, and says what
the boot erases.
`)
	for _, section := range []struct {
		title string
		rules []rule
	}{
		{"Another machine at the address of a node", waitRules},
		{"Netboot entries", netbootRules},
		{"Settings that stop each boot", settingRules},
		{"Power failures", outageRules},
		{"Installers and architectures", installerRules},
		{"Secure Boot", secureBootRules},
		{"Disk layouts", diskRules},
		{"Messages of the operating system", startRules},
		{"Messages of the node", messageRules},
		{"Addresses, routes and name servers", wiringRules},
		{"Requests of the machine", requestRules},
		{"The start of the operating system", systemRules},
		{"Boots and connections", bootRules},
		{"Problems that do not stop a boot", furtherRules},
		{"Unknown machines", machineRules},
		{"Heads", warningRules},
	} {
		fmt.Fprintf(&b, "\n## %s\n", section.title)
		for _, r := range section.rules {
			cause := capitals(r.cause)
			if strings.Trim(r.cause, "{a-z}") == "" {
				cause = map[string]string{
					"stage-failed": "a stage of the boot has failed: the cause is the last line of the message",
					"bmc-silent":   "the BMC does not answer: the cause has the reason",
					"warning":      "a head, an image, a network or a credential has a problem",
				}[r.name]
			}
			fmt.Fprintf(&b, "\n**%s**: %s.\n", r.name, cause)
			for i, c := range r.remedies {
				if i == 0 {
					b.WriteString("\n")
				}
				fmt.Fprintf(&b, "- `%s`: %s\n", capitals(c.Command), capitals(c.Effect))
			}
		}
	}
	return b.String()
}

// TestTheFileOfTheRules compares docs/reference/diagnosis.md with the rules.
func TestTheFileOfTheRules(t *testing.T) {
	golden.Check(t, "../docs/reference/diagnosis.md", page())
}

// TestCommands verifies that the commands against a problem exist, with their options. The option --help stops each command
// before the request to a head.
func TestCommands(t *testing.T) {
	for _, r := range rules {
		for _, c := range r.remedies {
			words := strings.Fields(capitals(c.Command))
			root := cli.Root()
			switch words[0] {
			case "luna":
				words = words[1:]
			case "lpower":
			default:
				continue // a program of the operating system
			}
			var errs strings.Builder
			root.SetOut(io.Discard)
			root.SetErr(&errs)
			if code := cli.Run(context.Background(), root, append(words, "--help")); code != 0 {
				t.Errorf("%s: %s: exit code %d: %s", r.name, c.Command, code, &errs)
			}
		}
	}
}
