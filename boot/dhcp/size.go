package dhcp

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/rfc1035label"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

const (
	// minPacket is the size that every client accepts, with the headers of IP and UDP (RFC 2131 §2).
	minPacket = 576
	// fixedPart is the length of a reply without options: the fields of BOOTP, the magic cookie and the end mark.
	fixedPart = 236 + 4 + 1
	// maxOption is the length of the longest option. A longer value takes several options (RFC 3396).
	maxOption = 255
	// maxFileField is the length of the longest name in the field "file", which ends with a NUL byte.
	maxFileField = 127
)

// dispensable are the settings without which a machine still boots, the least important first.
var dispensable = []dhcpv4.OptionCode{
	dhcpv4.OptionDNSDomainSearchList, dhcpv4.OptionNTPServers, dhcpv4.OptionDomainName, dhcpv4.OptionHostName,
	dhcpv4.OptionDomainNameServer, dhcpv4.OptionInterfaceMTU,
}

// echoes are the options that a reply repeats from the request, the least important first. RFC 3046 §2.2 demands a reply without
// the option of the relay if the option does not fit.
var echoes = []dhcpv4.OptionCode{optionMachineUUID, dhcpv4.OptionClientIdentifier, dhcpv4.OptionRelayAgentInformation}

// sizeOf returns the length of the IP packet with a reply.
func sizeOf(p *dhcpv4.DHCPv4) int {
	size := ipv4Header + udpHeader + fixedPart
	for _, value := range p.Options {
		parts := max(1, (len(value)+maxOption-1)/maxOption)
		size += 2*parts + len(value)
	}
	return size
}

// largestReply returns the size of the largest IP packet that the machine accepts, and that reaches it in one piece.
func (x exchange) largestReply() int {
	limit := minPacket
	if b := x.packet.Options.Get(dhcpv4.OptionMaximumDHCPMessageSize); len(b) == 2 {
		limit = int(binary.BigEndian.Uint16(b))
	}
	if x.network.MTU != nil {
		limit = min(limit, *x.network.MTU)
	}
	if x.segmentMTU != nil {
		limit = min(limit, x.segmentMTU())
	}
	return max(limit, minPacket)
}

// fit leaves options out until the machine can receive the reply: first the settings that the machine has not requested, then
// search domains from the end, then the other settings, and last the echoes. The address, the router and the boot file stay.
func (x exchange) fit(p *dhcpv4.DHCPv4) *dhcpv4.DHCPv4 {
	if sizeOf(p) <= minPacket {
		return p
	}
	limit := x.largestReply()
	leaveOut := func(options []dhcpv4.OptionCode) {
		for _, o := range options {
			if sizeOf(p) > limit {
				delete(p.Options, o.Code())
			}
		}
	}
	requested := x.packet.ParameterRequestList()
	leaveOut(slices.DeleteFunc(slices.Clone(dispensable), requested.Has))
	for domains := searchOf(p); len(domains) > 1 && sizeOf(p) > limit; {
		domains = domains[:len(domains)-1]
		p.UpdateOption(dhcpv4.OptDomainSearch(&rfc1035label.Labels{Labels: domains}))
	}
	leaveOut(dispensable)
	leaveOut(echoes)
	return p
}

func searchOf(p *dhcpv4.DHCPv4) []string {
	if list := p.DomainSearch(); list != nil {
		return list.Labels
	}
	return nil
}

// OmittedSearch returns the search domains of a network that do not fit into the reply to an ordinary machine that states no size.
func OmittedSearch(inv *inventory.Inventory, n *inventory.Network) []string {
	const identity = 32 // room for a host name and a client identifier
	x := exchange{inv: inv, network: n, spec: boot.Spec{Server: netip.IPv4Unspecified()}}
	x.packet = &dhcpv4.DHCPv4{Options: dhcpv4.Options{dhcpv4.OptionClientIdentifier.Code(): make([]byte, identity)}}
	x.packet.UpdateOption(dhcpv4.OptParameterRequestList(dispensable...))
	all := boot.Site{Inventory: inv}.NetworkConfig(n, "").Search
	sent := searchOf(x.leaseReply(dhcpv4.MessageTypeAck, lease{addr: n.Prefix.Addr()}).reply)
	return all[max(1, len(sent)):] // the first domain is also the domain name
}
