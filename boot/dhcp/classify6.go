package dhcp

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// Lengths and limits of RFC 8415.
const (
	messageHeader = 4  // type and transaction
	relayHeader   = 34 // type, count of hops, and two addresses
	iaHeader      = 12 // IAID and two times
	maxDUID       = 130
	maxHops       = 9 // relays with the counts 0 to HOP_COUNT_LIMIT
)

// sender is the origin of an IPv6 packet.
type sender struct {
	addr     netip.Addr
	hardware net.HardwareAddr // nil for a relay
}

// packet6 is a DHCPv6 message of a client, with the way that it came.
type packet6 struct {
	from        sender
	hops        []hop // the relay next to the head comes first
	kind        dhcpv6.MessageType
	transaction dhcpv6.TransactionID
	options     options6
	iaid        [4]byte // of the first IA_NA: a machine gets one address
}

// hop is what a relay has put around a message.
type hop struct {
	count   uint8
	link    netip.Addr // on the segment where the relay has received the message; unspecified if it has none
	peer    netip.Addr // from which the relay has received the message
	options options6
}

// options6 are options with unparsed values. By default, the library refuses a message for a fault in any option, and expands
// compressed names, which makes a crafted packet expensive.
type options6 struct{ dhcpv6.Options }

func parseOptions(b []byte) (o options6, err error) {
	err = o.FromBytesWithParser(b, func(code dhcpv6.OptionCode, value []byte) (dhcpv6.Option, error) {
		return &dhcpv6.OptionGeneric{OptionCode: code, OptionData: value}, nil
	})
	return o, err
}

// value returns the first option with the code, or nil.
func (o options6) value(code dhcpv6.OptionCode) []byte {
	if option := o.GetOne(code); option != nil {
		return option.ToBytes()
	}
	return nil
}

// kinds6 has the messages of clients, with the DHCPv4 message of the same meaning.
var kinds6 = map[dhcpv6.MessageType]struct {
	kind        dhcpv4.MessageType
	namesServer bool // RFC 8415 §16
}{
	dhcpv6.MessageTypeSolicit:            {dhcpv4.MessageTypeDiscover, false},
	dhcpv6.MessageTypeRequest:            {dhcpv4.MessageTypeRequest, true},
	dhcpv6.MessageTypeConfirm:            {dhcpv4.MessageTypeRequest, false},
	dhcpv6.MessageTypeRenew:              {dhcpv4.MessageTypeRequest, true},
	dhcpv6.MessageTypeRebind:             {dhcpv4.MessageTypeRequest, false},
	dhcpv6.MessageTypeRelease:            {dhcpv4.MessageTypeRelease, true},
	dhcpv6.MessageTypeDecline:            {dhcpv4.MessageTypeDecline, true},
	dhcpv6.MessageTypeInformationRequest: {dhcpv4.MessageTypeInform, false},
}

var (
	errNoRequest6 = errors.New("not a DHCPv6 request for an address or for settings")
	errNoMAC      = errors.New("the link-local address of the machine does not contain its MAC address: " +
		"let the relay add the client link-layer address (option 79)")
)

func isRelayed(b []byte) bool {
	return len(b) >= relayHeader && dhcpv6.MessageType(b[0]) == dhcpv6.MessageTypeRelayForward
}

// parse6 takes a message out of the messages of its relays. The result refers to b.
func parse6(b []byte, from sender) (_ *packet6, err error) {
	p := &packet6{from: from}
	for isRelayed(b) && len(p.hops) < maxHops {
		h := hop{count: b[1], link: addr6(b[2:]), peer: addr6(b[18:])}
		if h.options, err = parseOptions(b[relayHeader:]); err != nil {
			return nil, err
		}
		p.hops = append(p.hops, h)
		b = h.options.value(dhcpv6.OptionRelayMsg)
	}
	if len(b) < messageHeader {
		return nil, errNoRequest6
	}
	p.kind = dhcpv6.MessageType(b[0])
	p.transaction = dhcpv6.TransactionID(b[1:])
	p.options, err = parseOptions(b[messageHeader:])
	return p, err
}

