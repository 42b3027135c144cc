package inventory

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
)

// This file describes the recorded changes of a command as text. The functions work for every command.

// plurals maps the types of objects to their plurals for summaries.
var plurals = map[string]string{
	tNetwork: "networks", tOSImage: "osimages", tVersion: "image versions", tBMCSetup: "bmcsetups", tGroup: "groups",
	tSwitch: "switches", tOtherDev: "otherdevs", tNode: "nodes", tHead: "heads", tCredential: "credentials", tAccount: "accounts", tFile: "files",
	tNetboot: "netboots",
}

// Undoable reports whether an undo can revert the changes. The log contains only parts of heads, credentials and
// image versions.
func Undoable(changes []Change) bool {
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c Change) bool { return specs[c.Object] == nil })
}

// Summary describes the changes, for example "deleted 100 nodes: node[401-500]". now is the state after the
// changes.
func Summary(changes []Change, now *Inventory) string {
	var parts []string
	for _, effect := range []struct {
		verb    string
		matches func(Change) bool
	}{
		{"deleted", func(c Change) bool { return !c.IsPromotion() && c.After == nil }},
		{"created", func(c Change) bool { return !c.IsPromotion() && c.Before == nil }},
		{"changed", func(c Change) bool { return !c.IsPromotion() && c.Before != nil && c.After != nil }},
		{"promoted", func(c Change) bool { return c.Stage == Promoted }},
		{"took back the promotion of", func(c Change) bool { return c.Stage == Unpromoted }},
	} {
		verb := effect.verb + " "
		for _, object := range logged {
			var names []string
			versions := 0
			for _, c := range changes {
				if c.Object != object || !effect.matches(c) {
					continue
				}
				names = append(names, c.Name)
				if object == tOSImage && c.After == nil {
					versions += count(now.DeletedVersionsOf(c.ID))
				}
			}
			if len(names) == 0 {
				continue
			}
			text := verb + describe(object, names)
			if versions > 0 {
				text += fmt.Sprintf(" with %d %s, kept for %d days", versions, plural.Form(versions, "version", "versions"), int(DeletedFor.Hours()/24))
			}
			parts, verb = append(parts, text), ""
		}
	}
	return strings.Join(parts, ", ")
}

func count[T any](all func(func(T) bool)) (n int) {
	for range all {
		n++
	}
	return n
}

// describe returns the number, the type and the names of objects.
func describe(object string, names []string) string {
	switch {
	case object == tCluster:
		return "the cluster"
	case len(names) == 1:
		return object + " " + names[0]
	}
	return fmt.Sprintf("%d %s: %s", len(names), plurals[object], shortHostlist(names))
}

// Losses returns warnings about side effects of a command: nodes that lose their MAC address to a different node,
// nodes and devices that lose an address, settings that move with a network, and groups whose nodes cannot reach a head. now is the state after the command.
func Losses(c Command, changes []Change, now *Inventory) []string {
	_, isUndo := c.(UndoChange)
	apply, _ := c.(Apply)
	l := losses{now: now, without: map[string][]string{}, moved: map[string][]string{}, example: map[string]string{}}
	var unreachable, moved []string
	for g := range now.Groups() {
		related := slices.ContainsFunc(changes, func(c Change) bool { return c.Object == tNetwork || c.Object == tGroup && c.Name == g.Name })
		if why := Unreachable(now, g); related && why != "" {
			unreachable = append(unreachable, why)
		}
	}
	for _, change := range changes {
		if change.Before == nil || change.After == nil || !slices.Contains([]string{tNetwork, tNode, tSwitch, tOtherDev}, change.Object) {
			continue
		}
		before, after, _ := change.Objects()
		if n, ok := before.(*Network); ok && !isUndo {
			moved = append(moved, movedSettings(n, after.(*Network), apply.Document.Networks[change.Name].Names())...)
		}
		if n, ok := before.(*Node); ok {
			l.mac(n, after.(*Node))
			l.otherMACs(n, after.(*Node), isUndo)
		}
		l.addresses(change, addressesOf(before), addressesOf(after), apply.Document.setsAddresses(change.Object, change.Name))
	}
	if isUndo {
		unreachable = append(unbootable(changes, now), unreachable...)
	}
	return slices.Concat(unreachable, moved, l.text())
}

// unbootable returns warnings about osimages that an undo restores without image versions.
func unbootable(changes []Change, now *Inventory) []string {
	var list []string
	for _, c := range changes {
		if c.Object == tOSImage && c.Before == nil && count(now.VersionsOf(c.ID)) == 0 {
			list = append(list, fmt.Sprintf("nodes cannot boot osimage '%s' yet, because no head has a version of it: run `luna osimage build %s` on the head that has its image directory", c.Name, c.Name))
		}
	}
	return list
}

// setsAddresses reports whether a document names addresses of an object, whose change is then no side effect.
func (d *Document) setsAddresses(object, name string) bool {
	switch object {
	case tNode:
		return len(d.Nodes[name].Value.Interfaces) > 0
	case tSwitch:
		return d.Switches[name].Has("ip") || d.Switches[name].Has("network")
	}
	return object == tOtherDev && d.OtherDevs[name].Has("connected")
}

func addressesOf(o any) []netip.Addr {
	var list []netip.Addr
	switch o := o.(type) {
	case *Node:
		for _, a := range o.Interfaces {
			list = append(list, a.V4, a.V6)
		}
	case *Switch:
		list = append(list, o.Addr)
	case *OtherDev:
		list = slices.Collect(maps.Values(o.Connected))
	}
	list = slices.DeleteFunc(list, func(a netip.Addr) bool { return !a.IsValid() })
	slices.SortFunc(list, netip.Addr.Compare)
	return list
}

