package inventory

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory/hostlist"
)

// SelectNodes returns the names of the nodes in a selection, without duplicates and in the order of the selection.
// A selection contains terms with operators, which are evaluated from left to right:
//
//	node[001-003,007]   names, as a hostlist: see hostlist.Expand
//	*, gpu*, n00?       all nodes, or those whose names match a pattern, sorted by name
//	10.30.0.7           the node with an IP address or a MAC address, also that of its BMC
//	%GROUP              nodes of a group, sorted by name; %rack[1-4] selects four groups
//	@TAG                nodes with a tag, sorted by name
//	@maintenance        also the nodes in maintenance
//	A,B                 nodes in A or B
//	A,-B  A!B           nodes in A, without the nodes in B
//	A&B                 nodes in both A and B
//
// For example, %compute,-node007 selects the group without node007. %compute&@gpu,login1 selects the nodes of the
// group with the tag, and login1. In a shell, '*', '!' and '&' need quotes.
//
// SelectNodes does not check whether nodes with plain names exist. An unknown group, and a pattern or an address
// without a node, are ErrNotFound. A malformed selection, an unused tag and an empty result are ErrInvalid.
func (inv *Inventory) SelectNodes(list string) ([]string, error) {
	return selectNames("node", list, inv, false)
}

// SelectPresent is like [Inventory.SelectNodes], but returns only existing nodes. An unused tag and an empty result are
// no errors, and @maintenance is an ordinary tag.
func SelectPresent(inv *Inventory, list string) ([]string, error) {
	names, err := selectNames("node", list, inv, true)
	return slices.DeleteFunc(names, func(name string) bool { return inv.Named(tNode, name) == nil }), err
}

// ExpandNames returns the names in a list of objects. The list is a hostlist with the operators of
// [Inventory.SelectNodes], but without groups and tags. Use ExpandNames for new nodes and for objects of other
// types. The name of a file, and an account with an '@', are no lists. Every error is ErrInvalid.
func ExpandNames(object, list string) ([]string, error) {
	if object == tFile || object == tAccount && strings.Contains(list, "@") {
		return []string{list}, nil
	}
	return selectNames(object, list, nil, false)
}

// selectNames evaluates a selection. Without an inventory, groups and tags are errors.
func selectNames(object, list string, inv *Inventory, mayBeEmpty bool) ([]string, error) {
	bad := func(format string, args ...any) ([]string, error) {
		return nil, invalid(object, shorten(list), "bad selection '%s': %s", shorten(list), fmt.Sprintf(format, args...))
	}
	terms, err := hostlist.Split(list, hostlist.Operators)
	if err != nil {
		return bad("%v", err)
	}
	if op := terms[0].Op; op != ',' {
		return bad("nothing stands before the '%c' that it could be taken from", op)
	}
	selected, total := map[string]int{}, 0 // position of each name
	known := map[string][]string{}         // cache of the names in each term: a search by tag reads all nodes
	m := &matcher{inv: inv, mayBeEmpty: mayBeEmpty}
	for _, t := range terms {
		names, again := known[t.Text]
		if !again {
			names, err = m.termNames(t.Text, hostlist.MaxNames+1-total)
			known[t.Text] = names
		}
		switch {
		case errors.Is(err, ErrNotFound):
			return nil, err
		case err != nil:
			return bad("%v", err)
		}
		if hint := rangeAmong(inv, names); hint != "" && t.Op != ',' && !mayBeEmpty { // would select too many nodes in silence
			return bad("%s", hint)
		}
		if total += len(names); total > hostlist.MaxNames {
			return bad("%v", hostlist.ErrTooMany)
		}
		applyTerm(selected, t.Op, names, total)
	}
	if len(selected) == 0 && !mayBeEmpty {
		return bad("it leaves no %s", object)
	}
	return slices.SortedFunc(maps.Keys(selected), func(a, b string) int { return selected[a] - selected[b] }), nil
}

// rangeAmong returns the [hostlist.RangeHint] for a name that no node has, or "".
func rangeAmong(inv *Inventory, names []string) string {
	if len(names) != 1 || inv != nil && inv.Named(tNode, names[0]) != nil {
		return ""
	}
	return hostlist.RangeHint(names[0])
}

// applyTerm adds the names of a term to the selected names, or removes names. end is higher than the position of
// any selected name.
func applyTerm(selected map[string]int, op byte, names []string, end int) {
	switch op {
	case ',':
		for i, name := range names {
			if _, ok := selected[name]; !ok {
				selected[name] = end - len(names) + i
			}
		}
	case '!':
		for _, name := range names {
			delete(selected, name)
		}
	case '&':
		keep := lists.Set(names)
		maps.DeleteFunc(selected, func(name string, _ int) bool { return !keep[name] })
	}
}

// termNames returns the names in a term. The result can exceed limit by the nodes of one group or tag, or of its patterns.
func (m *matcher) termNames(text string, limit int) ([]string, error) {
	inv := m.inv
	if text[0] == '-' {
		return nil, fmt.Errorf("the name '%s' begins with '-', which takes away only after a comma", text)
	}
	if text == "*" && inv != nil {
		var all []string
		for n := range inv.Nodes() {
			all = append(all, n.Name)
		}
		slices.Sort(all)
		return all, nil
	}
	sigil := text[0]
	if sigil != '%' && sigil != '@' {
		if at := strings.IndexAny(text, "%@"); at >= 0 {
			return nil, fmt.Errorf("'%c' stands before the name of a group or a tag, not within '%s'", text[at], text)
		}
		names, err := hostlist.ExpandTerm(text, limit)
		if err != nil {
			return nil, err
		}
		if inv == nil {
			return names, nil
		}
		return m.names(names)
	}
	if inv == nil {
		return nil, fmt.Errorf("'%s': groups and tags select nodes, where nodes are named that exist", text)
	}
	if len(text) == 1 || strings.ContainsAny(text[1:], "%@") {
		return nil, fmt.Errorf("'%s' names no group and no tag", text)
	}
	names, err := hostlist.ExpandTerm(text[1:], limit)
	if err != nil {
		return nil, err
	}
	var nodes []string
	for _, of := range names {
		more, err := inv.groupOrTag(sigil, of)
		if err != nil {
			return nil, err
		}
		if sigil == '@' && of == maintenanceTag && !m.mayBeEmpty { // the files of nodes must not change with a maintenance
			more = append(more, inv.inMaintenance()...)
		} else if len(more) == 0 && sigil == '@' && !m.mayBeEmpty {
			return nil, fmt.Errorf("no node has the tag '%s'", of)
		}
		if nodes = append(nodes, more...); len(nodes) > limit {
			break
		}
	}
	return nodes, nil
}

// maintenanceTag selects the nodes in maintenance. It is no error if there are none.
const maintenanceTag = "maintenance"

func (inv *Inventory) inMaintenance() (names []string) {
	for n := range inv.Nodes() {
		if n.InMaintenance() {
			names = append(names, n.Name)
		}
	}
	return names
}

// groupOrTag returns the names of the nodes in a group (sigil %) or with a tag (sigil @).
func (inv *Inventory) groupOrTag(sigil byte, of string) ([]string, error) {
	var names []string
	if sigil == '%' {
		g, ok := inv.Group(of)
		if !ok {
			return nil, NotFound("group", of)
		}
		for n := range inv.NodesOf(g.ID) {
			names = append(names, n.Name)
		}
		slices.Sort(names)
		return names, nil
	}
	for n := range inv.Nodes() {
		if slices.Contains(n.Tags, of) {
			names = append(names, n.Name)
		}
	}
	return names, nil
}
