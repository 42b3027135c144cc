package dhcp

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

// Duty says which machines of a network a head may answer at the moment.
type Duty int

// The duties. KnownNodes includes Silent, and Everyone includes KnownNodes.
const (
	// Silent: another head holds the network.
	Silent Duty = iota
	// KnownNodes: this head has lost contact to the quorum, and its inventory may be old. The head answers known
	// nodes, but neither commits leases nor sends NAK.
	KnownNodes
	// Everyone: this head holds the network.
	Everyone
)

// nodeLease is the duration of a lease for a node's own address, as in Luna 1.2. The address belongs to the node until
// an administrator changes it. The node learns of the change when it renews the lease.
const nodeLease = 8 * time.Hour

// Ports of DHCP (RFC 2131 §4.1).
const (
	serverPort = 67
	clientPort = 68
)

// state is everything outside of a request that the reply depends on.
type state struct {
	inv        *inventory.Inventory
	self       *inventory.Head
	addresses  []netip.Addr // of this head on the device
	dutyOn     func(network inventory.ID) Duty
	live       func(head string) bool // nil: all heads are alive
	segmentMTU func() int             // of the device; nil: unknown
	loaders    boot.Loaders
	leaseTime  time.Duration // of pool addresses
	now        time.Time     // for boot tickets; leases expire by the clock of the inventory
}

// lease is an address that a machine may use for some time.
type lease struct {
	addr     netip.Addr
	duration time.Duration
}

// exchange is one request with the network of the machine and the offer for it.
type exchange struct {
	state
	request
	network *inventory.Network
	duty    Duty // of this head on the network
	spec    boot.Spec
	// noTicket is the reason why a machine that needs a boot ticket gets none.
	noTicket string
}

// response says what to do about a request.
type response struct {
	exchange
	reply    *dhcpv4.DHCPv4
	to       destination // of reply
	reply6   *dhcpv6.Message
	granted  netip.Addr // the address in the reply
	accepted bool       // the reply ends the exchange with a success
	// commit requests a lease on the network. Call respond again with the committed lease.
	commit  bool
	renewal bool   // the machine already has the lease that is to be committed
	foreign bool   // the machine has accepted the offer of a foreign DHCP server
	problem string // message for the operator; "": none
}

func (v response) hasReply() bool { return v.reply != nil || v.reply6 != nil }

// format makes the replies of one version of DHCP.
type format interface {
	// leaseReply offers or confirms a lease.
	leaseReply(kind dhcpv4.MessageType, l lease) response
	// inform sends the settings without a lease.
	inform() response
	// nak takes the requested address away.
	nak(why string) response
}

func (x exchange) format() format {
	if x.packet6 != nil {
		return exchange6{x}
	}
	return x
}

// destination is the receiver of a reply.
type destination struct {
	addr netip.AddrPort
	// frame: send the reply in an Ethernet frame to the machine's hardware address. Before the machine has configured
	// its IP address, ARP cannot find the machine.
	frame bool
}

// respond decides what to do about a request, without side effects. committed is the lease that was committed for the
// request, or zero at the first call.
func (s state) respond(r request, committed lease) response {
	w := s.segmentOf(r)
	if len(w) == 0 {
		if _, known := s.inv.NetworkOf(r.link); r.relay.IsValid() && r.link.IsValid() && !known {
			return response{request: r, problem: fmt.Sprintf("the DHCP relay %s is in no network of Luna", r.link)}
		}
		return response{}
	}
	network := w.networkOf(s.inv, r)
	duty := s.dutyOn(network.ID)
	if duty == Silent {
		return response{}
	}
	r.machine.Network = network.ID
	var refusal string
	r.machine.Ticket, refusal = s.ticket(r, w, network)
	x := exchange{state: s, request: r, network: network, duty: duty, noTicket: refusal, spec: boot.Decide(s.inv, s.self, s.loaders, r.machine)}
	if family := familyOf(network.Prefix.Addr()); familyOf(x.spec.Server) != family {
		return response{exchange: x, problem: "this head has no " + family + " address that the network can reach"}
	}
	switch {
	case !x.spec.Address.IsValid() && duty != Everyone, x.isForOtherHolder():
		return response{}
	case !x.spec.Address.IsValid() && network.Range.IsZero():
		return response{exchange: x} // only nodes and devices get an address
	}
	if h, taken := s.inv.HeadAt(x.spec.Address); taken {
		return response{exchange: x, problem: fmt.Sprintf("the machine gets no address, because head '%s' has its address %s: change one of the two", h.Name, x.spec.Address)}
	}
	if x.spec.Node != nil {
		if why := boot.Withheld(s.inv, x.spec.Node, x.spec.Address); why != "" {
			return response{exchange: x, problem: why}
		}
	}
	if r.packet6 != nil {
		return exchange6{x}.respond(committed)
	}
	return x.byKind(committed)
}

func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

// byKind responds to a machine that this head may answer.
func (x exchange) byKind(committed lease) response {
	switch x.kind {
	case dhcpv4.MessageTypeDiscover:
		x.serverID = netip.Addr{} // not allowed in a DISCOVER (RFC 2131, table 5)
		return x.assign(committed)
	case dhcpv4.MessageTypeRequest:
		return x.assign(committed)
	case dhcpv4.MessageTypeInform:
		x.serverID = netip.Addr{}
		return x.format().inform()
	case dhcpv4.MessageTypeDecline:
		return x.decline(committed)
	default: // RELEASE needs no action: a node keeps its address, and a pool lease expires soon
		return response{}
	}
}

