// Package faults lists the settings of an inventory that cannot work, and the faults of its zones.
//
// One list serves two purposes. `luna cluster status` shows the list. A head also compares the lists before and after
// each command, and refuses the command or warns. So a value from an earlier release stays, and blocks no other change.
// The state machine does not use the rules, so they need no format.
package faults

import (
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
)

// fault is a setting that cannot work.
type fault struct {
	object, name string // of the object with the setting
	text         string // with the remedy
	key          string // identifies the fault, also after a rename
	severity
}

// severity selects the commands that a head refuses for a new fault. The remaining commands get a warning.
type severity int

const (
	warning    severity = iota
	invalid             // each change of fields
	entered             // each change of the object. A change of a different object may be the first of two steps
	zoneLine            // each change of the include or rev_include
	paramsLine          // each change of the params. A change of the osimage may be the first of two steps
	pinned              // each change of fields, except a document that adds the object before the first pack of its osimage
	malformed           // each command, also the export of a cluster
)

// scope limits a list to the faults that a command can have changed.
type scope struct {
	settings, zones bool // read all networks, osimages and groups, and the pins and kernel options of all nodes; read all names
	files, accounts bool // render the files of all nodes; compare the accounts with the images
	// nodes have changed. Their MAC addresses and their names are read.
	nodes    iter.Seq[*inventory.Node]
	renaming bool // one of the nodes has other names or addresses
}

func list(inv *inventory.Inventory, s scope) (all []fault) {
	if s.settings {
		for n := range inv.Networks() {
			all = append(all, ofNetwork(n)...)
		}
		for g := range inv.Groups() {
			all = append(all, ofGroup(inv, g)...)
		}
		for o := range inv.OSImages() {
			all = append(all, ofOSImage(inv, o)...)
		}
		all = append(all, ofNodeBoots(inv, inv.Nodes())...)
	} else {
		all = append(all, ofNodeBoots(inv, s.nodes)...)
	}
	all = append(all, ofMACs(inv, s.nodes, s.zones)...)
	all = append(all, ofSetup(inv, s)...)
	var notices []dns.Notice
	if s.zones {
		notices = dns.Faults(inv)
	} else if s.renaming {
		notices = dns.FaultsAround(inv, slices.Collect(s.nodes))
	}
	for _, n := range notices {
		f := fault{object: "network", name: n.Network, text: n.Text, key: n.Text}
		if n.Fault {
			f.severity = zoneLine
		}
		all = append(all, f)
	}
	return all
}

// The largest numbers of messages.
const maxListed, maxWarnings = 100, 5

// All returns the faults of an inventory.
func All(inv *inventory.Inventory) []string {
	return texts(list(inv, scope{settings: true, zones: true, files: true, nodes: inv.Nodes()}), maxListed, "correct these first")
}

func texts(all []fault, most int, remedy string) (lines []string) {
	for _, f := range all[:min(len(all), most)] {
		lines = append(lines, f.text)
	}
	if len(all) > most {
		lines = append(lines, fmt.Sprintf("%d more settings or names have faults: %s", len(all)-most, remedy))
	}
	return lines
}

// Review returns the faults that a command adds: an error if the command must be refused, and otherwise warnings.
func Review(c inventory.Command, before, after *inventory.Inventory) (warnings []string, err error) {
	s := scopeOf(after, before, after)
	now := list(after, s)
	known := map[string]bool{}
	if len(now) > 0 {
		for _, f := range list(before, scopeOf(before, before, after)) {
			known[f.key] = true
		}
	}
	now = slices.DeleteFunc(now, func(f fault) bool { return known[f.key] })
	if apply, ok := c.(inventory.Apply); ok {
		for _, f := range now {
			if f.refuses(apply, before, after) {
				return nil, inventory.Errorf(inventory.KindInvalid, f.object, f.name, "%s", f.text)
			}
		}
		warnings = inheritedOptions(apply.Document, after)
	}
	return slices.Concat(warnings, formerNames(before, after), newPinsNotCompressed(before, after, s), texts(now, maxWarnings, "luna cluster status")), nil
}

