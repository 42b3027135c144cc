package boot

import (
	"encoding/binary"
	"fmt"
	"net/netip"

	"github.com/clustervision/luna/inventory"
)

// Firmware is the kind of program that sends a DHCP request.
type Firmware int

// The kinds of firmware.
const (
	NoFirmware Firmware = iota // an operating system or the installer: needs an address and no file
	PXE                        // a PXE ROM or UEFI PXE: loads one file by TFTP (option 60 "PXEClient")
	HTTPBoot                   // UEFI HTTP boot: loads one file from a URL (option 60 "HTTPClient")
	IPXE                       // iPXE, in a ROM or loaded before: runs a script from a URL (option 77 "iPXE")
)

// Machine describes a booting machine by its DHCP request.
type Machine struct {
	// MAC identifies the machine. Client identifiers differ between firmware, iPXE and operating system.
	MAC      inventory.MAC
	Ticket   string       // boot ticket of the machine; "": the machine must not get one
	Network  inventory.ID // network from which the request came
	Firmware Firmware
	Arch     Arch
	// BroadcastTFTP reports that the machine reaches the heads by broadcast, without a relay, and that the
	// heads answer TFTP requests to the broadcast address. See Site.FirstScript.
	BroadcastTFTP bool
	Features      Features // features that iPXE lists in its request
	// Reloaded reports that the machine has loaded the full loader because of a missing feature, and that
	// the full loader does not have the feature either.
	Reloaded bool
}

// Describe returns the kind of the firmware with the architecture, or "" for an operating system.
func (m Machine) Describe() string {
	kind := map[Firmware]string{PXE: "PXE", HTTPBoot: "HTTP boot", IPXE: "iPXE"}[m.Firmware]
	if kind == "" {
		return ""
	}
	return kind + ", " + m.Arch.Describe()
}

// Spec is the offer of a head to a machine.
type Spec struct {
	Node    *inventory.Node // nil: the machine is no known node on this network
	Address netip.Addr      // the address of the node, the BMC or the otherdev on the network; zero for an unknown machine
	Server  netip.Addr      // address of this head on the network
	File    string          // name of a loader for TFTP, or a URL; "": nothing to load
	Config  string          // TFTP name of a pxelinux configuration, for firmware that loads no file; "": none
	// NoLoader reports that the machine needs a loader, but the head has no loader for the architecture.
	NoLoader bool
	// Missing lists the features that the boot scripts need but the machine's iPXE lacks. If the head has a full
	// loader, the machine gets the full loader first.
	Missing string
}

// Decide returns what a head offers to a machine in its DHCP reply. The result depends only on the
// inventory, so every head offers the same address to the PXE firmware, the iPXE and the operating system
// of a node.
//
// A node without an address on the network is treated as an unknown machine.
func Decide(inv *inventory.Inventory, self *inventory.Head, loaders Loaders, m Machine) Spec {
	if !mayBoot(inv, m.MAC, m.Network) {
		m.Firmware, m.Ticket = NoFirmware, ""
	}
	return Offer(inv, self, loaders, m)
}