// classify6 reads a DHCPv6 packet.
func classify6(b []byte, from sender) (request, error) {
	p, err := parse6(slices.Clone(b), from) // the request may have to wait for a lease
	if err != nil {
		return request{}, err
	}
	if p.isProbe() {
		return request{}, errProbe
	}
	if !p.isRequest() {
		return request{}, errNoRequest6
	}
	r := request{packet6: p, kind: kinds6[p.kind].kind, takesAny: p.kind == dhcpv6.MessageTypeRequest}
	if ia := p.options.value(dhcpv6.OptionIANA); len(ia) >= iaHeader {
		p.iaid = [4]byte(ia)
		inner, _ := parseOptions(ia[iaHeader:]) // the options before a fault count
		r.requested = addr6(inner.value(dhcpv6.OptionIAAddr))
	}
	if r.kind == dhcpv4.MessageTypeRequest && !r.takesAny {
		if !r.requested.IsValid() {
			return request{}, errNoRequest6
		}
		r.client = r.requested
	}
	for _, h := range p.hops {
		r.relay = from.addr
		if h.namesLink() {
			r.link = h.link
		}
	}
	r.machine.Firmware, r.machine.Arch = p.firmware()
	hardware := p.hardware()
	if hardware == "" {
		return r, errNoMAC
	}
	r.machine.MAC, err = inventory.ParseMAC(hardware)
	return r, err
}

// isProbe reports whether the DUID of the client is the link-layer address with which heads look for foreign servers.
func (p *packet6) isProbe() bool {
	const ethernetDUID = "\x00\x03\x00\x01"
	hardware, ok := strings.CutPrefix(string(p.options.value(dhcpv6.OptionClientID)), ethernetDUID)
	return ok && inventory.MAC(net.HardwareAddr(hardware).String()) == probeMAC
}

// isRequest reports whether the message comes from a client, and has the options that its type needs.
func (p *packet6) isRequest() bool {
	rule, ok := kinds6[p.kind]
	client := p.options.value(dhcpv6.OptionClientID)
	server := p.options.value(dhcpv6.OptionServerID)
	switch {
	case !ok, len(client) > maxDUID, len(server) > maxDUID:
		return false
	case p.kind == dhcpv6.MessageTypeInformationRequest:
		return true
	}
	wantsAddress := len(p.options.value(dhcpv6.OptionIANA)) >= iaHeader
	namesServer := len(server) > 0
	return wantsAddress && len(client) > 0 && namesServer == rule.namesServer
}

// hardware returns the MAC address of the client, or "". The DUID is useless for this: it differs between the programs of one
// boot, and can contain the address of another card.
func (p *packet6) hardware() string {
	if len(p.hops) == 0 {
		return p.from.hardware.String()
	}
	const ethernet = "\x00\x01"
	first := p.hops[len(p.hops)-1]
	if b := first.options.value(dhcpv6.OptionClientLinkLayerAddr); len(b) == 8 && string(b[:2]) == ethernet {
		return net.HardwareAddr(b[2:]).String()
	}
	return string(inventory.MACOfLinkLocal(first.peer))
}

func (p *packet6) firmware() (boot.Firmware, boot.Arch) {
	var user dhcpv6.OptUserClass
	_ = user.FromBytes(p.options.value(dhcpv6.OptionUserClass)) // most clients send none
	isIPXE := slices.ContainsFunc(user.UserClasses, func(class []byte) bool { return string(class) == "iPXE" })
	var vendor dhcpv6.OptVendorClass
	class := ""
	if vendor.FromBytes(p.options.value(dhcpv6.OptionVendorClass)) == nil {
		class = string(vendor.Data[0])
	}
	return firmwareOf(isIPXE, class, p.options.value(dhcpv6.OptionClientArchType))
}

// namesLink reports whether the relay has said on which network it has received the message. A switch does not (RFC 6221).
func (h hop) namesLink() bool { return h.link.IsGlobalUnicast() && !h.link.Is4In6() }

// innerRelays returns the relays whose messages another relay has forwarded. A link-local address says nothing about the place
// of a relay, so the address of its segment stands for it.
func (p *packet6) innerRelays() (all []netip.Addr) {
	for _, h := range p.hops[:len(p.hops)-1] {
		if h.peer.IsLinkLocalUnicast() && h.namesLink() {
			all = append(all, h.link)
		} else {
			all = append(all, h.peer)
		}
	}
	return all
}

// addr6 returns the IPv6 address at the start of b, or zero if b is too short.
func addr6(b []byte) netip.Addr {
	if len(b) < net.IPv6len {
		return netip.Addr{}
	}
	return netip.AddrFrom16([16]byte(b))
}
