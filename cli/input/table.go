package input

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// TableOptions control how a table of nodes is read.
type TableOptions struct {
	Group      string   // of the nodes without a group in the table
	Interfaces []string // of all groups; each can be a column
	Columns    []string // TITLE=KEY, or TITLE= to skip a column
	Sheet      string   // of a workbook
	// Networks have the networks of each interface in all groups.
	Networks map[string][]netip.Prefix
	// Tags returns the tags of the existing nodes, by name. Only a table with racks needs them.
	Tags func() (map[string][]string, error)

	fields  []string
	choices []choice
}

// ReadTable converts a table of nodes in CSV, TSV or xlsx to a document. The notes tell the user how the table was understood.
func ReadTable(file string, content []byte, o TableOptions) (_ *Document, notes []string, err error) {
	if err := o.parseChoices(); err != nil {
		return nil, nil, err
	}
	var s *sheet
	switch {
	case bytes.HasPrefix(content, []byte(zipMagic)), bytes.HasPrefix(content, []byte(compoundMagic)):
		s, err = o.workbookSheet(file, content)
	case o.Sheet != "":
		err = BadFile("%s is not a workbook: leave out --sheet", file)
	default:
		s, err = o.csvSheet(file, content)
	}
	if err != nil {
		return nil, nil, err
	}
	s.joinHeader(&o)
	t := tableReader{sheet: s, Document: newDocument(file), nodes: inventory.Objects[inventory.NodeSpec]{}, filled: map[int]bool{}, fields: o.fields}
	t.networks = o.Networks
	t.tagsOf = func() (map[string][]string, error) { return nil, nil }
	if o.Tags != nil {
		t.tagsOf = sync.OnceValues(o.Tags)
	}
	t.unread = map[int]*unreadColumn{}
	if t.columns, err = o.columnsOf(s); err != nil {
		return nil, nil, err
	}
	for _, r := range s.rows {
		if err := t.add(r, o.Group); err != nil {
			return nil, nil, err
		}
	}
	if len(t.nodes) == 0 {
		return nil, nil, BadFile("%s has no node in it", file)
	}
	if err := t.checkUnread(); err != nil {
		return nil, nil, err
	}
	t.JSON, err = json.Marshal(inventory.Document{Luna: inventory.DocumentVersion, Nodes: t.nodes})
	return t.Document, append(o.describeColumns(t.columns, t.filled), t.notes()...), err
}

// tableReader collects the nodes of a sheet.
type tableReader struct {
	*Document
	sheet    *sheet
	columns  []column
	nodes    inventory.Objects[inventory.NodeSpec]
	networks map[string][]netip.Prefix
	tagsOf   func() (map[string][]string, error)
	fields   []string // the keys that are no interfaces

	unread  map[int]*unreadColumn
	filled  map[int]bool // the skipped columns with values
	skipped []string     // the numbers of the skipped lines with values
	bare    []string     // the nodes whose rows have only a name
	numeric []int        // the lines whose passwords are numbers
}

func (t *tableReader) notes() (notes []string) {
	if len(t.skipped) > 0 {
		notes = append(notes, "skipped lines: "+strings.Join(t.skipped[:min(len(t.skipped), 20)], ", ")+strings.Repeat(", ...", min(1, len(t.skipped)/21)))
	}
	if len(t.bare) > 0 && len(t.bare) < len(t.nodes) {
		notes = append(notes, fmt.Sprintf("rows with only a name are nodes, too: %.200s. Begin a heading with #", hostlist.Compress(t.bare)))
	}
	if len(t.numeric) > 0 {
		notes = append(notes, t.numericNote())
	}
	return notes
}

// totalRow matches the name in a row with sums.
var totalRow = regexp.MustCompile(`(?i)^((grand|sub) ?)?(totals?|sum|summe|gesamt):?$`)

// rowNumber matches a first cell that begins with #, but is no comment.
var rowNumber = regexp.MustCompile(`^#[0-9]+$`)

// isComment reports whether a row is a comment. In a skipped column, #1 is a number.
func (t *tableReader) isComment(r row) bool {
	if !r.marked {
		return false
	}
	isNumber := !t.columns[0].marksNodes() && rowNumber.MatchString(r.cell(0))
	return !isNumber && !formulaError.MatchString(r.cell(0))
}

