package dhcp

import (
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/rfc1035label"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

var (
	// pxeOptions is option 43 for PXE firmware: PXE_DISCOVERY_CONTROL (6) with bit 3, "load the file in this reply".
	// Without it, the firmware first searches for boot servers by multicast (PXE 2.1 §2.4.1).
	pxeOptions = []byte{6, 1, 8, 255}
	// ipxeOptions is option 175 for iPXE: no-pxedhcp (176), "there is no proxy DHCP server". Without it, iPXE waits for
	// a proxy for more than two seconds at each request.
	ipxeOptions = []byte{176, 1, 1}
)

const (
	optionIPXE        = dhcpv4.GenericOptionCode(175)
	optionConfigFile  = dhcpv4.GenericOptionCode(209) // of PXELINUX (RFC 5071); petitboot supports it too
	optionMachineUUID = dhcpv4.OptionClientMachineIdentifier
)

// leaseReply returns an OFFER or an ACK with the lease.
func (x exchange) leaseReply(kind dhcpv4.MessageType, l lease) response {
	p := x.newReply(kind)
	p.YourIPAddr = l.addr.AsSlice()
	if kind == dhcpv4.MessageTypeAck {
		p.ClientIPAddr = x.packet.ClientIPAddr
	}
	p.Options[dhcpv4.OptionIPAddressLeaseTime.Code()] = binary.BigEndian.AppendUint32(nil, uint32(l.duration/time.Second))
	x.configure(p, l.addr)
	return response{exchange: x, reply: x.fit(p), to: x.destination(l.addr), granted: l.addr, accepted: kind == dhcpv4.MessageTypeAck, problem: x.noTicket}
}

// inform returns the ACK for a machine with a manually configured address.
func (x exchange) inform() response {
	if !x.network.Prefix.Contains(x.client) {
		return response{}
	}
	p := x.newReply(dhcpv4.MessageTypeAck)
	p.ClientIPAddr = x.packet.ClientIPAddr
	x.configure(p, x.client)
	return response{exchange: x, reply: x.fit(p), to: x.destination(x.client), accepted: true}
}

// nak returns a NAK. The machine must give up its address, so the NAK is sent by broadcast. The broadcast flag tells
// a relay to do the same (RFC 2131 §4.3.2).
func (x exchange) nak(why string) response {
	p := x.newReply(dhcpv4.MessageTypeNak)
	p.Options[dhcpv4.OptionMessage.Code()] = []byte(why)
	p.ServerIPAddr = net.IPv4zero
	to := destination{netip.AddrPortFrom(broadcast, clientPort), true}
	switch {
	case x.relay.IsValid():
		p.SetBroadcast()
		to = destination{addr: netip.AddrPortFrom(x.relay, serverPort)}
	case x.isRouted(x.request):
		to = destination{addr: netip.AddrPortFrom(x.client, clientPort)}
	}
	return response{exchange: x, reply: x.fit(p), to: to, problem: "refused an address: " + why}
}

// newReply returns a reply with the common fields.
func (x exchange) newReply(kind dhcpv4.MessageType) *dhcpv4.DHCPv4 {
	q := x.packet
	// A machine that accepts an offer expects the server identifier of the offer, which may come from a different
	// head. iPXE, for example, drops an ACK with a new identifier.
	id := cmp.Or(x.serverID, x.override, x.spec.Server)
	p := &dhcpv4.DHCPv4{
		OpCode:        dhcpv4.OpcodeBootReply,
		HWType:        q.HWType,
		TransactionID: q.TransactionID,
		Flags:         q.Flags,
		ClientIPAddr:  net.IPv4zero,
		YourIPAddr:    net.IPv4zero,
		ServerIPAddr:  x.spec.Server.AsSlice(),
		GatewayIPAddr: q.GatewayIPAddr,
		ClientHWAddr:  q.ClientHWAddr,
		Options: dhcpv4.Options{
			dhcpv4.OptionDHCPMessageType.Code():  {byte(kind)},
			dhcpv4.OptionServerIdentifier.Code(): id.AsSlice(),
		},
	}
	x.echo(p, dhcpv4.OptionRelayAgentInformation) // RFC 3046 §2.2
	x.echo(p, dhcpv4.OptionClientIdentifier)      // RFC 6842
	return p
}

// echo copies an option of the request into the reply.
func (x exchange) echo(p *dhcpv4.DHCPv4, o dhcpv4.OptionCode) {
	if b := x.packet.Options.Get(o); b != nil {
		p.Options[o.Code()] = b
	}
}

// configure adds the network settings and the boot file for a machine with the address.
func (x exchange) configure(p *dhcpv4.DHCPv4, own netip.Addr) {
	c := boot.Site{Inventory: x.inv, Live: x.live}.NetworkConfig(x.network, x.machine.MAC)
	p.Options[dhcpv4.OptionSubnetMask.Code()] = net.CIDRMask(x.network.Prefix.Bits(), 32)
	p.Options[dhcpv4.OptionDomainName.Code()] = []byte(c.Search[0])
	if len(c.Search) > 1 {
		p.UpdateOption(dhcpv4.OptDomainSearch(&rfc1035label.Labels{Labels: c.Search}))
	}
	if c.Gateway.Is4() && c.Gateway != own {
		p.Options[dhcpv4.OptionRouter.Code()] = c.Gateway.AsSlice()
	}
	setAddresses(p, dhcpv4.OptionDomainNameServer, c.DNS)
	setAddresses(p, dhcpv4.OptionNTPServers, c.NTP)
	if c.MTU > 0 {
		p.Options[dhcpv4.OptionInterfaceMTU.Code()] = binary.BigEndian.AppendUint16(nil, uint16(c.MTU))
	}
	if x.spec.Node != nil {
		p.Options[dhcpv4.OptionHostName.Code()] = []byte(inventory.ShortName(x.spec.Node.Name, x.network.Name))
	}
	if x.machine.Firmware == boot.IPXE {
		p.Options[optionIPXE.Code()] = ipxeOptions
	}
	if x.spec.Config != "" {
		p.Options[optionConfigFile.Code()] = []byte(x.spec.Config)
	}
	if x.spec.File == "" {
		return
	}
	switch x.machine.Firmware {
	case boot.PXE:
		p.Options[dhcpv4.OptionClassIdentifier.Code()] = []byte("PXEClient")
		p.Options[dhcpv4.OptionVendorSpecificInformation.Code()] = pxeOptions
		x.echo(p, optionMachineUUID)
	case boot.HTTPBoot:
		// UEFI recognises a reply for HTTP boot by this vendor class. It takes a reply without the class for a PXE
		// reply, and the URL for the name of a file.
		p.Options[dhcpv4.OptionClassIdentifier.Code()] = []byte("HTTPClient")
		x.echo(p, optionMachineUUID)
	case boot.IPXE, boot.NoFirmware:
	}
	// All firmware reads the file name in the BOOTP header, which holds 127 characters. Some firmware also requests
	// options 66 and 67, and a few machines read only the options.
	fitsField := len(x.spec.File) <= maxFileField
	if fitsField {
		p.BootFileName = x.spec.File
	}
	requested := x.packet.ParameterRequestList()
	if requested.Has(dhcpv4.OptionBootfileName) || !fitsField {
		p.Options[dhcpv4.OptionBootfileName.Code()] = x.text(x.spec.File)
	}
	if requested.Has(dhcpv4.OptionTFTPServerName) {
		p.Options[dhcpv4.OptionTFTPServerName.Code()] = x.text(x.spec.Server.String())
	}
}

// setAddresses sets an option to the IPv4 addresses in the list, if there are any.
func setAddresses(p *dhcpv4.DHCPv4, o dhcpv4.OptionCode, list []netip.Addr) {
	for _, a := range list {
		if a.Is4() {
			p.Options[o.Code()] = append(p.Options[o.Code()], a.AsSlice()...)
		}
	}
}

// text encodes a string for options 66 and 67. Some PXE ROMs ignore the length of an option and read up to the next NUL
// byte, so PXE firmware gets a NUL byte at the end. Other PXE firmware ignores the NUL byte.
func (x exchange) text(s string) []byte {
	if x.machine.Firmware == boot.PXE {
		s += "\x00"
	}
	return []byte(s)
}

// destination returns the receiver of a reply to a machine with the address (RFC 2131 §4.1).
func (x exchange) destination(own netip.Addr) destination {
	switch {
	case x.relay.IsValid():
		return destination{addr: netip.AddrPortFrom(x.relay, serverPort)}
	case x.client.IsValid():
		return destination{addr: netip.AddrPortFrom(x.client, clientPort)}
	case x.packet.IsBroadcast():
		return destination{netip.AddrPortFrom(broadcast, clientPort), true}
	}
	return destination{netip.AddrPortFrom(own, clientPort), true}
}

// broadcast is the address of all machines on the link.
var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})