// ticket returns a boot ticket for the machine, or "" if the reply must not contain a ticket. Tickets are for
// firmware that runs boot scripts, and not for an operating system that already has an address.
//
// An attacker can choose the address of the relay in a request, and so the destination of the reply. Therefore a
// ticket is sent only in a frame on the device's own link, to a relay in a network with DHCP, or to a relay that a network
// of the segment lists. For a different relay, refusal has the remedy.
func (s state) ticket(r request, w sharedSegment, network *inventory.Network) (ticket, refusal string) {
	runsScripts := r.machine.Firmware == boot.IPXE || r.machine.Firmware == boot.PXE && r.machine.Arch == boot.ArchOPAL ||
		boot.GetsShim(s.inv, s.loaders, r.machine)
	c, ok := s.inv.Cluster()
	if !ok || !runsScripts || r.client.IsValid() {
		return "", ""
	}
	for _, relay := range r.relays() {
		if s.trusts(w, relay) {
			continue
		}
		remedy := fmt.Sprintf("luna network set %s relays+=%s", network.Name, relay)
		if relay.IsLinkLocalUnicast() {
			remedy = "let it send from an address that is not link-local"
		}
		return "", fmt.Sprintf("the machine gets no boot ticket, because the DHCP relay %s is not trusted. If the relay is yours: %s", relay, remedy)
	}
	return boot.NewTicket(c.Secrets, r.machine.MAC, s.now), ""
}

// trusts reports whether a relay may read the tickets of the machines on a segment.
func (s state) trusts(w sharedSegment, relay netip.Addr) bool {
	if relay.Zone() != "" { // a link-local address on the segment of the device
		return len(s.segmentOf(request{})) > 0
	}
	isListed := slices.ContainsFunc(w, func(n *inventory.Network) bool { return slices.Contains(n.Relays, relay) })
	n, ok := s.inv.NetworkOf(relay)
	return isListed || ok && n.ServesDHCP()
}

// assign answers DISCOVER and REQUEST (RFC 2131 §4.3.1, §4.3.2).
func (x exchange) assign(l lease) response {
	discover := x.kind == dhcpv4.MessageTypeDiscover
	if !discover && !x.forHeads() {
		// Without contact to the quorum, the inventory may lack new heads.
		return response{exchange: x, foreign: x.duty == Everyone}
	}
	if x.spec.Address.IsValid() {
		l = lease{x.spec.Address, nodeLease}
	} else if !l.addr.IsValid() {
		l = x.validLease()
	}
	switch {
	case !l.addr.IsValid():
		return x.fromPool()
	case discover:
		return x.format().leaseReply(dhcpv4.MessageTypeOffer, l)
	case x.requested == l.addr, x.takesAny:
		return x.format().leaseReply(dhcpv4.MessageTypeAck, l)
	case x.duty == Everyone:
		return x.format().nak("that address is not yours: ask again")
	}
	return response{}
}

// decline requests a new pool address for a machine that has found its address in use. The machine gets the new
// address with the next DISCOVER (RFC 2131 §3.1.5).
func (x exchange) decline(committed lease) response {
	if committed.addr.IsValid() {
		return response{}
	}
	l, leased := x.inv.Lease(x.network.ID, x.machine.MAC)
	return response{
		exchange: x,
		commit:   !x.spec.Address.IsValid() && x.duty == Everyone && x.forHeads() && leased && l.Addr == x.requested,
		problem:  "a machine found its " + released.AddressInUse + " by another: look for a machine with a fixed address that is not in the inventory",
	}
}

// forHeads reports whether a REQUEST is meant for the heads. A REQUEST that accepts an offer names the server of the
// offer. This can be any head, because the network may have a new holder, which assigns the same address.
func (x exchange) forHeads() bool {
	if !x.serverID.IsValid() || x.serverID == x.override {
		return true
	}
	_, ours := x.inv.HeadAt(x.serverID)
	return ours
}

// validLease returns the machine's lease if at least three quarters of the time are left. So one commit is enough for a
// whole boot, but each renewal, which comes after half of the time, commits the lease again.
func (x exchange) validLease() lease {
	l, ok := x.inv.Lease(x.network.ID, x.machine.MAC)
	if !ok {
		return lease{}
	}
	left := l.Expires.Sub(x.inv.Clock()) - inventory.MaxAdvance
	_, taken := x.inv.HeadAt(l.Addr)
	if taken || left < x.leaseTime*3/4 || !x.network.Range.Contains(l.Addr) {
		return lease{}
	}
	return lease{l.Addr, min(left, x.leaseTime)}
}

// fromPool requests a lease for an unknown machine, or refuses an address that cannot be a lease of the heads.
func (x exchange) fromPool() response {
	if x.kind == dhcpv4.MessageTypeDiscover || x.takesAny || x.serverID.IsValid() || x.network.Range.Contains(x.requested) {
		l, leased := x.inv.Lease(x.network.ID, x.machine.MAC)
		return response{exchange: x, commit: true, renewal: leased && l.Expires.After(x.inv.Clock())}
	}
	if !x.network.Prefix.Contains(x.requested) {
		return x.format().nak("that address is of another network")
	}
	if _, taken := x.inv.Owner(x.requested); taken {
		return x.format().nak("that address is another machine's")
	}
	return response{} // the address may come from another DHCP server (RFC 2131 §4.3.2)
}
