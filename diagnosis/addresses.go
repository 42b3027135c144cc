package diagnosis

import (
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/reserved"
	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/inventory"
)

const powerOff = "ssh {node} poweroff"

// waitRules recognize a node whose address another machine still has.
var waitRules = []rule{
	{
		name: "earlier-machine", alone: true, node: func(n *node) *match { return n.waitsFor(false) },
		warning: lazyregexp.New(`while an earlier machine runs \(.* still has (?P<address>\S+), an address of node '(?P<node>[^']+)'`),
		heading: "the replaced machine is still running",
		cause:   "the node has a new MAC address, but its earlier machine still runs, or has only just stopped. DHCP gives the node no address until a minute after the last answer of that machine",
		remedies: try(
			powerOff, "when no job runs: switch off the earlier machine, which answers under this name. Or disconnect it",
			"luna address release {address}", "only if it is the same machine with another network card: end the wait"),
	},
	{
		name: "exchanged-machines", alone: true, node: func(n *node) *match { return n.waitsFor(true) },
		warning: lazyregexp.New(`while the machine of another node has it \(.* an address of node '(?P<node>[^']+)'`),
		heading: "a swapped machine still uses its old address",
		cause: "a MAC address has moved to another node, but its machine still runs with the old address, so DHCP cannot give out this address. " +
			"Switch that machine off, or both machines after an exchange, and wait a minute before the next start",
		remedies: try(
			powerOff, "when no job runs: switch off the machine that answers under this name",
			"luna address list", "show the old addresses, and release them if the machines already have their new ones"),
	},
}

// waitsFor returns a match if the node waits for the machine of another node, or for a replaced machine.
func (n *node) waitsFor(otherNode bool) *match {
	w, waits := reserved.WaitOf(n.site.Inventory, n.Node)
	if !waits || otherNode != (w.Other != nil) {
		return nil
	}
	m := because(w.String()).with("address", w.At.Addr.String())
	isBootAddress := n.network != nil && n.network.Prefix.Contains(w.At.Addr)
	if !isBootAddress || !n.site.Inventory.StoredStatus(n.ID).Up { // the machine answers under another name
		m.useless = powerOff
	}
	return m
}

// oldAddressNotes returns the advice of the status about the old addresses of the selected nodes.
func oldAddressNotes(f Facts) (notes []api.Finding) {
	var nodes []*inventory.Node
	for _, name := range f.Selected {
		if n, exists := f.Inventory.Node(name); exists {
			nodes = append(nodes, n)
		}
	}
	r := &rule{name: "old-address", heading: "{text}", cause: "{text}", remedies: try("luna address list", "show the old addresses of all machines")}
	for _, text := range reserved.OfNodes(f.Inventory, nodes) {
		note := finish(r, because().with("text", text), text)
		note.Note = true
		notes = append(notes, note)
	}
	return notes
}
