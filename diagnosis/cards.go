package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// cardNotes returns a note with the card from which each selected node with several cards has booted last.
func cardNotes(f Facts) []api.Finding {
	note := api.Finding{Rule: "boot-card", Note: true, Problem: "can boot from several cards", Others: []string{}, Remedies: []api.Remedy{}}
	note.Cause = note.Problem
	s := &site{Facts: f}
	for _, name := range f.Selected {
		n, exists := f.Inventory.Node(name)
		if !exists || n.OtherMACs == nil {
			continue
		}
		e, isKnown := s.lastBootRequest(n)
		if !isKnown {
			continue
		}
		field := "other_macs"
		if e.MAC == n.MAC {
			field = "mac"
		}
		note.Nodes = append(note.Nodes, name)
		note.Evidence = append(note.Evidence, fmt.Sprintf("%s last began a boot from the card %s in %s, %s", name, e.MAC, field, s.ago(s.end(e))))
	}
	if note.Nodes == nil {
		return nil
	}
	return []api.Finding{note}
}

// lastBootRequest returns the last DHCP request with which the firmware of a node has accepted its address. A request from before the
// last boot does not count: the head that saw this boot may have restarted, and a kexec sends no request.
func (s *site) lastBootRequest(n *inventory.Node) (last api.Event, isKnown bool) {
	var begin time.Time
	if boots := history.Boots(new(s.Inventory.StoredStatus(n.ID))); len(boots) > 0 {
		begin = boots[len(boots)-1].Start.Add(-requestTimeout)
	}
	requests := slices.DeleteFunc(slices.Clone(s.CardEvents[n.Name]), func(e api.Event) bool {
		hasBooted := e.Type == api.EventDHCP && e.Firmware != "" && e.Accepted
		return !hasBooted || s.end(e).Before(begin)
	})
	if len(requests) == 0 {
		return api.Event{}, false
	}
	return slices.MaxFunc(requests, func(a, b api.Event) int { return s.end(a).Compare(s.end(b)) }), true
}
