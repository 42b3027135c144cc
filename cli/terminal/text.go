package terminal

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mattn/go-runewidth"
)

// WrapLine splits a line at blanks and after commas into lines of at most room columns. A longer word is cut.
func WrapLine(line string, room int) []string {
	var lines []string
	for Width(line) > room {
		cut := 0
		for i := range line {
			if Width(line[:i]) > room {
				break
			}
			cut = i
		}
		if end := max(strings.LastIndexByte(line[:cut+1], ' '), strings.LastIndexByte(line[:cut], ',')+1); end > cut/2 {
			cut = end
		}
		lines = append(lines, strings.TrimRight(line[:cut], " "))
		line = strings.TrimLeft(line[cut:], " ")
	}
	return append(lines, line)
}

// Printable replaces characters that can deceive the reader of a terminal. Comments, scripts and
// error messages of nodes may contain them.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if IsDeceptive(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// SingleLine replaces control characters and line breaks.
func SingleLine(s string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(Printable(s))
}

// IsDeceptive reports whether a character moves the cursor, changes colours or turns the
// direction of the text around it.
func IsDeceptive(r rune) bool {
	return r != '\n' && r != '\t' && unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
}

// Width returns the number of terminal columns of a line, independent of the locale. A tab counts
// as 1, as in Luna 1.2.
func Width(line string) int {
	for i := range len(line) {
		if line[i] >= utf8.RuneSelf {
			c := runewidth.Condition{}
			return c.StringWidth(line) + strings.Count(line, "\t")
		}
	}
	return len(line) // ASCII, the usual case: 100 times faster
}
