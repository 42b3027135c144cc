package nodefiles

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/authkeys"
)

// keySums has the short checksums of the lines that Luna has written to a key file, and of their bare keys, sorted. With them, a run
// finds the lines after a sort or an editor has moved them away from their comments.
type keySums []string

func lineSum(line string) string { return sum([]byte(strings.TrimSpace(line)))[:16] }

func sumsOf(text string) (sums keySums) {
	for line := range strings.Lines(text) {
		sums = append(sums, lineSum(line))
	}
	return sums.with(bareSums(text))
}

// bareSums returns the sums of the keys in a text, without options and comments.
func bareSums(text string) (sums keySums) {
	for _, line := range authkeys.Parse(text) {
		sums = append(sums, lineSum("key "+line.Key))
	}
	return sums.with(nil)
}

// enclosedSums returns the sums of the lines that a key file has only between the comments of Luna.
func enclosedSums(text string) keySums {
	before, block, after := splitKeys(text)
	return slices.DeleteFunc(sumsOf(block), sumsOf(before+after).has)
}

func (s keySums) has(sum string) bool {
	_, found := slices.BinarySearch(s, sum)
	return found
}

func (s keySums) with(more keySums) keySums {
	all := slices.Concat(s, more)
	slices.Sort(all)
	return slices.Compact(all)
}

// allIn reports whether each of the lines is among some keys.
func (s keySums) allIn(keys []string) bool {
	sums := sumsOf(strings.Join(keys, "\n"))
	return len(sums.with(s)) == len(sums)
}

// withoutMoved returns a key file without the lines and comments of Luna that are outside their place.
func (s keySums) withoutMoved(text string) string {
	if len(s) == 0 {
		return text
	}
	before, block, after := splitKeys(text)
	if before+after == "" {
		return joinKeys("", block, "")
	}
	ours := s.with(sumsOf(beginKeys + endKeys))
	ours = slices.DeleteFunc(ours, bareSums(block).has) // a different second line for a key is the user's own
	others := func(part string) string {
		lines := slices.Collect(strings.Lines(part))
		lines = slices.DeleteFunc(lines, func(line string) bool { return slices.ContainsFunc(sumsOf(line), ours.has) })
		return strings.Join(lines, "")
	}
	return joinKeys(others(before), block, others(after))
}
