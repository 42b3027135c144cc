package view

import (
	"cmp"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This file combines messages about many objects into one line with a hostlist, on terminals.

// Results prints a result for each object: NAME: TEXT. In a pipe each line is printed immediately.
// On a terminal objects with the same text share a line, and flush prints the lines.
type Results struct {
	lines []*resultLine
}

// resultLine is a text and the objects with this result.
type resultLine struct {
	w         io.Writer
	text      string // contains ownAddress instead of the address of the object
	names     []string
	addresses []netip.Addr
}

const ownAddress = "\x00"

// Add prints the result of an object, or stores the result for flush. Texts that differ only in
// the address of the object are treated as equal.
func (r *Results) Add(w io.Writer, name string, address netip.Addr, text string) {
	if !terminal.Is(w) {
		fmt.Fprintf(w, "%s: %s\n", name, text)
		return
	}
	if address.IsValid() {
		text = strings.ReplaceAll(text, address.String(), ownAddress)
	}
	i := slices.IndexFunc(r.lines, func(l *resultLine) bool { return l.w == w && l.text == text })
	if i < 0 {
		i, r.lines = len(r.lines), append(r.lines, &resultLine{w: w, text: text})
	}
	r.lines[i].names, r.lines[i].addresses = append(r.lines[i].names, name), append(r.lines[i].addresses, address)
}

// Flush prints the stored lines in the order of their first result.
func (r *Results) Flush() {
	for _, l := range r.lines {
		fmt.Fprintf(l.w, "%s: %s\n", hostlist.Compress(l.names), l.sharedText())
	}
	r.lines = nil
}

var ownAddressWithPort = regexp.MustCompile(`\[?` + ownAddress + `\]?:([0-9]+)`)

// sharedText returns the text with the addresses of all its objects.
func (l *resultLine) sharedText() string {
	text := l.text
	if len(l.addresses) > 1 {
		text = ownAddressWithPort.ReplaceAllString(text, ownAddress+" (port $1)")
	}
	return strings.ReplaceAll(text, ownAddress, addressesText(l.addresses))
}

// addressesText returns consecutive addresses as a range. For non-consecutive addresses the result
// is the first address and the number of further addresses.
func addressesText(all []netip.Addr) string {
	all = slices.Compact(slices.SortedFunc(slices.Values(all), netip.Addr.Compare))
	for i, a := range all[1:] {
		if all[i].Next() != a {
			return fmt.Sprintf("%s and %s", all[0], plural.Count(len(all)-1, "other address", "other addresses"))
		}
	}
	if len(all) == 1 {
		return all[0].String()
	}
	return fmt.Sprintf("%s-%s", all[0], all[len(all)-1])
}

// UsersText returns a line with the objects that prevent the deletion of an object.
func UsersText(e *inventory.Error) string {
	object, uses := e.Object+" "+e.Name, "is used by"
	switch e.Object {
	case "cluster":
		object, uses = "the cluster", "still has"
	case "group":
		uses = "has"
	}
	return fmt.Sprintf("%s %s %s", object, uses, objectsText(e.Users))
}

// objectsText converts a list of [type/name] to a text with hostlists: 100 nodes: node[401-500].
func objectsText(objects []string) string {
	var types []string
	names := map[string][]string{}
	for _, o := range objects {
		object, name, _ := strings.Cut(strings.Trim(o, "[]"), "/")
		if names[object] == nil {
			types = append(types, object)
		}
		names[object] = append(names[object], name)
	}
	for i, object := range types {
		list := hostlist.Compress(names[object])
		if n := len(names[object]); n == 1 {
			types[i] = object + " " + list
		} else {
			types[i] = fmt.Sprintf("%d %s: %s", n, pluralOf(object), list)
		}
	}
	return strings.Join(types, "; ")
}

func pluralOf(object string) string { return cmp.Or(inventory.SectionOf(object), object+"s") }
