package view

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/inventory"
)

// Table is the output of list and show. People get [Table.WritePlain]. Scripts parse the output of [Table.Write], so
// its format is exactly that of Luna 1.2.
type Table struct {
	Header []string
	rows   [][]any
	// bars are the offsets of "|" in the text of the last column. The borders mark the bars like
	// separate columns (luna node list -1).
	bars []int
	// Tight reduces the padding to fit a terminal with 80 columns. Only for output that Luna 1.2
	// did not have.
	Tight bool

	ofOneObject bool              // each row is a key with its value
	plainNames  map[string]string // columns with another name in the plain form
}

// objectTable returns an empty table for the values of one object.
func objectTable() *Table {
	return &Table{Header: []string{"Parameter", "Value"}, ofOneObject: true}
}

// padding is the number of blanks after the longest line of a column.
const padding = 4

// showTable returns the table of an object: name, fields sorted by name, comment. The table has no
// name if name is nil.
func showTable(name any, fields map[string]any, comment *string) *Table {
	t := objectTable()
	if name != nil {
		t.Add("name", name)
	}
	for _, f := range slices.Sorted(maps.Keys(fields)) {
		t.Add(f, fields[f])
	}
	t.Add("comment", comment)
	return t
}

// withModern adds the fields that Luna 1.2 did not have, from the JSON of the object. Fields with the default value are
// left out.
func withModern(object string, fields map[string]any, o any) map[string]any {
	values, defaults := JSONFields(o), JSONFields(inventory.DefaultsOf(object))
	old := strings.FieldsFunc(syntax12.Options[object], func(r rune) bool { return r == ' ' || r == ':' })
	for _, f := range inventory.FieldsOf(object) {
		_, shown := fields[f.Name]
		if vars := VarsText(values[f.Name]); f.Name == "vars" && vars != "" {
			fields[f.Name] = vars
		}
		hasRow := shown || slices.Contains(old, f.Name)
		if hasRow || f.Kind() == "object" || isBookkeeping(f) {
			continue
		}
		v := values[f.Name]
		if list, ok := v.([]any); ok {
			v = FieldCell(list)
		}
		normal, known := defaults[f.Name]
		if f.Kind() == "list" {
			normal, known = nil, false
		}
		if known && v != normal || !known && !slices.Contains([]any{nil, "", false, 0.0}, v) {
			fields[f.Name] = v
		}
	}
	return fields
}

// Add adds a row.
func (t *Table) Add(cells ...any) { t.rows = append(t.rows, cells) }

// Write prints the table with borders. On a terminal every unset value is a dash.
func (t *Table) Write(w io.Writer) error {
	onTerminal := terminal.Is(w)
	rows := make([][][]string, 0, len(t.rows)+1) // row, column, line
	header := make([][]string, len(t.Header))
	for i, h := range t.Header {
		header[i] = []string{h}
	}
	rows = append(rows, header)
	for _, r := range t.rows {
		cells := make([][]string, len(r))
		for i, v := range r {
			column := i
			if onTerminal {
				column = 1
			}
			cells[i] = strings.Split(terminal.Printable(Cell(v, column)), "\n")
		}
		rows = append(rows, cells)
	}
	padding := padding
	if t.Tight {
		padding = 1
	}
	widths := columnWidths(rows, padding)
	if columns, _ := terminal.Size(w); onTerminal && len(t.bars) == 0 {
		wrapLast(rows, widths, padding, columns)
	}
	border := t.border(widths)
	var b strings.Builder
	b.WriteString(border)
	writeRow(&b, rows[0], widths)
	b.WriteString(border)
	for _, r := range rows[1:] {
		writeRow(&b, r, widths)
	}
	b.WriteString(border)
	_, err := io.WriteString(w, b.String())
	return err
}

// columnWidths returns the width of each column. The dimensions of rows are row, column and line.
func columnWidths(rows [][][]string, padding int) []int {
	widths := make([]int, len(rows[0]))
	for _, r := range rows {
		for i, lines := range r {
			for _, line := range lines {
				widths[i] = max(widths[i], terminal.Width(line)+padding)
			}
		}
	}
	return widths
}

// minWrapped is the minimum width of a wrapped last column. A narrower column would be unreadable.
const minWrapped = 30

// wrapLast wraps the lines of the last column, if the table is wider than the terminal.
func wrapLast(rows [][][]string, widths []int, padding, columns int) {
	last := len(widths) - 1
	total := 1
	for _, w := range widths {
		total += w + 2
	}
	room := widths[last] - padding - (total - columns)
	if columns == 0 || total <= columns || room < minWrapped {
		return
	}
	wrapColumn(rows, last, room)
	widths[last] = room + padding
}

func wrapColumn(rows [][][]string, column, room int) {
	for _, r := range rows {
		var wrapped []string
		for _, line := range r[column] {
			wrapped = append(wrapped, terminal.WrapLine(line, room)...)
		}
		r[column] = wrapped
	}
}

func (t *Table) border(widths []int) string {
	var b strings.Builder
	for i, w := range widths {
		line := []byte("+" + strings.Repeat("-", w+1))
		if i == len(widths)-1 {
			for _, at := range t.bars {
				line[at+2] = '+' // the text starts after '+' and a blank
			}
		}
		b.Write(line)
	}
	return b.String() + "+\n"
}

func writeRow(b *strings.Builder, cells [][]string, widths []int) {
	for _, line := range rowLines(cells, widths) {
		b.WriteString("| " + strings.Join(line, "| ") + "|\n")
	}
}

// rowLines returns the padded cells for each line of a row.
func rowLines(cells [][]string, widths []int) [][]string {
	height := 1
	for _, lines := range cells {
		height = max(height, len(lines))
	}
	padded := make([][]string, height)
	for y := range height {
		for i, lines := range cells {
			line := ""
			if y < len(lines) {
				line = lines[y]
			}
			padded[y] = append(padded[y], line+strings.Repeat(" ", widths[i]-terminal.Width(line)))
		}
	}
	return padded
}

// Cell returns the text of a cell. As in Luna 1.2, an unset value is a dash in the second column
// and "None" in the remaining columns. An empty value is blank.
func Cell(v any, column int) string {
	switch v := v.(type) {
	case nil:
		if column == 1 {
			return "-"
		}
		return "None"
	case *string:
		if v == nil {
			return Cell(nil, column)
		}
		return *v
	case bool:
		if v {
			return "yes"
		}
		return "no"
	}
	return fmt.Sprint(v)
}

// orNil returns nil for an empty string.
func orNil(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// Ref formats a reference to an object as [NAME].
func Ref(name string) any {
	if name == "" {
		return nil
	}
	return "[" + name + "]"
}
