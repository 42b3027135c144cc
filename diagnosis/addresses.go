package diagnosis

import (
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// waitRules recognize a node whose address another machine still has.
var waitRules = []rule{
	about(finding.EarlierMachine, rule{alone: true, node: func(n *node) *match { return n.waitsFor(false) }}),
	about(finding.ExchangedMachines, rule{alone: true, node: func(n *node) *match { return n.waitsFor(true) }}),
}

// waitsFor returns a match if the node waits for the machine of another node, or for a replaced machine.
func (n *node) waitsFor(otherNode bool) *match {
	w, waits := addresses.WaitOf(n.site.Inventory, n.Node)
	if !waits || otherNode != (w.Other != nil) {
		return nil
	}
	m := because(w.String()).with("address", w.At.Addr.String())
	isBootAddress := n.network != nil && n.network.Prefix.Contains(w.At.Addr)
	if !isBootAddress || !n.site.Inventory.StoredStatus(n.ID).Up { // the machine answers under another name
		m.useless = finding.PowerOff
	}
	return m
}

// oldAddressNotes returns the advice of the status about the old addresses of the selected nodes.
func (s *site) oldAddressNotes() (notes []api.Finding) {
	var nodes []*inventory.Node
	for _, name := range s.Selected {
		if n, exists := s.Inventory.Node(name); exists && !n.InMaintenance() {
			nodes = append(nodes, n)
		}
	}
	r := &rule{name: "old-address", heading: "{text}", cause: "{text}", remedies: remedies{try("luna address list", "show the old addresses of all machines")}}
	for _, text := range addresses.OfNodes(s.Inventory, nodes) {
		note := s.ofWarning(r, because().with("text", text), finding.New(r.name, text, nil))
		note.Note = true
		notes = append(notes, note)
	}
	return notes
}
