package textfile

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// TestEncodingsAndLineEnds verifies that a file has one of few encodings, while a stored text keeps working in all of them.
func TestEncodingsAndLineEnds(t *testing.T) {
	const clean = "set -e\necho größer 計 🐍\n"
	for name, tc := range map[string]struct {
		encoding.Encoding
		isRefused bool
	}{
		"UTF-8":              {unicode.UTF8, false},
		"UTF-8 with mark":    {unicode.UTF8BOM, false},
		"UTF-16LE with mark": {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), false},
		"UTF-16BE with mark": {unicode.UTF16(unicode.BigEndian, unicode.UseBOM), false},
		"UTF-16LE":           {unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), true},
		"UTF-16BE":           {unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), true},
		"UTF-32LE":           {utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), true},
		"UTF-32BE":           {utf32.UTF32(utf32.BigEndian, utf32.UseBOM), true},
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			file, err := tc.NewEncoder().Bytes([]byte(strings.ReplaceAll(clean, "\n", end)))
			if err != nil {
				t.Fatal(err)
			}
			if got := Plain(string(file)); got != clean {
				t.Errorf("%s, %q: the stored script is %q", name, end, got)
			}
			text, err := Read("f", file)
			if (err != nil) != tc.isRefused || err == nil && string(UnixLines(text)) != clean {
				t.Errorf("%s, %q: got %q, %v", name, end, text, err)
			}
		}
	}
}

func TestPlain(t *testing.T) {
	for stored, want := range map[string]string{
		"\ufeffset -e\r\nfalse\r\n": "set -e\nfalse\n", "a\rb": "a\nb", "a\rb\r\n": "a\nb\n", "a\r\n": "a\n",
		"printf 'a\rb'\ntrue": "printf 'a\rb'\ntrue", "": "",
	} {
		if got := Plain(stored); got != want {
			t.Errorf("%q: got %q, want %q", stored, got, want)
		}
	}
}

func TestRefusalNamesLine(t *testing.T) {
	for file, line := range map[string]string{
		"a\nb\xe9\nc": "line 2", "a\rb\rc\xe9\r": "line 3", "a\x00\n\x00": "line 1", "a\nb\x00": "line 2 has a zero byte",
		"\xff\xfea\x00b": "line 1", // cut off
	} {
		if _, err := Read("f", []byte(file)); err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("%q: got %v, want %s", file, err, line)
		}
	}
}
