// Package textfile converts text, as editors and spreadsheets save it, to UTF-8 with the line ends of Unix.
package textfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns the text of a file in UTF-8, or in UTF-16 with a byte order mark. For any other file, the error has the name,
// the line and the remedy.
func Read(name string, file []byte) ([]byte, error) {
	text := Decode(file)
	endsInHalfCharacter := bytes.HasSuffix(text, []byte("\ufffd")) && !utf8.Valid(file)
	if isText(text) && !endsInHalfCharacter {
		return text, nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			break
		}
		if !isText(line) {
			return nil, fmt.Errorf("%s is not UTF-8 text: line %d has a zero byte, or another encoding. Remove the byte, or save the file as UTF-8", name, number)
		}
	}
	return nil, fmt.Errorf("%s is not UTF-8 text: line %d has another encoding. Save the file as UTF-8", name, number)
}

// isText refuses zero bytes, because UTF-32, and UTF-16 without a mark, can otherwise pass for UTF-8.
func isText(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// Decode is [Read] without the check, for the beginning of a file, and for files whose comments do not matter.
func Decode(file []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // replaces invalid UTF-16
	return withoutOldEnds(text)
}

// UnixLines replaces every kind of line end with a line feed.
func UnixLines(text []byte) []byte {
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}

// withoutOldEnds removes the end of a file in DOS, which "copy" still appends. If all lines end with a carriage return alone, they
// get line feeds instead. An editor can add one line feed at the end of such a file.
func withoutOldEnds(text []byte) []byte {
	text = bytes.TrimSuffix(text, []byte("\x1a"))
	if body := bytes.TrimRight(text, "\r\n"); bytes.IndexByte(body, '\n') < 0 && bytes.IndexByte(body, '\r') >= 0 {
		return UnixLines(text)
	}
	return text
}
