package view

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/cli/terminal"
)

func TestDeceptiveTextIsReplaced(t *testing.T) {
	text := "a\x1b[31mred\u202etxt.exe\u2066\u009b2J\tb\nü\u200d"
	if got := terminal.Printable(text); got != "a\ufffd[31mred\ufffdtxt.exe\ufffd\ufffd2J\tb\nü\u200d" {
		t.Errorf("%q", got)
	}
	var out strings.Builder
	if _, err := (&escaper{&out}).Write([]byte("{\"a\": \"ü\u202e\u009b\"}\n")); err != nil || out.String() != "{\"a\": \"ü\\u202e\\u009b\"}\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}