// hasNoNode reports whether a row with values is a repeated header, a sum, a heading or a remark.
func (t *tableReader) hasNoNode(r row) bool {
	read, used, titles, name := 0, 0, 0, ""
	for i, c := range t.columns {
		if !c.marksNodes() {
			continue
		}
		read++
		if v := r.cell(i); v != "" {
			if used++; v == t.sheet.header.cell(i) {
				titles++
			}
			if c.key == "name" {
				name = v
			}
		}
	}
	switch {
	case used == 0:
		return r.columns == nil || len(r.cells) <= len(t.sheet.header.cells)
	case used > 1 && used == titles, r.heading:
		return true
	case r.hasAddress():
		return false
	}
	// A sentence is a remark. A row with a different delimiter is an error.
	words := row{cells: strings.Fields(name)}
	isRemark := read > 1 && strings.Join(r.cells, "") == name && len(words.cells) > 1 && !words.hasAddress() && !strings.ContainsAny(name, ",;\t|")
	isBesideTotal := !strings.ContainsFunc(name, unicode.IsLetter) && slices.ContainsFunc(r.cells, totalRow.MatchString) // the count is no name
	return isRemark || isBesideTotal || totalRow.MatchString(name)
}

// add adds the node in a row, if the row has one.
func (t *tableReader) add(r row, group string) error {
	if r.err != nil {
		return r.err
	}
	mayBeNode := r.hasAddress() || len(r.cells) == len(t.columns) && r.cell(1) != ""
	if r.blank() || t.isComment(r) && !mayBeNode {
		return nil
	}
	if t.isComment(r) && t.columns[0].key == passwordKey {
		return r.errorAt(t.name, 0, "this row can be a comment, or have a password that begins with #: move the column of the passwords, or delete the row")
	}
	if t.isComment(r) || t.hasNoNode(r) {
		t.skipped = append(t.skipped, strconv.Itoa(r.line))
		return nil
	}
	name, node, err := t.readRow(r)
	if err != nil {
		return t.withoutPassword(r, err)
	}
	if first, twice := t.Lines["nodes/"+name]; twice {
		return BadFile("%s:%d: node '%s' stands in line %d already", t.name, r.line, name, first)
	}
	if len(node.Names()) == 0 {
		t.bare = append(t.bare, name)
	}
	if !node.Has("group") && group != "" {
		if err := t.setField(&node, "group", group); err != nil {
			return err
		}
	}
	if len(t.nodes) == hostlist.MaxNames {
		return BadFile("%s:%d: the table has more than %d nodes", t.name, r.line, hostlist.MaxNames)
	}
	t.Lines["nodes/"+name], t.nodes[name] = r.line, node
	for _, a := range node.Value.Interfaces {
		t.addresses[a.V4.String()], t.addresses[a.V6.String()] = r.line, r.line
	}
	return nil
}

// withoutPassword replaces the error about a row with moved cells, because any of these cells can have a password.
func (t *tableReader) withoutPassword(r row, err error) error {
	moved := r.columns != nil && len(r.cells) != len(t.sheet.header.cells)
	if !moved || !slices.ContainsFunc(t.columns, func(c column) bool { return c.key == passwordKey }) {
		return err
	}
	return r.errorAt(t.name, 0, "this row has %s, but the header has %d: add the missing cells, and put a password with a delimiter into quotes", plural.Count(len(r.cells), "cell", "cells"), len(t.sheet.header.cells))
}

// readRow returns the node in a row.
func (t *tableReader) readRow(r row) (name string, n inventory.Patch[inventory.NodeSpec], err error) {
	rack, vars := "", inventory.Vars{}
	for i := range r.cells {
		v := r.cell(i)
		switch {
		case v == "":
			continue
		case i >= len(t.sheet.header.cells) && r.columns != nil: // a delimiter in a cell without quotes has moved the cells
			return "", n, r.errorAt(t.name, i, "'%s' stands in no column: the header names %d", v, len(t.columns))
		case i >= len(t.columns) || t.columns[i].key == "":
			t.columns = append(t.columns, make([]column, max(0, i+1-len(t.columns)))...)
			t.filled[i] = true
			t.countUnread(i, v)
			continue
		}
		c := t.columns[i]
		v, err = cellValue(c.key, v)
		if c.key == rackColumn && err != nil { // an unreadable rack is no reason to refuse a delivery
			continue
		}
		if err == nil {
			err = t.checkLogin(r, i)
		}
		switch {
		case err != nil, v == "":
		case c.key == "name":
			name, err = v, inventory.CheckName("node", v)
		case c.key == rackColumn:
			rack = RackTag(v)
		case strings.HasPrefix(c.key, varsKey):
			vars[c.key[len(varsKey):]] = v
			err = setJSON(&n, "vars+", vars)
		default:
			err = t.setField(&n, c.key, v)
		}
		if err != nil {
			return "", n, r.errorAt(t.name, i, "column '%s': %v", c.label(), err)
		}
	}
	if name == "" {
		return "", n, r.errorAt(t.name, 0, "this row has no name")
	}
	err = t.setRack(name, &n, rack)
	return name, n, err
}

