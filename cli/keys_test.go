package cli

import (
	"io"
	"regexp"
	"testing"
)

// TestBootKeys verifies that the keys of luna boot work, and that the terminal has its earlier mode at the end.
func TestBootKeys(t *testing.T) {
	populatedHead(t)
	term := startShell(t, "bash --noprofile -i", ".bashrc", "PS1='READY '\n")
	enter := func(text, answer string) string {
		t.Helper()
		if _, err := io.WriteString(term.in, text); err != nil {
			t.Fatal(err)
		}
		found := term.expect(regexp.MustCompile(answer))
		return found[len(found)-1]
	}
	mode := func() string { return enter("echo \"<$(stty -g)>\"\n", `<([0-9a-f:]+)>\r\nREADY `) }
	before := mode()
	for name, end := range map[string]string{"q": "q", "Ctrl-C": "\x03"} {
		enter("luna boot node001\n", `q quit[^\n]*\n[^\n]*\n[^\n]*address`)
		enter("f", `q quit[^a-z]*No boot yet`) // without the bars
		enter("f", `q quit[^\n]*\n[^\n]*\n[^\n]*address`)
		enter(end, `READY `)
		if after := mode(); after != before {
			t.Errorf("after %s, the mode of the terminal is %s, want %s", name, after, before)
		}
	}
}
