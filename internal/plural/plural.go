// Package plural makes the words of a message agree with a number.
package plural

import (
	"strconv"
	"strings"
)

// Form returns one for the number 1, and many for any other number.
func Form(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Count returns a number with its words, such as "1 node" or "2 addresses are".
func Count(n int, one, many string) string { return strconv.Itoa(n) + " " + Form(n, one, many) }

// List joins the first ten items of a list, and counts the others.
func List(items []string) string { return First(items, 10) }

// First joins some items from the start of a list, and counts the others.
func First(items []string, named int) string {
	list := strings.Join(items[:min(len(items), named)], ", ")
	if more := len(items) - named; more > 0 {
		list += " and " + strconv.Itoa(more) + " more"
	}
	return list
}

// One returns a noun with its indefinite article, such as "a node" or "an osimage".
func One(noun string) string {
	if strings.ContainsAny(noun[:1], "aeiou") {
		return "an " + noun
	}
	return "a " + noun
}
