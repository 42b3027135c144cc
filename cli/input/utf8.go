package input

import "unicode/utf8"

// CheckUTF8 returns an error if a request cannot carry a text: JSON would replace its invalid bytes. The error has the description
// and not the text, which can be secret.
func CheckUTF8(text, description string, args ...any) error {
	if utf8.ValidString(text) {
		return nil
	}
	return BadFile(description+" is not UTF-8, and nothing was changed: iconv converts a text, and convmv converts file names", args...)
}
