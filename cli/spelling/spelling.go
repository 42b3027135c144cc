package spelling

import (
	"strings"
)

// Explanations of mistakes in names and options, with suggestions.

// maxDistance is the maximum edit distance between a misspelt word and a suggestion.
const maxDistance = 2

// Nearest returns the words with the smallest edit distance to a misspelt word. The edit distance
// must be at most maxDistance and less than half of the length. The start of a word counts as an
// edit distance of 1, and so do two swapped letters.
func Nearest(typed string, words []string) []string {
	var near []string
	least := min(maxDistance, (len(typed)-1)/2)
	for _, w := range words {
		d := EditDistance(strings.ToLower(typed), strings.ToLower(w))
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

// EditDistance returns the Levenshtein distance: the number of letters to insert, remove or
// replace.
func EditDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replaced := diagonal
			if a[i] != b[j] {
				replaced++
			}
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