// Offer is like Decide, and has a boot file in each network.
func Offer(inv *inventory.Inventory, self *inventory.Head, loaders Loaders, m Machine) Spec {
	var prefix netip.Prefix
	if network, ok := inv.NetworkByID(m.Network); ok {
		prefix = network.Prefix
	}
	spec := Spec{Server: self.AddressFor(prefix)}
	spec.Address, spec.Node = OwnAddress(inv, m.MAC, m.Network)
	base := Scheme(inv) + "://" + hostPort(spec.Server, self)
	loader, found := loaders.For(m.Arch)
	overIPv6 := prefix.Addr().Is6()
	switch {
	case m.Firmware == IPXE && overIPv6 && PrefersIPv4(inv, m.MAC): // iPXE asks in both families, and gets its script only once
	case m.Firmware == IPXE:
		spec.Missing = m.Features.missing(m.Arch, Scheme(inv))
		spec.NoLoader = spec.Missing != "" && !found
		broadcast := ServedBroadcast(self, prefix)
		asksAllHeads := m.BroadcastTFTP && m.Ticket != "" && m.Features.Has(FeatureTFTP)
		switch {
		case spec.Missing != "" && found && !m.Reloaded:
			spec.File = loader
		case asksAllHeads && overIPv6: // the request will come from a link-local address, which names no network
			spec.File = fmt.Sprintf("tftp://[%s]/%s%s/%d", AllServers, firstPrefix, m.Ticket, m.Network)
		case asksAllHeads && broadcast.IsValid():
			spec.File = "tftp://" + broadcast.String() + "/" + firstPrefix + m.Ticket
		default:
			spec.File = base + menuPath(m.MAC, m.Ticket)
		}
	case m.Ticket != "" && GetsShim(inv, loaders, m):
		if spec.File = ShimFile(m.Ticket, m.Arch); m.Firmware == HTTPBoot {
			spec.File = "http://" + hostPort(spec.Server, self) + "/" + spec.File // GRUB has no HTTPS
		}
	case m.Firmware == PXE && m.Arch == ArchOPAL:
		if m.Ticket != "" {
			spec.Config = ConfigPrefix + m.Ticket
		}
	case m.Firmware == PXE:
		spec.File, spec.NoLoader = loader, !found
	case m.Firmware == HTTPBoot && found:
		spec.File = base + "/boot/" + loader
	case m.Firmware == HTTPBoot:
		spec.NoLoader = true
	}
	return spec
}

// mayBoot reports whether a machine gets a boot file in a network. An unknown machine would ask for its node for ever, so it
// gets no file in a network from which no group boots, such as that of the BMCs. Its firmware then tries the next device.
// Before the first group exists, each network may become a boot network.
func mayBoot(inv *inventory.Inventory, mac inventory.MAC, network inventory.ID) bool {
	if _, known := inv.NodeByMAC(mac); known {
		return true
	}
	n, ok := inv.NetworkByID(network)
	isIPv6 := ok && n.Prefix.Addr().Is6()
	hasGroups := false
	for g := range inv.Groups() {
		card, _ := g.Interface(inventory.BootIF)
		bmc, _ := g.Interface(inventory.BMC)
		usesAnyPool := !isIPv6 && card.Network4 == 0 && bmc.Network4 != network
		if card.IsIn(network) || usesAnyPool {
			return true
		}
		hasGroups = true
	}
	return !hasGroups
}

// OwnAddress returns the address of the node, the BMC or the otherdev with the MAC address in a network, or zero. The
// second result is nil unless the machine is a node.
func OwnAddress(inv *inventory.Inventory, mac inventory.MAC, network inventory.ID) (netip.Addr, *inventory.Node) {
	if mac == "" {
		return netip.Addr{}, nil
	}
	if n, ok := inv.NodeByMAC(mac); ok {
		if a, ok := inv.BootAddress(n, network); ok {
			return a, n
		}
	}
	for _, a := range inv.DevicesByMAC(mac, network) {
		if a.IsValid() {
			return a, nil
		}
	}
	return netip.Addr{}, nil
}

// menuPath returns the path of the boot menu for the machine.
func menuPath(mac inventory.MAC, ticket string) string {
	switch {
	case ticket != "":
		return "/luna?step=boot&ticket=" + ticket
	case mac != "":
		return "/luna?step=boot&mac=" + string(mac)
	}
	return "/luna?step=boot"
}

// Broadcast returns the broadcast address of an IPv4 network (RFC 919), and zero if the network has none.
func Broadcast(network netip.Prefix) netip.Addr {
	if !network.IsValid() || !network.Addr().Is4() || network.Bits() > 30 {
		return netip.Addr{}
	}
	a := network.Masked().Addr().As4()
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, binary.BigEndian.Uint32(a[:])|(1<<(32-network.Bits())-1))))
}

// ServedBroadcast is like Broadcast, and zero if the head has another netmask. Its kernel then drops such packets.
func ServedBroadcast(h *inventory.Head, network netip.Prefix) netip.Addr {
	if _, differs := h.OtherNetmask(network); differs {
		return netip.Addr{}
	}
	return Broadcast(network)
}

// Prefixes of the TFTP names of a machine's first script and pxelinux configuration. The boot ticket
// follows the prefix, because a name that anybody can guess must not lead to the secrets of a node.
const (
	firstPrefix  = "first/"
	ConfigPrefix = "pxelinux.cfg/"
)
