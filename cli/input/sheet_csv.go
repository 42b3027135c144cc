package input

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"math"
	"regexp"
	"unicode"
	"unicode/utf8"
)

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
		best, header, most := rune(0), 0, 0
		for _, delimiter := range delimiters {
			rows := newCSVReader(file, text, delimiter, comment).rows(maxTitleRows + 1)
			if at, score := o.findHeader(rows); score > most {
				best, header, most = delimiter, at, score
			}
			if comment != 0 && cellCount(rows) > cellCount(widest) {
				widest = rows
			}
		}
		if most > 0 {
			r := newCSVReader(file, text, best, comment)
			top := r.rows(header + 1)
			r.Comment = 0 // the reader of the table decides about further comments
			return sheetOf(file, append(top, r.rows(math.MaxInt)...), header), nil
		}
	}
	return nil, noHeader(file, widest)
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

// rows returns up to n further rows.
func (r *csvReader) rows(n int) (rows []row) {
	for len(rows) < n {
		next := r.next()
		if errors.Is(next.err, io.EOF) {
			break
		}
		rows = append(rows, next)
	}
	return rows
}

func (r *csvReader) next() row {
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
		return row{} // a comment
	case isMalformed && err != nil:
		return row{err: BadFile("%s:%d:%d: this is not valid CSV: a cell that begins with a quote must end with a quote. Write a quote within the cell twice",
			r.file, malformed.StartLine, malformed.Column)}
	case err != nil:
		return row{err: err}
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
	return next
}

// followsBlank reports whether the reader has skipped blanks before the cell without quotes at an offset of a line.
func (r *csvReader) followsBlank(line []byte, offset int) bool {
	if offset >= len(line) || line[offset] == '"' || !r.TrimLeadingSpace {
		return false
	}
	before, _ := utf8.DecodeLastRune(line[:offset])
	return unicode.IsSpace(before)
}
