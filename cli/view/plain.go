package view

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/clustervision/luna/cli/terminal"
)

const (
	// gap is the number of blanks between the columns of a plain table.
	gap = 2
	// minPlainWrapped is the least width to which a plain table wraps its last column.
	minPlainWrapped = 20
)

// WritePlain prints the table as aligned columns without borders.
func (t *Table) WritePlain(w io.Writer) error {
	columns, _ := terminal.Size(w)
	_, err := io.WriteString(w, t.plainText(columns))
	return err
}

// plainText returns the plain table. If it is wider than columns, it loses its empty columns, and the last column is wrapped.
// 0 means no limit.
func (t *Table) plainText(columns int) string {
	rows := t.plainRows()
	if len(rows) == 0 {
		return ""
	}
	if columns > 0 && sum(columnWidths(rows, gap))-gap > columns {
		dropEmptyColumns(rows)
	}
	widths := columnWidths(rows, gap)
	last := len(widths) - 1
	if room := columns - sum(widths[:last]); room >= minPlainWrapped {
		wrapColumn(rows, last, room)
	}
	var b strings.Builder
	for _, cells := range rows {
		for _, line := range rowLines(cells, widths) {
			b.WriteString(strings.TrimRight(strings.Join(line, ""), " ") + "\n")
		}
	}
	return b.String()
}

// plainRows returns the lines of each cell. A list has a header, and one line for each object, so that grep finds whole objects.
func (t *Table) plainRows() (rows [][][]string) {
	if !t.ofOneObject {
		var header [][]string
		for _, name := range t.Header {
			header = append(header, []string{strings.ToUpper(cmp.Or(t.plainNames[name], name))})
		}
		rows = append(rows, header)
	}
	for _, values := range t.rows {
		var cells [][]string
		for _, v := range values {
			text := plainCell(v)
			if !t.ofOneObject {
				text = strings.ReplaceAll(text, "\n", ", ")
			}
			cells = append(cells, strings.Split(text, "\n"))
		}
		if !t.ofOneObject || !isEmpty(cells[1]) {
			rows = append(rows, cells)
		}
	}
	return rows
}

// released is a text that bordered tables keep for scripts, although plain tables have more usual words.
type released string

var usualWords = strings.NewReplacer(
	"cut off", "without quorum", "cut_off", "without quorum", ", wanted ", ", target ",
	"reinstallation ordered", "reinstall requested", " kept ", " preserved ", "packed by", "built by",
)

func plainCell(v any) string {
	if text, ok := v.(released); ok {
		v = usualWords.Replace(string(text))
	}
	text := strings.ReplaceAll(Cell(v, 1), "\r\n", "\n")
	return orUnset(terminal.Printable(strings.TrimRight(text, "\n")))
}

func isEmpty(cell []string) bool { return slices.Equal(cell, []string{Unset}) }

// dropEmptyColumns removes the columns that have no value below the first row.
func dropEmptyColumns(rows [][][]string) {
	for column := len(rows[0]) - 1; column > 1; column-- {
		hasValue := func(cells [][]string) bool { return !isEmpty(cells[column]) }
		if slices.ContainsFunc(rows[1:], hasValue) {
			continue
		}
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
	}
}

func sum(numbers []int) (total int) {
	for _, n := range numbers {
		total += n
	}
	return total
}
