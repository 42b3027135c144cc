package dhcp

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// request is a packet of a client with the values that the reply depends on. An address is zero if the packet does not
// have it.
type request struct {
	packet    *dhcpv4.DHCPv4     // nil with DHCPv6
	packet6   *packet6           // nil with DHCPv4
	kind      dhcpv4.MessageType // with DHCPv6, the type with the same meaning
	machine   boot.Machine       // without the network
	relay     netip.Addr         // giaddr, or the sender of a relayed DHCPv6 packet
	link      netip.Addr         // address on the machine's network, from the relay
	client    netip.Addr         // ciaddr: the address that the machine is using
	requested netip.Addr         // option 50, or else ciaddr
	serverID  netip.Addr         // option 54: the server to which the machine answers
	override  netip.Addr         // the server identifier that the relay demands, so that renewals pass the relay (RFC 5107)
	unicast   bool               // the packet was sent to the address of this head
	takesAny  bool               // the machine accepts another address than it has requested
}

// relays returns the addresses of all relays that can read the reply.
func (r request) relays() []netip.Addr {
	switch {
	case !r.relay.IsValid():
		return nil
	case r.packet6 == nil:
		return []netip.Addr{r.relay}
	}
	return append([]netip.Addr{r.relay}, r.packet6.innerRelays()...)
}

var (
	errNoRequest = errors.New("not a DHCP request from an Ethernet address")
	errProbe     = errors.New("a head looks for foreign DHCP servers")
)

// classify reads a packet. unicast reports whether the packet was sent to the address of this head.
func classify(p *dhcpv4.DHCPv4, unicast bool) (request, error) {
	r := request{packet: p, kind: p.MessageType(), unicast: unicast}
	// Packets from InfiniBand have no hardware address (RFC 4390).
	mac, err := inventory.ParseMAC(p.ClientHWAddr.String())
	if p.OpCode != dhcpv4.OpcodeBootRequest || p.HWType != iana.HWTypeEthernet || err != nil {
		return r, errNoRequest
	}
	if mac == probeMAC {
		return r, errProbe
	}
	r.machine.MAC = mac
	r.machine.Firmware, r.machine.Arch = firmware(p)
	if r.machine.Firmware == boot.IPXE {
		r.machine.Features = boot.ParseFeatures(p.Options.Get(optionIPXE))
	}
	r.relay = addr(p.GatewayIPAddr)
	r.client = addr(p.ClientIPAddr)
	r.serverID = addr(p.Options.Get(dhcpv4.OptionServerIdentifier))
	r.requested = addr(p.Options.Get(dhcpv4.OptionRequestedIPAddress))
	if !r.requested.IsValid() {
		r.requested = r.client
	}
	r.link = r.relay
	if info := p.RelayAgentInfo(); info != nil {
		// The address of the relay may be in another network than the machine (RFC 3527).
		if a := addr(info.Get(dhcpv4.LinkSelectionSubOption)); a.IsValid() {
			r.link = a
		}
		if r.relay.IsValid() {
			r.override = addr(info.Get(dhcpv4.ServerIdentifierOverrideSubOption))
		}
	}
	return r, nil
}

// firmware returns the kind of firmware and the architecture of the machine.
//
// The user class is checked first, because iPXE sends the vendor class of a PXE client too. RFC 3004 defines the user
// class as a list of strings with lengths, but iPXE sends the four bytes "iPXE" without a length.
func firmware(p *dhcpv4.DHCPv4) (boot.Firmware, boot.Arch) {
	isIPXE := string(p.Options.Get(dhcpv4.OptionUserClassInformation)) == "iPXE" || slices.Contains(p.UserClass(), "iPXE")
	return firmwareOf(isIPXE, p.ClassIdentifier(), p.Options.Get(dhcpv4.OptionClientSystemArchitectureType))
}

// firmwareOf interprets the vendor class and the option with the architectures, which are the same in DHCPv4 and DHCPv6.
func firmwareOf(isIPXE bool, class string, architectures []byte) (boot.Firmware, boot.Arch) {
	arch, hasOption := architecture(architectures, class)
	switch {
	case isIPXE:
		return boot.IPXE, arch
	case strings.HasPrefix(class, "HTTPClient"):
		return boot.HTTPBoot, arch
	case strings.HasPrefix(class, "PXEClient"), hasOption:
		return boot.PXE, arch
	}
	return boot.NoFirmware, arch
}

// architecture returns the first number of the option, or else the number in a vendor class such as
// "PXEClient:Arch:00007:UNDI:003000". Old BIOS ROMs send neither, and get the default, which is a BIOS. hasOption
// reports whether the packet has the option.
func architecture(option []byte, class string) (_ boot.Arch, hasOption bool) {
	if len(option) >= 2 {
		return boot.Arch(binary.BigEndian.Uint16(option)), true
	}
	if fields := strings.Split(class, ":"); len(fields) > 2 && fields[1] == "Arch" {
		if n, err := strconv.ParseUint(fields[2], 10, 16); err == nil {
			return boot.Arch(n), false
		}
	}
	return boot.ArchBIOS, false
}

// addr returns an IPv4 address, or zero for 0.0.0.0 and for bytes that are no IPv4 address.
func addr(ip net.IP) netip.Addr {
	a, ok := netip.AddrFromSlice(ip)
	if a = a.Unmap(); !ok || !a.Is4() || a.IsUnspecified() {
		return netip.Addr{}
	}
	return a
}
