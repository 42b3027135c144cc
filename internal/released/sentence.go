package released

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Sentence is a message with values, for both its writer and its reader. {name} stands for a word, and {name:pattern} for a value
// that fits a regular expression.
type Sentence string

var placeholder = regexp.MustCompile(`\{[^}]+\}`)

// With returns the message with the values in their order.
func (s Sentence) With(values ...any) string {
	return fmt.Sprintf(placeholder.ReplaceAllString(string(s), "%v"), values...)
}

// Pattern returns a regular expression for the message, with a named group for each value. It compiles no expression, because package
// variables call it at the start of each command.
func (s Sentence) Pattern() (pattern string) {
	for rest := string(s); rest != ""; {
		var words, value string
		words, rest, _ = strings.Cut(rest, "{")
		value, rest, _ = strings.Cut(rest, "}")
		pattern += regexp.QuoteMeta(words)
		if name, fits, _ := strings.Cut(value, ":"); name != "" {
			pattern += "(?P<" + name + ">" + cmp.Or(fits, `\S+`) + ")"
		}
	}
	return pattern
}
