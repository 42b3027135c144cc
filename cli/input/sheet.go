package input

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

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
	next          func() (row, error) // io.EOF after the last row
}

// joinHeader makes the next row the header, if it has the titles below groups such as BMC. The titles of the first row stay in
// the columns that have no second title.
func (s *sheet) joinHeader(o *TableOptions) {
	next := s.next
	second, err := next()
	hasName, hasTitle := false, false
	for i := range min(len(second.cells), maxColumns) {
		if below := second.cell(i); below != "" {
			isAddress := addressTitle.MatchString(squash(below)) // also below "Host"
			hasName = hasName || !isAddress && o.meaning(s.header.cell(i)).key == "name"
			hasTitle = hasTitle || isAddress || cardTitle.MatchString(squash(below))
		}
	}
	if hasName || !hasTitle || second.hasAddress() {
		s.next = func() (row, error) {
			s.next = next
			return second, err
		}
		return
	}
	second.cells = append(second.cells, make([]string, max(0, len(s.header.cells)-len(second.cells)))...)
	for i := range second.cells {
		second.cells[i] = cmp.Or(second.cell(i), s.header.cell(i))
	}
	s.above, s.header = s.header, second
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

// separatorLine matches the first line with which a file tells Excel its delimiter.
var separatorLine = regexp.MustCompile(`^"?sep=([,;\t|])"?[,;\t]*\n`)

// csvSheet finds the delimiter and the header of a table in a text file. The best header determines the delimiter.
func (o *TableOptions) csvSheet(file string, content []byte) (*sheet, error) {
	text, err := Text(file, content)
	if err != nil {
		return nil, BadFile("%v, which Excel calls CSV UTF-8, or as xlsx", err)
	}
	if separators(text) > maxAtOnce {
		return nil, BadFile("%s has more than %d values", file, maxAtOnce)
	}
	delimiters := ",;\t|"
	if m := separatorLine.FindSubmatch(text); m != nil {
		delimiters = string(m[1])
	}
	var widest []row
	for _, comment := range []rune{'#', 0} { // the header itself begins with # if its first column has the numbers of the rows
		var found *sheet
		most := 0
		for _, delimiter := range delimiters {
			r := newCSVReader(file, text, delimiter, comment)
			rows := r.firstRows(maxTitleRows + 1)
			if comment != 0 && cellCount(rows) > cellCount(widest) {
				widest = rows
			}
			if at, score := o.findHeader(rows); score > most {
				r = newCSVReader(file, text, delimiter, comment)
				r.firstRows(at + 1)
				r.Comment = 0 // the reader of the table decides about further comments
				most, found = score, &sheet{name: file, header: rows[at], next: r.next}
				if at > 0 {
					found.above = rows[at-1]
				}
			}
		}
		if found != nil {
			return found, nil
		}
	}
	return nil, noHeader(file, widest)
}

func cellCount(rows []row) (n int) {
	for _, r := range rows {
		n += len(r.cells)
	}
	return n
}

// csvReader reads the rows of a text.
type csvReader struct {
	*csv.Reader
	file string
	text []byte
}

func newCSVReader(file string, text []byte, delimiter, comment rune) *csvReader {
	r := &csvReader{csv.NewReader(bytes.NewReader(text)), file, text}
	r.Comma, r.Comment, r.FieldsPerRecord = delimiter, comment, -1
	r.TrimLeadingSpace = delimiter != '\t' // the library would take the tab after an empty cell for a blank
	return r
}

// firstRows returns up to n rows. A malformed row is empty, because a title can have any text.
func (r *csvReader) firstRows(n int) (rows []row) {
	for range n {
		next, err := r.next()
		if errors.Is(err, io.EOF) {
			break
		}
		rows = append(rows, next)
	}
	return rows
}

func (r *csvReader) next() (row, error) {
	marked := r.Comment == 0 && bytes.HasPrefix(bytes.TrimLeft(r.text[r.InputOffset():], "\n"), []byte("#"))
	start := r.InputOffset()
	cells, err := r.Read()
	positions := r.Reader
	malformed, isMalformed := errors.AsType[*csv.ParseError](err)
	if isMalformed && errors.Is(err, csv.ErrBareQuote) && malformed.StartLine == malformed.Line {
		// A quote within a cell is text, as in: 19" rack. LazyQuotes on the whole file would hide a missing closing quote.
		read := bytes.TrimSuffix(r.text[:r.InputOffset()], []byte("\n"))
		positions = newCSVReader(r.file, read[bytes.LastIndexByte(read, '\n')+1:], r.Comma, 0).Reader
		positions.LazyQuotes = true
		cells, err = positions.Read()
	}
	switch {
	case isMalformed && err != nil && marked && malformed.StartLine == malformed.Line:
		return row{}, nil // a comment
	case isMalformed && err != nil:
		return row{}, BadFile("%s:%d:%d: this is not valid CSV: a cell that begins with a quote must end with a quote. Write a quote within the cell twice",
			r.file, malformed.StartLine, malformed.Column)
	case err != nil:
		return row{}, err
	}
	next := row{cells: cells, marked: marked, columns: make([]int, len(cells))}
	lines := bytes.Split(bytes.TrimSuffix(r.text[start:r.InputOffset()], []byte("\n")), []byte("\n"))
	last := lines[len(lines)-1]
	lastLine, _ := positions.FieldPos(len(cells) - 1)
	for i := range cells {
		line, column := positions.FieldPos(i)
		next.columns[i] = column
		if line == lastLine && r.followsBlank(last, column-1) {
			next.indented = append(next.indented, i)
		}
	}
	if next.line, _ = positions.FieldPos(0); isMalformed {
		next.line = malformed.Line
	}
	return next, nil
}

// followsBlank reports whether the reader has skipped blanks before the cell without quotes at an offset of a line.
func (r *csvReader) followsBlank(line []byte, offset int) bool {
	if offset >= len(line) || line[offset] == '"' || !r.TrimLeadingSpace {
		return false
	}
	before, _ := utf8.DecodeLastRune(line[:offset])
	return unicode.IsSpace(before)
}
