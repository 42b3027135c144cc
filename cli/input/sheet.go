package input

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// row is a row of a sheet.
type row struct {
	cells []string
	line  int
	// columns has the position of each cell in its line. A workbook has no positions.
	columns []int
	// indented has the indexes of the cells that follow blanks in their line.
	indented []int
	// kinds has the cells of a workbook that are no plain text, by index.
	kinds map[int]cellKind
	// marked reports whether the row begins with #. heading marks a row whose first value spans several columns.
	marked, heading bool
	// err is the error of a row that is not valid CSV. The row has no cells, and does no harm above the header.
	err error
}

// cell returns a cell without the blanks around it, or "" beyond the end of the row.
func (r row) cell(i int) string {
	return strings.Trim(strings.TrimSpace(r.rawCell(i)), " \u200b\ufeff") // invisible characters from web pages
}

// rawCell is like cell, but keeps the blanks.
func (r row) rawCell(i int) string {
	if i >= len(r.cells) {
		return ""
	}
	return r.cells[i]
}

// blank reports whether all cells are empty. Spreadsheets write such rows.
func (r row) blank() bool {
	return !slices.ContainsFunc(r.cells, func(v string) bool { return strings.TrimSpace(v) != "" })
}

// hasAddress reports whether a row has a MAC address or an IP address.
func (r row) hasAddress() bool {
	return slices.ContainsFunc(r.cells, func(v string) bool {
		_, errMAC := inventory.ParseMAC(v)
		_, errIP := netip.ParseAddr(strings.TrimSpace(v))
		return errMAC == nil || errIP == nil
	})
}

// errorAt returns an error that begins with the position of a cell.
func (r row) errorAt(file string, i int, format string, args ...any) error {
	place := columnLetters(i)
	if i < len(r.columns) {
		place = strconv.Itoa(r.columns[i])
	}
	return BadFile("%s:%d:%s: %s", file, r.line, place, fmt.Sprintf(format, args...))
}

// columnLetters returns the name of a column in a spreadsheet: A for 0, AA for 26.
func columnLetters(i int) string {
	if i < 26 {
		return string(rune('A' + i))
	}
	return columnLetters(i/26-1) + columnLetters(i%26)
}

// sheet is a table with its header row.
type sheet struct {
	name          string // for messages
	above, header row
	rows          []row // below the header
}

// sheetOf returns the sheet whose header is the row with the index at.
func sheetOf(file string, rows []row, at int) *sheet {
	s := &sheet{name: file, header: rows[at], rows: rows[at+1:]}
	if at > 0 {
		s.above = rows[at-1]
	}
	return s
}

// joinHeader makes the next row the header, if it has the titles below groups such as BMC. The titles of the first row stay in
// the columns that have no second title.
func (s *sheet) joinHeader(o *TableOptions) {
	if len(s.rows) == 0 {
		return
	}
	second := s.rows[0]
	hasName, hasTitle := false, false
	for i := range min(len(second.cells), maxColumns) {
		if below := second.cell(i); below != "" {
			isAddress := addressTitle.MatchString(squash(below)) // also below "Host"
			hasName = hasName || !isAddress && o.meaning(s.header.cell(i)).key == "name"
			hasTitle = hasTitle || isAddress || cardTitle.MatchString(squash(below))
		}
	}
	if hasName || !hasTitle || second.hasAddress() {
		return
	}
	second.cells = append(second.cells, make([]string, max(0, len(s.header.cells)-len(second.cells)))...)
	for i := range second.cells {
		second.cells[i] = cmp.Or(second.cell(i), s.header.cell(i))
	}
	s.above, s.header, s.rows = s.header, second, s.rows[1:]
}

// maxTitleRows limits the rows above the header.
const maxTitleRows = 100

// findHeader returns the index of the row that names the columns best, with its score. The score is 0 if no row has a
// column for the names of nodes.
func (o *TableOptions) findHeader(rows []row) (at, best int) {
	for i, r := range rows[:min(len(rows), maxTitleRows+1)] {
		switch score := o.headerScore(r); {
		case best > 0 && r.hasAddress(): // the nodes have begun
			return at, best
		case score > best && !r.hasAddress():
			at, best = i, score
		}
	}
	return at, best
}

// noHeader returns the error for a sheet without a column for the names of nodes. The message quotes the probable header.
func noHeader(file string, rows []row) error {
	filled := func(r row) int {
		return len(slices.DeleteFunc(slices.Clone(r.cells), func(v string) bool { return v == "" }))
	}
	if rows = slices.DeleteFunc(slices.Clone(rows[:min(len(rows), maxTitleRows)]), row.blank); len(rows) == 0 {
		return BadFile("%s: there is no line in it that names the columns", file)
	}
	r := slices.MaxFunc(rows, func(a, b row) int { return filled(a) - filled(b) })
	if r.hasAddress() && len(r.cells) > 2 { // no header, so a later cell can have a password
		r.cells = []string{r.cells[0], "..."}
	}
	if yamlKey.MatchString(r.cell(0)) {
		return r.errorAt(file, 0, "this looks like YAML, but luna import reads only tables, the nodes.conf and the node exports of Warewulf, and the output of lsdef -z of xCAT. "+
			"luna apply reads the YAML of Luna, and a table needs a column 'name'")
	}
	return r.errorAt(file, 0, "no column is called 'name' or 'hostname' in '%.80s': add a line with the names of the columns, or give --column 'TITLE=name'",
		strings.Join(r.cells, ", "))
}

var yamlKey = regexp.MustCompile(`^[a-z][\w ]*: |:$`)

func cellCount(rows []row) (n int) {
	for _, r := range rows {
		n += len(r.cells)
	}
	return n
}
