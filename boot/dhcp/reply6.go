package dhcp

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/insomniacslk/dhcp/rfc1035label"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

const (
	// topPreference makes a client take an offer without waiting for other servers (RFC 8415 §18.2.1).
	topPreference = 255
	// uefiEnterprise is the enterprise number in the vendor classes of UEFI.
	uefiEnterprise = 343
	// maxReply6 is the size of a reply that passes each IPv6 link in one piece.
	maxReply6 = 1280 - ipv6Header - udpHeader
)

// exchange6 makes the replies of DHCPv6.
type exchange6 struct{ exchange }

// serverDUID returns the identifier that all heads share, so that a new holder can continue an exchange and renew a lease.
func serverDUID(inv *inventory.Inventory) dhcpv6.DUID {
	name := "luna dhcp server "
	if c, ok := inv.Cluster(); ok {
		name += c.UUID
	}
	sum := sha256.Sum256([]byte(name))
	return &dhcpv6.DUIDUUID{UUID: [16]byte(sum[:])}
}

// respond adds two rules to those of DHCPv4: a DUID names the server, and a client that gives up an address waits for a reply.
func (x exchange6) respond(committed lease) response {
	server := x.packet6.options.value(dhcpv6.OptionServerID)
	isForeign := len(server) > 0 && !bytes.Equal(server, serverDUID(x.inv).ToBytes())
	switch {
	case isForeign && x.packet6.kind == dhcpv6.MessageTypeRequest:
		const text = "the machine has accepted the offer of a foreign DHCPv6 server with the DUID %x: stop that server, or let it ignore the nodes"
		return response{exchange: x.exchange, problem: fmt.Sprintf(text, server)}
	case isForeign:
		return response{}
	}
	v := x.byKind(committed)
	givesUp := x.kind == dhcpv4.MessageTypeRelease || x.kind == dhcpv4.MessageTypeDecline
	if givesUp && !committed.addr.IsValid() {
		v.exchange = x.exchange
		v.reply6 = x.message(&dhcpv6.OptStatusCode{StatusCode: iana.StatusSuccess})
	}
	return v
}

func (x exchange6) leaseReply(kind dhcpv4.MessageType, l lease) response {
	v := response{exchange: x.exchange, granted: l.addr, accepted: kind == dhcpv4.MessageTypeAck, problem: x.noTicket}
	switch x.packet6.kind {
	case dhcpv6.MessageTypeConfirm:
		v.reply6 = x.message(&dhcpv6.OptStatusCode{StatusCode: iana.StatusSuccess})
	case dhcpv6.MessageTypeSolicit:
		v.reply6 = x.withSettings(x.message(x.association(l), dhcpv6.OptPreference(topPreference)))
		v.reply6.MessageType = dhcpv6.MessageTypeAdvertise
	default:
		v.reply6 = x.withSettings(x.message(x.association(l)))
	}
	return v
}

func (x exchange6) inform() response {
	return response{exchange: x.exchange, reply6: x.withSettings(x.message()), accepted: true, problem: x.noTicket}
}

// nak makes the client start again: by a status after Confirm, and by a lifetime of zero after a renewal (RFC 8415 §18.3).
func (x exchange6) nak(why string) response {
	refusal := x.association(lease{addr: x.requested})
	if x.packet6.kind == dhcpv6.MessageTypeConfirm {
		refusal = &dhcpv6.OptStatusCode{StatusCode: iana.StatusNotOnLink, StatusMessage: why}
	}
	return response{exchange: x.exchange, reply6: x.message(refusal), problem: "refused an address: " + why}
}

// message returns a Reply with the identifiers and the options.
func (x exchange6) message(options ...dhcpv6.Option) *dhcpv6.Message {
	m := &dhcpv6.Message{MessageType: dhcpv6.MessageTypeReply, TransactionID: x.packet6.transaction}
	m.Options.Options = append(x.packet6.options.echo(dhcpv6.OptionClientID), dhcpv6.OptServerID(serverDUID(x.inv)))
	m.Options.Options = append(m.Options.Options, options...)
	return m
}

// echo returns a list with the first option of the code, if there is one.
func (o options6) echo(code dhcpv6.OptionCode) dhcpv6.Options {
	if option := o.GetOne(code); option != nil {
		return dhcpv6.Options{option}
	}
	return nil
}

// association returns the option IA_NA for a lease, with the times that RFC 8415 §21.4 recommends.
func (x exchange6) association(l lease) dhcpv6.Option {
	ia := &dhcpv6.OptIANA{IaId: x.packet6.iaid, T1: l.duration / 2, T2: l.duration * 4 / 5}
	ia.Options.Add(&dhcpv6.OptIAAddress{IPv6Addr: l.addr.AsSlice(), PreferredLifetime: l.duration, ValidLifetime: l.duration})
	return ia
}

// withSettings adds the network settings and the boot file to a reply.
func (x exchange6) withSettings(m *dhcpv6.Message) *dhcpv6.Message {
	c := boot.Site{Inventory: x.inv, Live: x.live}.NetworkConfig(x.network, x.machine.MAC)
	if servers := onlyIPv6(c.DNS); servers != nil {
		m.AddOption(dhcpv6.OptDNS(servers...))
	}
	if x.spec.File != "" {
		x.addBootFile(m)
		return m // firmware needs no more, and has small buffers
	}
	for _, server := range onlyIPv6(c.NTP) {
		m.AddOption(&dhcpv6.OptNTPServer{Suboptions: dhcpv6.Options{new(dhcpv6.NTPSuboptionSrvAddr(server))}})
	}
	const optionHeader = 4
	room := maxReply6 - len(m.ToBytes()) - optionHeader
	var search rfc1035label.Labels
	for _, domain := range c.Search {
		room -= len(domain) + 2 // with the first length and the empty label
		if room >= 0 {
			search.Labels = append(search.Labels, domain)
		}
	}
	m.AddOption(dhcpv6.OptDomainSearchList(&search))
	return m
}

// addBootFile adds the boot file as a URL (RFC 5970). Unlike with DHCPv4, PXE firmware gets no vendor class, because it would then
// look for a boot server.
func (x exchange6) addBootFile(m *dhcpv6.Message) {
	url := x.spec.File
	if !strings.Contains(url, "://") {
		url = fmt.Sprintf("tftp://[%s]/%s", x.spec.Server, url)
	}
	m.AddOption(dhcpv6.OptBootFileURL(url))
	if x.machine.Firmware == boot.HTTPBoot {
		m.AddOption(&dhcpv6.OptVendorClass{EnterpriseNumber: uefiEnterprise, Data: [][]byte{[]byte("HTTPClient")}})
	}
}

func onlyIPv6(list []netip.Addr) (found []net.IP) {
	for _, a := range list {
		if a.Is6() {
			found = append(found, a.AsSlice())
		}
	}
	return found
}

// wrap returns a reply inside a message for each relay of the request (RFC 8415 §19.3). The option for other ports (RFC 8357) is
// not repeated, because a relay would then deliver a ticket to the port of an ordinary user.
func (p *packet6) wrap(reply dhcpv6.DHCPv6) []byte {
	for _, h := range slices.Backward(p.hops) {
		outer := &dhcpv6.RelayMessage{MessageType: dhcpv6.MessageTypeRelayReply, HopCount: h.count, LinkAddr: h.link.AsSlice(), PeerAddr: h.peer.AsSlice()}
		outer.Options.Options = append(h.options.echo(dhcpv6.OptionInterfaceID), dhcpv6.OptRelayMessage(reply))
		reply = outer
	}
	return reply.ToBytes()
}
