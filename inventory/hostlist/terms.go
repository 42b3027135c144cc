package hostlist

import (
	"fmt"
	"strings"
	"unicode"
)

// Operators are the characters between the terms of a selection.
const Operators = ",!&"

// Term is a part of a list with the preceding operator. The operator of the first term is a comma.
type Term struct {
	Op   byte
	Text string
}

// Split splits a list at the operators outside of brackets. If '!' is an operator, ",-" and ",!" are accepted
// as '!', also at the beginning of the list.
func Split(list, operators string) ([]Term, error) {
	if strings.Count(list, ",")+strings.Count(list, "!")+strings.Count(list, "&") >= MaxNames { // each term has at least one name
		return nil, ErrTooMany
	}
	terms, start, open := []Term{{Op: ','}}, 0, -1
	cut := func(end int) { terms[len(terms)-1].Text = list[start:end] }
	for i := range len(list) {
		switch c := list[i]; {
		case c == '[' && open >= 0:
			return nil, fmt.Errorf("brackets within brackets at character %d", i+1)
		case c == '[':
			open = i
		case c == ']' && open < 0:
			return nil, fmt.Errorf("']' at character %d closes no bracket", i+1)
		case c == ']':
			open = -1
		case open < 0 && strings.IndexByte(operators, c) >= 0:
			if c == '!' && start == i && terms[len(terms)-1].Op == ',' {
				terms[len(terms)-1].Op = '!' // ",!" means "!"
			} else {
				cut(i)
				terms = append(terms, Term{Op: c})
			}
			start = i + 1
		case c == '-' && start == i && terms[len(terms)-1].Op == ',' && strings.Contains(operators, "!"):
			terms[len(terms)-1].Op = '!'
			start = i + 1
		}
	}
	if open >= 0 {
		return nil, fmt.Errorf("the bracket at character %d is not closed", open+1)
	}
	cut(len(list))
	for _, t := range terms {
		if t.Text == "" {
			return nil, fmt.Errorf("a name is missing at a comma or another operator, or the list is empty")
		}
	}
	return terms, nil
}

// Excluded returns the different terms that a selection takes away. A malformed selection has none.
func Excluded(list string) (texts []string) {
	terms, _ := Split(list, Operators)
	seen := map[string]bool{}
	for _, t := range terms {
		if t.Op == '!' && !seen[t.Text] {
			seen[t.Text] = true
			texts = append(texts, t.Text)
		}
	}
	return texts
}

// UnknownExclusion is the code of the warning of [ExcludesNothing].
const UnknownExclusion = "unknown-exclusion"

// ExcludesNothing returns the warning about count excluded names that no node has. The warning fits into a header of HTTP.
func ExcludesNothing(hostlist string, count int) string {
	const longest = 200
	if len(hostlist) > longest {
		hostlist = hostlist[:longest] + "..."
	}
	hostlist = strings.Map(printable, hostlist)
	if count == 1 {
		return "there is no node '" + hostlist + "', so this name excludes nothing"
	}
	return "there are no nodes '" + hostlist + "', so these names exclude nothing"
}

func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}
