package input

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"
)

// The first bytes of an xlsx or ods file, and of an xls file or an encrypted workbook.
const (
	zipMagic      = "PK\x03\x04"
	compoundMagic = "\xd0\xcf\x11\xe0"
)

// workbookSheet returns the sheet of a workbook that has nodes. Cells have the text that the spreadsheet shows.
func (o *TableOptions) workbookSheet(file string, content []byte) (_ *sheet, err error) {
	unreadable := func(cause any) error {
		return BadFile("%s cannot be read as xlsx (%v): save the table as xlsx without a password, or as CSV", file, cause)
	}
	defer func() {
		if recover() != nil { // the library trusts the indexes in a file
			err = unreadable("the file is damaged")
		}
	}()
	if bytes.HasPrefix(content, []byte(compoundMagic)) {
		return nil, unreadable("the file has the old format xls, or a password")
	}
	book, err := excelize.OpenReader(bytes.NewReader(content), excelize.Options{UnzipSizeLimit: MaxDocument, UnzipXMLSizeLimit: MaxDocument})
	if err != nil {
		return nil, unreadable(err)
	}
	defer book.Close()
	names := book.GetSheetList()
	if len(names) == 0 {
		return nil, unreadable("the file has another format")
	}
	if o.Sheet != "" && !slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, o.Sheet) }) {
		return nil, BadFile("%s has no sheet '%s': choose from '%s'", file, o.Sheet, strings.Join(names, "', '"))
	}
	var found *sheet
	var withNodes []string
	var largest []row
	room := maxAtOnce
	for _, name := range names {
		if visible, _ := book.GetSheetVisible(name); !strings.EqualFold(name, o.Sheet) && (o.Sheet != "" || !visible) {
			continue
		}
		rows, err := workbookRows(book, name, &room)
		if err != nil {
			return nil, unreadable(err)
		}
		if cellCount(rows) > cellCount(largest) {
			largest = rows
		}
		if at, score := o.findHeader(rows); score > 0 && cellCount(rows[at+1:]) > 0 {
			found, withNodes = sheetOf(file, rows, at), append(withNodes, name)
		}
	}
	if at, score := o.findHeader(largest); found == nil && score > 0 {
		return sheetOf(file, largest, at), nil
	}
	switch {
	case found == nil:
		return nil, noHeader(file, largest)
	case len(withNodes) > 1:
		return nil, BadFile("%s has nodes in the sheets '%s': choose one with --sheet", file, strings.Join(withNodes, "', '"))
	}
	return found, nil
}

// workbookRows returns the rows of a sheet up to the last row with a value. room is the number of cells that may still be read.
func workbookRows(book *excelize.File, name string, room *int) ([]row, error) {
	merged, kinds, err := specialCells(book, name)
	if err != nil {
		return nil, err
	}
	stream, err := book.Rows(name)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	var rows []row
	spend := func(cells int) error {
		if *room -= cells; *room < 0 {
			return fmt.Errorf("more than %d cells", maxAtOnce)
		}
		return nil
	}
	for line := 1; stream.Next(); line++ {
		cells, err := stream.Columns()
		if err != nil {
			return nil, err
		}
		if err := spend(len(cells)); err != nil {
			return nil, err
		}
		for column, kind := range kinds[line] {
			if kind == uncomputedCell && column < len(cells) {
				cells[column] = uncomputed
			}
		}
		if len(cells) > 0 {
			rows = append(rows, row{cells: cells, line: line, kinds: kinds[line], marked: strings.HasPrefix(cells[0], "#")})
		}
	}
	// A cell that spans several rows, such as the switch of a rack, has its value in each row.
	for _, m := range merged {
		first, exists := slices.BinarySearchFunc(rows, m.top, func(r row, line int) int { return r.line - line })
		if exists && m.wide && strings.Join(rows[first].cells, "") == rows[first].cell(m.column) {
			rows[first].heading = true
		}
		for i := first + 1; exists && i < len(rows) && rows[i].line <= m.bottom; i++ {
			missing := max(0, m.column+1-len(rows[i].cells))
			if err := spend(missing + 1); err != nil {
				return nil, err
			}
			rows[i].cells = append(rows[i].cells, make([]string, missing)...)
			rows[i].cells[m.column] = rows[first].rawCell(m.column)
			rows[i].setKind(m.column, rows[first].kinds[m.column])
		}
	}
	return rows, stream.Error()
}