// losses collects the warnings of Losses.
type losses struct {
	now     *Inventory
	macs    []string            // warnings about single MAC addresses
	noMAC   []string            // nodes that lose their MAC address
	cards   []string            // warnings about further boot cards
	without map[string][]string // objects that lose an address, by "type network"
	moved   map[string][]string // objects with a changed address, by type
	example map[string]string   // first address for each key of without and moved
}

func (l *losses) mac(before, after *Node) {
	if before.MAC == "" || after.MAC != "" {
		return
	}
	if has, ok := l.now.NodeByMAC(before.MAC); ok { // otherwise an administrator removed the address
		l.noMAC = append(l.noMAC, after.Name)
		l.macs = append(l.macs, fmt.Sprintf("%s was the MAC address of %s and goes to %s: %s has none now", before.MAC, after.Name, has.Name, after.Name))
	}
}

// otherMACs warns about the further boot cards that a node loses without being asked, or that it keeps with another machine.
func (l *losses) otherMACs(before, after *Node, isUndo bool) {
	isOtherMachine := before.MAC != after.MAC && !isUndo
	var lost, kept []MAC
	for _, mac := range before.OtherMACs {
		has, isOwned := l.now.NodeByMAC(mac)
		switch {
		case !isOwned:
			lost = append(lost, mac)
		case has.ID != after.ID && has.MAC == mac && !isOtherMachine:
			l.cards = append(l.cards, fmt.Sprintf("%s was in the other_macs of %s and goes to %s", mac, after.Name, has.Name))
		case has.ID == after.ID && mac != after.MAC:
			kept = append(kept, mac)
		}
	}
	if !isOtherMachine {
		return
	}
	if lost != nil {
		heir := after // of the cards
		if moved, ok := l.now.NodeByMAC(before.MAC); ok {
			heir = moved
		}
		text := fmt.Sprintf("%s loses the other_macs of its earlier machine", after.Name)
		if heir.MAC != "" {
			text += fmt.Sprintf(": if %s has these cards, run `luna node set %[1]s other_macs+=%s`", heir.Name, JoinMACs(lost))
		}
		l.cards = append(l.cards, text)
	}
	if kept != nil && !after.HasMAC(before.MAC) {
		l.cards = append(l.cards, fmt.Sprintf("%s has a new mac, but the other_macs of its earlier machine: unless the new machine has these cards, run `luna node set %[1]s other_macs-=%s`",
			after.Name, JoinMACs(kept)))
	}
}

// addresses records the lost and the changed addresses of an object. If the command sets addresses of the object,
// only lost addresses of nodes are recorded: a command for a node never removes an address explicitly.
func (l *losses) addresses(c Change, before, after []netip.Addr, set bool) {
	if set && c.Object != tNode {
		return
	}
	gone := slices.DeleteFunc(slices.Clone(before), func(a netip.Addr) bool { return slices.Contains(after, a) })
	given := slices.DeleteFunc(after, func(a netip.Addr) bool { return slices.Contains(before, a) })
	for _, a := range gone {
		at := slices.IndexFunc(given, func(b netip.Addr) bool { return a.Is4() == b.Is4() })
		if at >= 0 {
			if !set {
				l.put(l.moved, c.Object, c.Name, fmt.Sprintf("%s instead of %s", given[at], a))
			}
			given = slices.Delete(given, at, at+1)
			continue
		}
		in := ""
		if n, ok := l.now.NetworkOf(a); ok {
			in = " in network '" + n.Name + "'"
		}
		l.put(l.without, c.Object+" "+in, c.Name, a.String())
	}
}

func (l *losses) put(to map[string][]string, key, name, example string) {
	if names := to[key]; len(names) == 0 || names[len(names)-1] != name {
		to[key] = append(names, name)
	}
	if l.example[key] == "" {
		l.example[key] = example
	}
}

// macsShown is the largest number of warnings about single MAC addresses.
const macsShown = 3

func (l *losses) text() []string {
	list := l.macs
	if len(list) > macsShown {
		list = []string{fmt.Sprintf("%d nodes have no MAC address now, because other nodes have theirs: %s", len(l.noMAC), shortHostlist(l.noMAC))}
	}
	list = append(list, l.cards[:min(len(l.cards), macsShown)]...)
	if more := len(l.cards) - macsShown; more > 0 {
		list = append(list, fmt.Sprintf("%d further %s about other_macs: `luna log` shows the changes", more, plural.Form(more, "warning", "warnings")))
	}
	for _, key := range slices.Sorted(maps.Keys(l.without)) {
		object, in, _ := strings.Cut(key, " ")
		if names := l.without[key]; len(names) == 1 {
			list = append(list, fmt.Sprintf("%s %s loses its address %s%s", object, names[0], l.example[key], in))
		} else {
			list = append(list, fmt.Sprintf("%d %s lose their address%s: %s", len(names), plurals[object], in, shortHostlist(names)))
		}
	}
	for _, object := range slices.Sorted(maps.Keys(l.moved)) {
		if names := l.moved[object]; len(names) == 1 {
			list = append(list, fmt.Sprintf("%s %s gets the address %s", object, names[0], l.example[object]))
		} else {
			list = append(list, fmt.Sprintf("%d %s get another address: %s (%s gets %s)", len(names), plurals[object], shortHostlist(names), names[0], l.example[object]))
		}
	}
	return list
}
