package luna12

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Severity is the effect of the import on a value that needs attention.
type Severity string

// The severities.
const (
	Adjusted Severity = "adjusted" // the value was changed
	Dropped  Severity = "dropped"  // the value was not imported
	Warning  Severity = "warning"  // the value was imported, but the administrator should check it
)

// Finding is a message for the administrator about an import.
type Finding struct {
	Object   string   `json:"object"` // type: "network", "node", ..., "mac", "collection"
	Name     string   `json:"name"`   // in 1.2, without control characters
	Severity Severity `json:"severity"`
	Text     string   `json:"text"` // one line
}

// String returns the finding as a line: "dropped [node/node017] ...".
func (f Finding) String() string {
	return fmt.Sprintf("%-8s [%s/%s] %s", f.Severity, f.Object, f.Name, f.Text)
}

// Report contains all findings of an import, sorted by type and name of the object.
type Report []Finding

// String returns the report as lines.
func (r Report) String() string {
	var b strings.Builder
	for _, f := range r {
		b.WriteString(f.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// reportOrder is the order of the types in a report. References point from later to earlier types.
var reportOrder = []string{"cluster", "network", "osimage", "bmcsetup", "group", "switch", "otherdev", "node", "mac", "collection"}

// order sorts the report. The findings of an object keep their order.
func (r Report) order() {
	slices.SortStableFunc(r, func(a, b Finding) int {
		return cmp.Or(
			cmp.Compare(slices.Index(reportOrder, a.Object), slices.Index(reportOrder, b.Object)),
			cmp.Compare(a.Name, b.Name),
		)
	})
}

// printable returns a value of 1.2 for a line on a terminal: without control characters, and with a limited length.
// Luna 1.2 did not check its values.
func printable(s string) string {
	const most = 100
	s = oneLine(s)
	if r := []rune(s); len(r) > most {
		s = string(r[:most]) + "..."
	}
	return s
}

func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
}