// scopeOf returns the scope in inv for the differences between two inventories.
func scopeOf(inv, before, after *inventory.Inventory) scope {
	differ := func(objects ...string) bool {
		return slices.ContainsFunc(objects, func(o string) bool { return before.Revision(o) != after.Revision(o) })
	}
	s := scope{settings: differ("network", "group", "osimage"), zones: differ("network", "group", "switch", "otherdev"), nodes: inv.Nodes()}
	s.files, s.accounts = differ("file", "cluster", "network", "group"), differ("account", "osimage")
	ids, few := after.NodesChangedSince(before)
	if !few {
		s.zones = true
		return s
	}
	var nodes []*inventory.Node
	for _, id := range ids {
		was, existed := before.NodeByID(id)
		is, exists := after.NodeByID(id)
		s.renaming = s.renaming || !existed || !exists || was.Name != is.Name || was.Group != is.Group || !maps.Equal(was.Interfaces, is.Interfaces)
		if n, ok := inv.NodeByID(id); ok {
			nodes = append(nodes, n)
		}
	}
	s.nodes = slices.Values(nodes)
	return s
}

// refuses reports whether a new fault is a reason to refuse a document.
func (f fault) refuses(a inventory.Apply, before, after *inventory.Inventory) bool {
	var given []string
	switch f.object {
	case "network":
		given = a.Document.Networks[f.name].Names()
	case "group":
		given = a.Document.Groups[f.name].Names()
	case "node":
		given = a.Document.Nodes[f.name].Names()
	case "account":
		given = a.Document.Accounts[f.name].Names()
	case "file":
		given = a.Document.Files[f.name].Names()
	}
	if f.severity == malformed {
		return true
	}
	if before.Named(f.object, f.name) == nil && a.Mode != inventory.ModeAdd && isExport(f.object, given) {
		return false // the export of an earlier release must fill an empty cluster
	}
	switch f.severity {
	case pinned:
		return before.Named(f.object, f.name) != nil || a.Mode == inventory.ModeAdd || f.isPacked(before, after)
	case entered:
		return given != nil || f.object == "account" && before.Revision("account") != after.Revision("account") // the deletion of its group
	case zoneLine:
		was, existed := before.Network(f.name)
		is, _ := after.Network(f.name)
		return !existed || linesOf(was) != linesOf(is)
	case paramsLine:
		was, existed := before.Group(f.name)
		is, _ := after.Group(f.name)
		return !existed || !slices.EqualFunc(was.Interfaces, is.Interfaces, func(a, b inventory.Interface) bool { return a.Params == b.Params })
	case warning, invalid, malformed:
	}
	return f.severity == invalid
}

// isExport reports whether the given fields are all fields that every release exports.
func isExport(object string, given []string) bool {
	return !slices.ContainsFunc(inventory.FieldsOf(object), func(f inventory.Field) bool { return f.Since == 0 && !slices.Contains(given, f.Name) })
}

// linesOf returns the additional lines of both zones of a network.
func linesOf(n *inventory.Network) (text string) {
	for _, lines := range []*string{n.Include, n.RevInclude} {
		if text += "\n"; lines != nil {
			text += *lines
		}
	}
	return text
}

// formerNames warns about lines that name a renamed or deleted network. Later, such a name looks like any foreign name.
func formerNames(before, after *inventory.Inventory) (warnings []string) {
	if before.Revision("network") == after.Revision("network") {
		return nil
	}
	for gone := range before.Networks() {
		if _, exists := after.Network(gone.Name); exists {
			continue
		}
		name := regexp.MustCompile(`(?im)^[^;\n]*\.` + regexp.QuoteMeta(gone.Name) + `\.(\s|$)`)
		for n := range after.Networks() {
			if line := name.FindString(linesOf(n)); line != "" {
				warnings = append(warnings, fmt.Sprintf("the zone '%s' is gone, but network '%s' still has the line '%s': change its include or rev_include", gone.Name, n.Name, strings.TrimSpace(line)))
			}
		}
	}
	return warnings
}

// ofMACs returns the MAC addresses that belong both to a node and to a BMC or an otherdev. DHCP would give the address of
// the node to both. The state machine refuses all other duplicates.
func ofMACs(inv *inventory.Inventory, nodes iter.Seq[*inventory.Node], otherDevs bool) (all []fault) {
	seen := map[inventory.MAC]bool{}
	check := func(mac *inventory.MAC) {
		if mac == nil || *mac == "" || seen[*mac] {
			return
		}
		n, ok := inv.NodeByMAC(*mac)
		if !ok {
			return
		}
		for device := range inv.DevicesByMAC(*mac, 0) {
			seen[*mac] = true
			text := fmt.Sprintf("node '%s' and %s have the same MAC address %s, so DHCP cannot tell them apart: correct one of the two", n.Name, device, *mac)
			all = append(all, fault{"node", n.Name, text, "mac " + string(*mac), invalid})
		}
	}
	for n := range nodes {
		check(&n.MAC)
		check(n.BMCMAC)
	}
	if otherDevs {
		for o := range inv.OtherDevs() {
			check(o.MAC)
		}
	}
	return all
}
