package membership

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/inventory"
)

// history has the main addresses of a head since an administrator has last chosen one, the oldest first.
type history []identity.UsedAddress

func (h history) index(a netip.Addr) int {
	return slices.IndexFunc(h, func(u identity.UsedAddress) bool { return u.Addr == a })
}

// moved returns the history after an automatic move. A return keeps the later addresses, because the head may need them again.
func (h history) moved(from, to netip.Addr) history {
	kept := h[:h.index(from)+1]
	if kept.index(to) >= 0 {
		return h
	}
	return append(slices.Clone(kept), identity.UsedAddress{Addr: to})
}

// situation has all that decides about the main address of the local head.
type situation struct {
	name    string
	main    netip.Addr
	device  string         // on which this agent has last seen main, or ""
	known   []netip.Prefix // the addresses of the machine at the start of the agent, or else before the loss of main
	present []identity.Address
	heads   []*inventory.Head // as recorded in the inventory
}

// see takes the present addresses of the machine. Tentative addresses count, so that the head does not move to another one meanwhile.
func (s *situation) see(present []identity.Address) {
	s.present = nil
	for _, a := range present {
		_, isListed := s.find(a.Addr())
		if a.IsUp() && a.Addr().IsGlobalUnicast() && !isListed {
			s.present = append(s.present, a)
		}
	}
	if p, ok := s.find(s.main); ok {
		s.device = p.Device.Name
	}
}

func (s situation) find(a netip.Addr) (identity.Address, bool) {
	i := slices.IndexFunc(s.present, func(p identity.Address) bool { return p.Addr() == a })
	if i < 0 {
		return identity.Address{}, false
	}
	return s.present[i], true
}

// update returns the history with the main address and its device, and without the addresses that remote heads have taken.
func (s situation) update(stored history) history {
	isTaken := func(u identity.UsedAddress) bool {
		return u.Addr != s.main && slices.ContainsFunc(s.heads, func(h *inventory.Head) bool { return h.Name != s.name && h.Has(u.Addr) })
	}
	h := slices.DeleteFunc(slices.Clone(stored), isTaken)
	if h.index(s.main) < 0 {
		h = history{{Addr: s.main}}
	}
	if s.device != "" {
		h[h.index(s.main)].Device = s.device
	}
	return h
}

// next returns the address to which the head moves, if any. h is a result of update.
//
// The agent cannot tell a new address from a floating one, so each automatic move is provisional: an earlier address wins when
// it is back. If no head is left in its subnet, the site has moved, and the remote heads may not reach that address.
func (s situation) next(h history) (netip.Addr, bool) {
	_, hasMain := s.find(s.main)
	current := h.index(s.main)
	for _, earlier := range h[:current] {
		p, isBack := s.find(earlier.Addr)
		hasHeads := slices.ContainsFunc(s.heads, func(head *inventory.Head) bool { return p.Contains(head.Address) })
		isUsable := isBack && !p.IsSingleIP()
		isNeeded := hasHeads || !hasMain
		if isUsable && isNeeded {
			return earlier.Addr, true
		}
	}
	if hasMain {
		return netip.Addr{}, false
	}
	return s.successor(h, cmp.Or(h[current].Device, s.deviceInSubnet()))
}

// deviceInSubnet returns a device with an address in the subnet of the main address, or "".
func (s situation) deviceInSubnet() string {
	for _, p := range s.present {
		if p.Contains(s.main) {
			return p.Device.Name
		}
	}
	return ""
}

// successor returns the address that replaces a lost main address: the only new address of its device, or else the only
// address in its subnet. The remaining addresses belong to other networks, in which the remote heads may not be.
func (s situation) successor(h history, device string) (netip.Addr, bool) {
	var near, added []netip.Addr
	for _, p := range s.present {
		a := p.Addr()
		isRecorded := slices.ContainsFunc(s.heads, func(head *inventory.Head) bool { return head.Name == s.name && head.Address == a })
		if isRecorded { // such as an earlier value of bind
			return a, true
		}
		if p.IsSingleIP() || a.Is4() != s.main.Is4() {
			continue
		}
		isNear := p.Contains(s.main)
		isNew := !hasAddress(s.known, a) || h.index(a) >= 0
		isAdded := isNew && p.Device.Name == device
		if isNear {
			near = append(near, a)
		}
		if isAdded {
			added = append(added, a)
		}
	}
	for _, candidates := range [][]netip.Addr{added, near} {
		if len(candidates) > 0 {
			return candidates[0], len(candidates) == 1
		}
	}
	return netip.Addr{}, false
}

func hasAddress(list []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Addr() == a })
}
