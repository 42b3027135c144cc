// Package textfile converts text, as editors and spreadsheets save it, to UTF-8 with the line ends of Unix.
package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const byteOrderMark = "\ufeff"

// Decode returns the content of a file in UTF-8, without a byte order mark. A file in UTF-16 or UTF-32 is converted. The bytes of
// other files do not change: see [Check]. If all lines end with a carriage return alone, they get line feeds instead.
func Decode(file []byte) []byte {
	if e, unit := wideEncoding(file); e != nil && len(file)%unit == 0 {
		if text, err := e.NewDecoder().Bytes(file); err == nil {
			file = text
		}
	}
	file = bytes.TrimPrefix(file, []byte(byteOrderMark))
	file = bytes.TrimSuffix(file, []byte("\x1a")) // the end of a file in DOS, which "copy" still appends
	// An editor can add one line feed at the end of such a file.
	if body := bytes.TrimRight(file, "\r\n"); bytes.IndexByte(body, '\n') < 0 && bytes.IndexByte(body, '\r') >= 0 {
		return UnixLines(file)
	}
	return file
}

// wideEncoding returns the encoding of a file in UTF-16 or UTF-32 and the bytes of its units, or nil. Without a byte order mark, the
// first two characters must be ASCII.
func wideEncoding(file []byte) (_ encoding.Encoding, unit int) {
	start := string(file[:min(4, len(file))])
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

// Check returns an error with the line if a decoded file is not in UTF-8.
func Check(name string, text []byte) error {
	if utf8.Valid(text) {
		return nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			break
		}
	}
	return fmt.Errorf("%s is not UTF-8 text: line %d has another encoding. Save the file as UTF-8", name, number)
}

// UnixLines replaces every kind of line end with a line feed.
func UnixLines(text []byte) []byte {
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}

// Plain returns a stored text, such as a script, for the program that reads it. The inventory keeps the line ends of Windows, and
// a text from the API or from an earlier release can have a byte order mark. A single carriage return within a line stays.
func Plain(stored string) string {
	return strings.ReplaceAll(string(Decode([]byte(stored))), "\r\n", "\n")
}
