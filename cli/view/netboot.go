package view

import (
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// NetbootHeader is the header of luna netboot list.
var NetbootHeader = []string{"Name", "Starts", "Size", "Heads", "Each boot", "Next boot"}

// NetbootRow returns a row of luna netboot list.
func NetbootRow(e api.Netboot) []any {
	starts := "script"
	if e.Script == "" {
		starts = fileNames(e.EFI + "," + e.Kernel)
	}
	return []any{e.Name, starts, size(e.Size), headsText(e), usersText(e), orUnset(hostlist.Compress(e.Once))}
}

// NetbootTable returns the rows of luna netboot show.
func NetbootTable(e api.Netboot) *Table {
	fields := map[string]any{
		"kernopts": orUnset(e.KernOpts), "script": orUnset(strings.TrimSpace(e.Script)), "after": orUnset(Deref(e.After)),
		"size": size(e.Size), "heads": headsText(e), "each boot": usersText(e), "next boot": orUnset(hostlist.Compress(e.Once)),
	}
	for field, list := range e.FileFields() {
		fields[field] = fileNames(list)
	}
	return showTable(e.Name, fields, e.Comment)
}

func fileNames(list string) string {
	names := lists.Map(inventory.NetbootFiles(list), func(f inventory.NetbootFile) string { return f.Name })
	return orUnset(strings.Join(names, "\n"))
}

func headsText(e api.Netboot) string {
	if len(e.Missing) > 0 {
		return "none has " + e.Missing[0]
	}
	return orUnset(hostlist.Compress(e.Heads))
}

// usersText returns the groups and the nodes that have an entry in their field netboot.
func usersText(e api.Netboot) string {
	var terms []string
	for _, g := range e.Groups {
		terms = append(terms, "%"+g)
	}
	if len(e.Nodes) > 0 {
		terms = append(terms, hostlist.Compress(e.Nodes))
	}
	return orUnset(strings.Join(terms, ","))
}

// netbootText returns the entry for the next boot of a node, or "".
func netbootText(n api.Node) string {
	switch {
	case n.NetbootOnce != "":
		return "the next boot starts " + n.NetbootOnce + " once"
	case n.NextNetboot != "":
		return "each boot starts " + n.NextNetboot
	}
	return ""
}
