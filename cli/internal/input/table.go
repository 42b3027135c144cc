package input

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clustervision/luna/cli/internal/spelling"
	"github.com/clustervision/luna/inventory"
)

// ReadTable converts a table of nodes to a document. interfaces are the interfaces of all groups.
// Each interface can be a column.
func ReadTable(file string, content []byte, group string, interfaces []string) (*Document, error) {
	if separators(content) > maxAtOnce {
		return nil, BadFile("%s has more than %d values", file, maxAtOnce)
	}
	content = bytes.TrimPrefix(content, []byte("\ufeff"))
	if !utf8.Valid(content) {
		return nil, BadFile("%s is not in UTF-8: save it so", file)
	}
	r := tableReader{csv.NewReader(bytes.NewReader(content)), file}
	r.Comma, r.Comment, r.FieldsPerRecord, r.TrimLeadingSpace = delimiter(content), '#', -1, true
	columns, err := readHeader(r, interfaces)
	if err != nil {
		return nil, err
	}
	d := newDocument(file)
	doc := inventory.Document{Luna: inventory.DocumentVersion, Nodes: inventory.Objects[inventory.NodeSpec]{}}
	for {
		row, err := r.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if blank(row) {
			continue
		}
		name, node, err := readRow(r, row, columns)
		if err != nil {
			return nil, err
		}
		line, _ := r.FieldPos(0)
		if first, twice := d.Lines["nodes/"+name]; twice {
			return nil, BadFile("%s:%d: node '%s' stands in line %d already", file, line, name, first)
		}
		if !node.Has("group") && group != "" {
			if err := setField(&node, "group", group); err != nil {
				return nil, err
			}
		}
		if len(doc.Nodes) == inventory.MaxHostlist {
			return nil, BadFile("%s:%d: the table has more than %d nodes", file, line, inventory.MaxHostlist)
		}
		d.Lines["nodes/"+name], doc.Nodes[name] = line, node
		for _, a := range node.Value.Interfaces {
			d.addresses[a.V4.String()], d.addresses[a.V6.String()] = line, line
		}
	}
	if len(doc.Nodes) == 0 {
		return nil, BadFile("%s has no node in it", file)
	}
	d.JSON, err = json.Marshal(doc)
	return d, err
}

// tableReader reads a table, and returns errors for the user that begin with the file name and the
// position.
type tableReader struct {
	*csv.Reader
	file string
}

func (r tableReader) next() ([]string, error) {
	row, err := r.Read()
	if malformed, ok := errors.AsType[*csv.ParseError](err); ok {
		err = BadFile("%s:%d:%d: this is no CSV: %v", r.file, malformed.Line, malformed.Column, malformed.Err)
	}
	return row, err
}

func (r tableReader) errorAt(field int, format string, args ...any) error {
	line, column := r.FieldPos(field)
	return BadFile("%s:%d:%d: %s", r.file, line, column, fmt.Sprintf(format, args...))
}

// delimiter returns the most frequent delimiter in the first line that is neither blank nor a
// comment.
func delimiter(content []byte) rune {
	for line := range bytes.Lines(content) {
		if line = bytes.TrimSpace(line); len(line) == 0 || line[0] == '#' {
			continue
		}
		most := ','
		for _, d := range ";\t" {
			if bytes.Count(line, []byte(string(d))) > bytes.Count(line, []byte(string(most))) {
				most = d
			}
		}
		return most
	}
	return ','
}

// blank reports whether all fields of a row are empty. Spreadsheets write such rows.
func blank(row []string) bool {
	return !slices.ContainsFunc(row, func(v string) bool { return strings.TrimSpace(v) != "" })
}

// readHeader returns the key of each column.
func readHeader(r tableReader, interfaces []string) ([]string, error) {
	row, err := r.next()
	if errors.Is(err, io.EOF) {
		return nil, BadFile("%s: there is no line in it that names the columns", r.file)
	}
	if err != nil {
		return nil, err
	}
	var keys []string
	seen := map[string]bool{}
	for i, name := range row {
		key := columnKey(strings.TrimSpace(name))
		switch {
		case key == "" && i == len(row)-1: // the line ends in a delimiter
			continue
		case key == "":
			return nil, r.errorAt(i, "this column has no name")
		case seen[key]:
			return nil, r.errorAt(i, "column '%s' is there for the second time", strings.TrimSpace(name))
		}
		keys, seen[key] = append(keys, key), true
	}
	if !seen["name"] {
		return nil, r.errorAt(0, "no column is called 'name'")
	}
	for i, key := range keys {
		if !slices.Contains(tableFields(), key) && !slices.Contains(interfaces, key) {
			return nil, r.errorAt(i, "%s", unknownColumn(key, interfaces))
		}
	}
	return keys, nil
}

