package leader

import (
	"context"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// assignDuties assigns a new holder to each duty without an available holder.
func (l *leader) assignDuties(ctx context.Context, inv *inventory.Inventory) {
	weights := map[string]int{}
	for h := range inv.Heads() {
		weights[h.Name] = max(1, h.Weight)
	}
	dhcp, polls := l.duties(inv)
	c := inventory.AssignDuties{DHCP: assign(dhcp, weights), Polls: assign(polls, weights)}
	if len(c.DHCP)+len(c.Polls) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, err := l.mesh.Propose(ctx, l.mesh.Self(), c); err != nil {
		l.mesh.Log.Warn("duties not assigned yet", "err", err)
		return
	}
	for network, head := range c.DHCP {
		l.mesh.Log.Info("new DHCP holder", "network", network, "head", head)
	}
	if len(c.Polls) > 0 {
		l.mesh.Log.Info("new holders of switches", "switches", len(c.Polls))
	}
}

// duties returns the networks with DHCP and the switches with an SNMP login, with the possible holders: available heads
// with an address in the network. If no available head has an address there, and a router connects the network with the
// heads, every available head with an address of the same family is possible.
func (l *leader) duties(inv *inventory.Inventory) (dhcp, polls []duty) {
	var able []*inventory.Head
	for h := range inv.Heads() {
		if l.mesh.Able(h.Name) {
			able = append(able, h)
		}
	}
	onLink := func(n *inventory.Network) bool {
		return slices.ContainsFunc(able, func(h *inventory.Head) bool {
			_, ok := h.AddressIn(n.Prefix)
			return ok
		})
	}
	newDuty := func(name string, present inventory.Duty, n *inventory.Network, routed bool) duty {
		d := duty{name: name}
		if h, ok := inv.HeadByID(present.Holder); ok {
			d.holder = h.Name
		}
		for _, h := range able {
			_, on := h.AddressIn(n.Prefix)
			hasFamily := h.AddressFor(n.Prefix).Is4() == n.Prefix.Addr().Is4()
			if (on || routed && hasFamily) && l.follows(h.Name, d.holder) {
				d.candidates = append(d.candidates, h.Name)
			}
		}
		return d
	}
	for n := range inv.Networks() {
		if n.ServesDHCP() {
			dhcp = append(dhcp, newDuty(n.Name, n.Duty, n, !onLink(n) && n.IsRouted(inv)))
		}
	}
	for w := range inv.Switches() {
		if n, ok := inv.NetworkByID(w.Network); ok && w.HasLogin() {
			polls = append(polls, newDuty(w.Name, w.Duty, n, !onLink(n)))
		}
	}
	return dhcp, polls
}

// follows reports whether a head answers the leader in time for a duty. The present holder has some time to
// find a new leader. The holder also keeps the duty while no head answers: then the leader was probably
// paused.
func (l *leader) follows(head, holder string) bool {
	since := time.Now().Add(-followTimeout)
	return l.mesh.Peer.Follows(head, since) || head == holder && (time.Since(l.began) < followTimeout || !l.mesh.Peer.MajorityFollows(since))
}
