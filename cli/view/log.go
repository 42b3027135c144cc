package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clustervision/luna/api"
)

// Described returns a log entry as one line: ID, action, user, time, objects.
func Described(e api.Entry) string {
	return fmt.Sprintf("change %d (%s by %s, %s: %s)", e.ID, InWords(e), cmp.Or(e.By, "-"),
		LocalTime(e.At), strings.Join(e.Objects, ", "))
}

// LogTable returns the rows of luna log.
func LogTable(entries []api.Entry) *Table {
	t := &Table{Header: []string{"ID", "Time", "Who", "From", "What", "Objects"}}
	for _, e := range entries {
		t.Add(e.ID, LocalTime(e.At), cmp.Or(e.By, "-"), cmp.Or(e.From, "-"), InWords(e), strings.Join(e.Objects, "\n"))
	}
	return t
}

// InWords returns the action of a log entry as text, and whether the action was undone.
func InWords(e api.Entry) string {
	words := strings.ReplaceAll(e.Verb, "-", " ")
	if e.UndoneBy != 0 {
		words += fmt.Sprintf(" (undone by %d)", e.UndoneBy)
	}
	return words
}