// readRow returns the node in a row.
func readRow(r tableReader, row, columns []string) (name string, n inventory.Patch[inventory.NodeSpec], err error) {
	for i, v := range row {
		v = strings.TrimSpace(v)
		switch {
		case v == "":
			continue
		case i >= len(columns):
			return "", n, r.errorAt(i, "'%s' stands in no column: the first line names %d", v, len(columns))
		case columns[i] == "name":
			name, err = v, inventory.CheckName("node", v)
		default:
			err = setField(&n, columns[i], v)
		}
		if err != nil {
			return "", n, r.errorAt(i, "column '%s': %v", columns[i], err)
		}
	}
	if name == "" {
		return "", n, r.errorAt(0, "this row has no name")
	}
	return name, n, nil
}

// tableFields returns the columns that are fields of a node. All further columns are interfaces.
func tableFields() []string {
	names := []string{"name"}
	for _, f := range inventory.FieldsOf("node") {
		if f.Kind() != "object" {
			names = append(names, f.Name)
		}
	}
	return names
}

// unknownColumn returns the error text for an unknown column, with the list of valid columns.
func unknownColumn(name string, interfaces []string) string {
	interfaces = slices.Compact(slices.Sorted(slices.Values(interfaces)))
	all := slices.Concat(tableFields(), interfaces)
	text := fmt.Sprintf("no column can be called '%s'", name)
	near := spelling.Nearest(name, all)
	for _, word := range strings.Fields(strings.ToLower(name)) { // finds "mac" in "MAC address"
		if slices.Contains(tableFields(), word) {
			near = []string{word}
		}
	}
	if len(near) > 0 {
		text += fmt.Sprintf(" (did you mean %s?)", strings.Join(near, " or "))
	}
	text += ": choose from " + strings.Join(tableFields(), ", ")
	if len(interfaces) > 0 {
		text += ", and the interfaces of the groups: " + strings.Join(interfaces, ", ")
	}
	return text
}

// columnKey returns the field or interface for the name of a column. Several names can have the
// same key.
func columnKey(name string) string {
	key := strings.ToLower(name)
	if slices.Contains(tableFields(), key) {
		return key
	}
	switch key {
	case "ip", "bootif":
		return inventory.BootIF
	case "bmc", "bmcip", "bmc_ip":
		return inventory.BMC
	}
	return name
}

// setField sets the field or interface of a column.
func setField(n *inventory.Patch[inventory.NodeSpec], key, text string) error {
	for _, f := range inventory.FieldsOf("node") {
		if f.Name != key {
			continue
		}
		v, err := f.Parse(text)
		if err != nil {
			return err
		}
		b, err := json.Marshal(v)
		if err != nil {
			return err
		}
		err = n.Set(key, b)
		return cmp.Or(errors.Unwrap(err), err) // the caller adds the name of the column
	}
	return setAddresses(n, key, text)
}

// setAddresses sets the addresses of an interface.
func setAddresses(n *inventory.Patch[inventory.NodeSpec], iface, value string) error {
	var of inventory.Addresses
	for _, v := range strings.Fields(value) {
		a, err := netip.ParseAddr(v)
		if err != nil || a.Zone() != "" {
			return fmt.Errorf("'%s' is no IP address", v)
		}
		a = a.Unmap()
		to := &of.V4
		if a.Is6() {
			to = &of.V6
		}
		if to.IsValid() {
			return fmt.Errorf("an interface has one address of each family, not %s and %s", to, a)
		}
		*to = a
	}
	interfaces := maps.Clone(n.Value.Interfaces)
	if interfaces == nil {
		interfaces = map[string]inventory.Addresses{}
	}
	interfaces[iface] = of
	b, err := json.Marshal(interfaces)
	if err != nil {
		return err
	}
	return n.Set("interfaces", b)
}
