package textfile

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Plain returns a stored text, such as a script, for the program that reads it. The inventory keeps the line ends of Windows, and
// a text from the API or from an earlier release can have a byte order mark, or be in UTF-16 or UTF-32. A single carriage return
// within a line stays. The result must never change, because boots and the replay of the log depend on it.
func Plain(stored string) string {
	text := []byte(stored)
	if e, unit := wideEncoding(stored); e != nil && len(stored)%unit == 0 {
		text, _ = e.NewDecoder().Bytes(text) // replaces invalid characters
	}
	text = withoutOldEnds(bytes.TrimPrefix(text, []byte("\ufeff")))
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// wideEncoding returns the encoding of a text in UTF-16 or UTF-32 and the bytes of its units, or nil. Without a byte order mark, the
// first two characters must be ASCII.
func wideEncoding(stored string) (_ encoding.Encoding, unit int) {
	start := stored[:min(4, len(stored))]
	ascii := func(b byte) bool { return b > 0 && b < utf8.RuneSelf }
	switch {
	case start == "\xff\xfe\x00\x00":
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM), 4
	case start == "\x00\x00\xfe\xff":
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM), 4
	case strings.HasPrefix(start, "\xff\xfe"), len(start) == 4 && ascii(start[0]) && start[1] == 0 && ascii(start[2]) && start[3] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 2
	case strings.HasPrefix(start, "\xfe\xff"), len(start) == 4 && start[0] == 0 && ascii(start[1]) && start[2] == 0 && ascii(start[3]):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 2
	}
	return nil, 0
}
