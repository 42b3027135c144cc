package kernopts

import (
	"slices"
	"strings"
)

// Change returns a line with the added options, and without the removed options. A repetition changes nothing.
//
// The added options stay together, and are never removed. A removed name without a value stands for all values. A size of
// huge pages is removed with its count.
//
// The state machine calls Change, so another result needs a new format.
func Change(line, added, removed string) string {
	options, arguments := parts(line)
	moreOptions, moreArguments := parts(added)
	return lineOf(change(options, moreOptions, removed), change(arguments, moreArguments, removed))
}

func change(list, added []string, removed string) []string {
	before, after := placeOf(added, list)
	var pages pageFilter
	before = pages.filter(before, removed)
	pages.filter(added, "") // the later counts can belong to an added size
	after = pages.filter(after, removed)
	return slices.Concat(without(before, removed), added, without(after, removed))
}

// placeOf returns the options of a list that belong before and after the added options.
func placeOf(added, list []string) (before, after []string) {
	at := lastIndex(list, added, equal)
	if at < 0 {
		return list, nil
	}
	before = list[:at]
	after = list[at+len(added):]
	switch {
	case len(after) == 0:
	case isPageCount(added[0]) && lacksPageCount(after): // the same count for another size
		return list, nil
	case overrides(after, added):
		return slices.Concat(before, after), nil
	}
	return before, after
}

// overrides reports whether a later option has the name of an earlier option. The options for huge pages add up instead.
func overrides(later, earlier []string) bool {
	return slices.ContainsFunc(later, func(l string) bool {
		return !isPageCount(l) && nameOf(l) != "hugepagesz" && slices.ContainsFunc(earlier, func(e string) bool { return nameOf(e) == nameOf(l) })
	})
}

func without(list []string, removed string) []string {
	unwanted := units(removed)
	var kept []string
	for _, option := range list {
		kept = append(kept, option)
		for _, unit := range unwanted {
			if at := len(kept) - len(unit); at >= 0 && slices.EqualFunc(kept[at:], unit, matches) {
				kept = kept[:at]
			}
		}
	}
	return kept
}

// Find returns the removed options that [Change] finds in a line, and the others.
func Find(line, removed string) (found, missing []string) {
	list := slices.Concat(parts(line))
	for _, unit := range units(removed) {
		if lastIndex(list, unit, matches) >= 0 {
			found = append(found, strings.Join(unit, " "))
		} else {
			missing = append(missing, strings.Join(unit, " "))
		}
	}
	return found, missing
}

// units returns the options of a line one by one, but a size of huge pages together with its count.
func units(line string) (all [][]string) {
	previous := ""
	for _, option := range Split(line) {
		if isPageCount(option) && isPageSize(previous) && strings.Contains(previous, "=") {
			all[len(all)-1] = []string{previous, option}
		} else {
			all = append(all, []string{option})
		}
		previous = option
	}
	return all
}

// lastIndex returns the last position of a sequence in a list, or -1.
func lastIndex(list, sequence []string, same func(option, wanted string) bool) int {
	for at := len(list) - len(sequence); at >= 0; at-- {
		if slices.EqualFunc(list[at:at+len(sequence)], sequence, same) {
			return at
		}
	}
	return -1
}

func equal(a, b string) bool { return matches(a, b) && matches(b, a) }

// matches reports whether an option has the wanted name, and the wanted value if there is one.
func matches(option, wanted string) bool {
	name, value, hasValue := Parse(option)
	wantedName, wantedValue, wantsValue := Parse(wanted)
	return name == wantedName && (!wantsValue || hasValue && value == wantedValue)
}
