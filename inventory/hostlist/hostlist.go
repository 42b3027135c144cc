// Package hostlist expands and compresses lists of names such as node[001-003,007], and splits a selection of nodes into its terms.
// Package inventory evaluates the groups, tags and patterns in these terms.
package hostlist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// MaxNames is the largest number of names in a hostlist: ten times the largest planned cluster. The limit bounds
// the memory for a mistyped range.
const MaxNames = 100_000

// MaxName is the longest name, the limit of a DNS label (RFC 1035 §2.3.4).
const MaxName = 63

// Expand returns the names in a hostlist, in order and without duplicates. The syntax is the syntax of
// python-hostlist, which Luna 1.2 used: node[001-003,007] and a,b[01-02]. Several brackets produce every
// combination, and the last bracket varies fastest. Leading zeros of the first number in a range are kept.
//
// Expand checks the syntax, the number of names and their length. Expand does not check the names.
func Expand(list string) ([]string, error) {
	bad := func(format string, args ...any) ([]string, error) {
		if len(list) > 80 {
			list = strings.ToValidUTF8(list[:77], "") + "..."
		}
		return nil, fmt.Errorf("bad hostlist '%s': %s", list, fmt.Sprintf(format, args...))
	}
	elements, err := Split(list, ",")
	if err != nil {
		return bad("%v", err)
	}
	var names []string
	seen, total := map[string]bool{}, 0
	for _, e := range elements {
		more, err := ExpandTerm(e.Text, MaxNames+1-total)
		if err != nil {
			return bad("%v", err)
		}
		if total += len(more); total > MaxNames {
			return bad("%v", ErrTooMany)
		}
		for _, name := range more {
			if !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// ErrTooMany refuses a list with more than MaxNames names.
var ErrTooMany = fmt.Errorf("it stands for more than %d names: use a shorter range", MaxNames)

// ExpandTerm returns up to limit names of a hostlist without commas outside of brackets.
func ExpandTerm(text string, limit int) ([]string, error) {
	parts, err := parseElement(text)
	if err != nil {
		return nil, err
	}
	return combine(parts, limit), nil
}

// numbers is a range of decimal numbers in a bracket. The numbers are strings, because leading zeros are
// significant and the numbers can be larger than an int.
type numbers struct{ first, last string }

// part is a piece of an element: plain text, or the ranges in a bracket.
type part struct {
	text   string
	ranges []numbers // nil for a text
}

// parseElement parses an element. An element is refused if the shortest name is longer than MaxName: long names in
// a large range would need much memory.
func parseElement(e string) ([]part, error) {
	var parts []part
	length := 0
	for e != "" {
		text, rest, bracket := strings.Cut(e, "[")
		if text != "" {
			parts = append(parts, part{text: text})
		}
		if length += len(text); length > MaxName {
			return nil, errTooLong
		}
		if !bracket {
			break
		}
		inside, after, _ := strings.Cut(rest, "]")
		var p part
		for r := range strings.SplitSeq(inside, ",") {
			n, err := parseRange(r)
			if err != nil {
				return nil, err
			}
			p.ranges = append(p.ranges, n)
		}
		length += len(p.ranges[0].first)
		parts = append(parts, p)
		e = after
	}
	if length > MaxName {
		return nil, errTooLong
	}
	return parts, nil
}

var errTooLong = fmt.Errorf("it has a name of more than %d characters", MaxName)

func parseRange(r string) (numbers, error) {
	first, last, ok := strings.Cut(r, "-")
	if !ok {
		last = first
	}
	switch {
	case len(first) > MaxName || len(last) > MaxName:
		return numbers{}, errTooLong
	case !ok && hostlistOfRange(r) != "" && isDigit(r[0]):
		return numbers{}, fmt.Errorf("'%s' is neither a number nor a range of numbers: write %s", r, strings.TrimPrefix(hostlistOfRange(r), "node"))
	case !isNumber(first) || !isNumber(last):
		return numbers{}, fmt.Errorf("'%s' is neither a number nor a range of numbers", r)
	case compareNumbers(last, first) < 0:
		return numbers{}, fmt.Errorf("the range '%s' runs backwards", r)
	}
	return numbers{first, last}, nil
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// combine returns the names that the parts describe, up to limit.
func combine(parts []part, limit int) []string {
	names := []string{""}
	for _, p := range parts {
		if p.ranges == nil {
			for i := range names {
				names[i] += p.text
			}
			continue
		}
		longer := make([]string, 0, len(names))
		for _, name := range names {
			for _, r := range p.ranges {
				for n := r.first; len(longer) < limit; n = successor(n) {
					longer = append(longer, name+n)
					if compareNumbers(n, r.last) == 0 {
						break
					}
				}
			}
		}
		names = longer
	}
	return names
}

// Compress returns a short hostlist of the names, without duplicates. The order of the names has no
// influence on the result. Every name must be valid.
func Compress(names []string) string {
	items := make([]partial, 0, len(names))
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		items = append(items, partial{left: name})
	}
	for again := true; again; {
		items, again = fold(items)
	}
	slices.SortFunc(items, func(a, b partial) int { return cmp.Or(Natural(a.left, b.left), Natural(a.right, b.right)) })
	out := make([]string, len(items))
	for i, item := range items {
		out[i] = item.left + item.right
	}
	return strings.Join(out, ",")
}

// partial is a group of names during the compression. right is compressed. left is not compressed yet.
type partial struct{ left, right string }

// fold moves the last number of each left side to the right side, and merges items that differ only in this number.
// fold reports whether any left side contained a number.
func fold(items []partial) (folded []partial, any bool) {
	type key struct{ left, right string }
	digits := map[key][]string{}
	var order []key
	for _, item := range items {
		end := strings.LastIndexAny(item.left, "0123456789") + 1
		if end == 0 {
			folded = append(folded, item)
			continue
		}
		start := end
		for start > 0 && item.left[start-1] >= '0' && item.left[start-1] <= '9' {
			start--
		}
		k := key{item.left[:start], item.left[end:] + item.right}
		if digits[k] == nil {
			order = append(order, k)
		}
		digits[k] = append(digits[k], item.left[start:end])
	}
	for _, k := range order {
		folded = append(folded, partial{k.left, ranges(digits[k]) + k.right})
	}
	return folded, len(order) > 0
}

// ranges returns numbers as a bracket, or a single number without brackets.
func ranges(digits []string) string {
	slices.SortFunc(digits, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) })
	var out []string
	for i := 0; i < len(digits); {
		last := i
		for last+1 < len(digits) && digits[last+1] == successor(digits[last]) {
			last++
		}
		r := digits[i]
		if last > i {
			r += "-" + digits[last]
		}
		out = append(out, r)
		i = last + 1
	}
	if len(out) == 1 && len(digits) == 1 {
		return out[0]
	}
	return "[" + strings.Join(out, ",") + "]"
}

// successor returns the next decimal number, with at least the same number of digits.
func successor(digits string) string {
	b := []byte(digits)
	for i := len(b) - 1; i >= 0; i-- {
		if b[i] < '9' {
			b[i]++
			return string(b)
		}
		b[i] = '0'
	}
	return "1" + string(b)
}

// Sort sorts names in natural order: node9 before node10.
func Sort(names []string) {
	// The cheap comparison gives nearly the natural order. Then Natural needs about one call for each name.
	slices.SortFunc(names, func(a, b string) int {
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	slices.SortFunc(names, Natural)
}

// Natural compares names in natural order: numbers in names are compared by value.
func Natural(a, b string) int {
	for a != "" && b != "" {
		x, y := chunk(a), chunk(b)
		c := strings.Compare(x, y)
		if isDigit(x[0]) && isDigit(y[0]) {
			c = cmp.Or(compareNumbers(x, y), c)
		}
		if c != 0 {
			return c
		}
		a, b = a[len(x):], b[len(y):]
	}
	return cmp.Compare(len(a), len(b))
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// chunk returns the longest prefix that contains only digits or no digits.
func chunk(s string) string {
	for i := 1; i < len(s); i++ {
		if isDigit(s[i]) != isDigit(s[0]) {
			return s[:i]
		}
	}
	return s
}

func compareNumbers(x, y string) int {
	x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
	return cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y))
}
