package textfile

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestEncodingsAndLineEnds(t *testing.T) {
	const clean = "set -e\necho größer 計 🐍\n"
	for name, e := range map[string]encoding.Encoding{
		"UTF-8": unicode.UTF8, "UTF-8 with mark": unicode.UTF8BOM,
		"UTF-16LE": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "UTF-16LE with mark": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "UTF-16BE with mark": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		"UTF-32LE": utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), "UTF-32BE": utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			file, err := e.NewEncoder().Bytes([]byte(strings.ReplaceAll(clean, "\n", end)))
			if err != nil {
				t.Fatal(err)
			}
			text := Decode(file)
			if got := Plain(string(text)); got != clean || Check("f", text) != nil {
				t.Errorf("%s, %q: the script is %q", name, end, got)
			}
			if got := string(UnixLines(text)); got != clean {
				t.Errorf("%s, %q: the lines are %q", name, end, got)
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

func TestCheck(t *testing.T) {
	for file, line := range map[string]string{"a\nb\xe9\nc": "line 2", "\xff\xfea\x00b": "line 1"} { // the second file is cut off
		if err := Check("f", Decode([]byte(file))); err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("%q: got %v, want %s", file, err, line)
		}
	}
}