// span is the first column of merged cells, with their first and last line.
type span struct {
	column, top, bottom int
	wide                bool // several columns
}

// uncomputed is the text of a cell whose formula has no stored result. Programs that write workbooks do not compute formulas.
const uncomputed = "\x00formula"

// cellKind is the type of a cell in a workbook.
type cellKind int

const (
	textCell       cellKind = iota
	valueCell               // a number, a date, a truth value or an error
	formulaCell             // with its result
	uncomputedCell          // a formula without a result
)

func (r *row) setKind(i int, kind cellKind) {
	if r.kinds == nil {
		r.kinds = map[int]cellKind{}
	}
	r.kinds[i] = kind
}

// storedCell is a cell in the XML of a sheet.
type storedCell struct {
	Ref     string    `xml:"r,attr"`
	Type    string    `xml:"t,attr"`
	Formula *struct{} `xml:"f"`
	Value   string    `xml:"v"`
}

func (c storedCell) kind() cellKind {
	switch {
	case c.Formula != nil && c.Value == "" && c.Type != "str": // "str": the result is an empty text
		return uncomputedCell
	case c.Formula != nil:
		return formulaCell
	case c.Value == "" || c.Type == "s" || c.Type == "str" || c.Type == "inlineStr":
		return textCell
	}
	return valueCell
}

// storedRow is a row in the XML of a sheet. Rows and cells without a position follow their predecessors.
type storedRow struct {
	Line  int          `xml:"r,attr"`
	Cells []storedCell `xml:"c"`
}

// kindsOf returns the cells that are no plain text, by line and column.
func kindsOf(rows []storedRow) map[int]map[int]cellKind {
	kinds, line := map[int]map[int]cellKind{}, 0
	for _, stored := range rows {
		line = cmp.Or(stored.Line, line+1)
		var r row
		column := 0
		for _, c := range stored.Cells {
			column++
			if stated, _, err := excelize.CellNameToCoordinates(c.Ref); err == nil {
				column = stated
			}
			if kind := c.kind(); kind != textCell {
				r.setKind(column-1, kind)
			}
		}
		kinds[line] = r.kinds
	}
	return kinds
}

// specialCells returns the merged cells of a sheet, and the result of kindsOf. GetMergeCells of the library
// allocates all cells up to the last cell with a format, which can be billions. The library also ignores damaged XML.
func specialCells(book *excelize.File, name string) (spans []span, kinds map[int]map[int]cellKind, _ error) {
	part := func(file string, v any) error {
		content, _ := book.Pkg.Load(file)
		b, _ := content.([]byte)
		return xml.Unmarshal(b, v)
	}
	var relations struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Target string `xml:"Target,attr"`
		} `xml:"Relationship"`
	}
	if err := part("xl/_rels/workbook.xml.rels", &relations); err != nil {
		return nil, nil, err
	}
	var cells struct {
		Merged []struct {
			Ref string `xml:"ref,attr"`
		} `xml:"mergeCells>mergeCell"`
		Rows []storedRow `xml:"sheetData>row"`
	}
	for _, s := range book.WorkBook.Sheets.Sheet {
		for _, r := range relations.All {
			if s.Name != name || s.ID != r.ID {
				continue
			}
			if err := part(path.Join("xl", strings.TrimPrefix(r.Target, "/xl/")), &cells); err != nil {
				return nil, nil, err
			}
		}
	}
	for _, m := range cells.Merged {
		first, last, _ := strings.Cut(m.Ref, ":")
		column, top, err := excelize.CellNameToCoordinates(first)
		if right, bottom, errLast := excelize.CellNameToCoordinates(last); err == nil && errLast == nil {
			spans = append(spans, span{column - 1, top, bottom, right > column})
		}
	}
	return spans, kindsOf(cells.Rows), nil
}
