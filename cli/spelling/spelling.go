package spelling

import (
	"strings"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"
)

// Explanations of mistakes in names and options, with suggestions.

// maxDistance is the maximum edit distance between a misspelt word and a suggestion.
const maxDistance = 2

// Nearest returns the words with the smallest edit distance to a misspelt word. The edit distance
// must be at most maxDistance and less than half of the length. The start of a word counts as an
// edit distance of 1, and so do two swapped letters.
func Nearest(typed string, words []string) []string {
	var near []string
	least := min(maxDistance, (utf8.RuneCountInString(typed)-1)/2)
	for _, w := range words {
		d := levenshtein.ComputeDistance(strings.ToLower(typed), strings.ToLower(w))
		isStart := len(typed) > 1 && strings.HasPrefix(w, typed)
		if isStart || isSwapped(typed, w) {
			d = min(d, 1)
		}
		if d < least {
			near = nil
		}
		if d <= least {
			least, near = d, append(near, w)
		}
	}
	return near
}

// isSwapped reports whether two words differ in the order of two adjacent letters.
func isSwapped(a, b string) bool {
	for i := 1; i < len(a); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return true
		}
	}
	return false
}
