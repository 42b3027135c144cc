package textfile

import (
	"strings"
	"testing"
)

func TestFirstLine(t *testing.T) {
	for file, want := range map[string]string{
		"ab":                                  "ab",
		" a b \r\nsecond\n":                   " a b ",
		"\ufeffab\r\n":                        "ab",
		"\xff\xfea\x00b\x00\r\x00\n\x00c\x00": "ab",
		"\xff\xfea\x00\x0a\x4e\n\x00":         "a上",
		"\xfe\xff\x00a\x00b\x00\n":            "ab",
		"\x80a\rb\x1a":                        "\x80a\rb\x1a",
	} {
		got, raw, err := FirstLine(strings.NewReader(file), 100)
		if wantRaw, _, _ := strings.Cut(file, "\n"); got != want || raw != wantRaw || err != nil {
			t.Errorf("%q: got %q from %q, %v, want %q", file, got, raw, err, want)
		}
	}
}

func TestArtifact(t *testing.T) {
	for secret, want := range map[string]bool{
		"a b": false, `"it's"-...`: false, "größe½": false, "\x80\xff": false,
		"a\u00a0": true, "\ufeffa": true, "a\u200bb": true, "a\u00adb": true, "it’s": true, "a–b": true, "a\ufffd": true,
	} {
		if got := Artifact(secret); (got != "") != want {
			t.Errorf("%q: got %q", secret, got)
		}
	}
}