// What spreadsheets and their users write instead of a value.
var (
	formulaError = regexp.MustCompile(`^#(N/A|REF!|VALUE!|NAME\?|DIV/0!|NUM!|NULL!|SPILL!|#+)$`)
	noValue      = regexp.MustCompile(`(?i)^([-–—]+|n/a)$`)
	forcedText   = regexp.MustCompile(`^="(.*)"$`)
	wholeNumber  = regexp.MustCompile(`^([0-9]+)\.0$`)
	// A spreadsheet converts the port 1/1 to a date, and a MAC address of digits to a number.
	date       = regexp.MustCompile(`(?i)^([0-9]{1,2}[-. ]+)?(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)([-. ]+[0-9]{1,4})?$|^[0-9]{1,2}[-./][0-9]{1,2}[-./](19|20)[0-9]{2}$|^(20)?[0-9]{2}-[0-9]{2}-[0-9]{2}$`)
	damagedMAC = regexp.MustCompile(`^[0-9]{5,11}$|^[0-9][.,][0-9]+[eE]\+?[0-9]+$`)
)

// cellValue returns the value that a cell means for a key. "" is no value.
func cellValue(key, cell string) (string, error) {
	if cell == uncomputed {
		return "", errors.New("the formula has no stored result: open the workbook in a spreadsheet, and save it")
	}
	if m := forcedText.FindStringSubmatch(cell); m != nil {
		cell = strings.ReplaceAll(m[1], `""`, `"`)
	}
	if formulaError.MatchString(cell) {
		return "", fmt.Errorf("'%s' is an error of the spreadsheet: correct the cell", cell)
	}
	if at := strings.IndexFunc(cell, isControl); at >= 0 {
		r, _ := utf8.DecodeRuneInString(cell[at:])
		return "", fmt.Errorf("the cell has the control character %U: remove it", r)
	}
	if key == "comment" {
		return norm.NFC.String(strings.ReplaceAll(cell, "\u00a0", " ")), nil
	}
	if key == passwordKey && !noValue.MatchString(cell) {
		return cell, nil
	}
	switch cell = norm.NFKC.String(cell); {
	case noValue.MatchString(cell):
		return "", nil
	case key == "port" && date.MatchString(cell):
		return "", fmt.Errorf("'%s' is a date, which the spreadsheet has made of the port: format the column as text, and type the ports again", cell)
	case strings.HasSuffix(strings.TrimSuffix(key, "s"), "mac") && damagedMAC.MatchString(cell):
		return "", fmt.Errorf("Invalid MAC address '%s': the spreadsheet has made a number of it. Format the column as text, and type the addresses again", cell) //nolint:staticcheck // the message of Luna 1.2
	case strings.HasSuffix(key, "mac") && len(strings.Fields(cell)) == 6:
		return strings.Join(strings.Fields(cell), ":"), nil
	case key == "port":
		return wholeNumber.ReplaceAllString(cell, "$1"), nil
	}
	return cell, nil
}

func isControl(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) }

// setField sets the field or interface of a column.
func (t *tableReader) setField(n *inventory.Patch[inventory.NodeSpec], key, text string) error {
	for _, f := range inventory.FieldsOf("node") {
		if f.Name != key || !slices.Contains(t.fields, key) {
			continue
		}
		v, err := f.Parse(text)
		if err != nil {
			return err
		}
		err = setJSON(n, key, v)
		return cmp.Or(errors.Unwrap(err), err) // the caller adds the name of the column
	}
	return t.setAddresses(n, key, text)
}
