// Package shellword quotes texts for a POSIX shell.
package shellword

import "strings"

// Quote returns a text as one word, which the shell does not expand.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
