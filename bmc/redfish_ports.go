package bmc

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/schemas"
)

// Port is an Ethernet port of a machine.
type Port struct {
	ID  string // in Redfish, such as NIC.Integrated.1-1-1
	MAC string // in lower case, with colons
	Up  bool   // the BMC reports a link; many BMCs do not know the link of a machine that is off
}

// ports returns the ports from which the machine can boot. Some BMCs, such as the XCC of Lenovo, list the ports of a card only
// below the chassis.
func (r *redfish) ports(ctx context.Context, system, chassis *resource) ([]Port, error) {
	interfaces, err := r.optionalMembers(ctx, system.EthernetInterfaces)
	if err != nil {
		return nil, err
	}
	ports := addPorts(nil, "", interfaces)
	cards, err := r.optionalMembers(ctx, chassis.NetworkAdapters)
	if err != nil {
		return nil, err
	}
	var foreign []string // an iLO also lists these ports as Ethernet interfaces of the system
	for _, card := range cards {
		for _, link := range []schemas.Link{card.Ports, card.NetworkPorts, card.NetworkDeviceFunctions} {
			all, err := r.optionalMembers(ctx, link)
			if err != nil {
				return nil, err
			}
			foreign = append(foreign, foreignAddresses(all)...)
			if ports = addPorts(ports, card.ID, all); addPorts(nil, "", all) != nil {
				break // the further collections describe the same ports
			}
		}
	}
	return slices.DeleteFunc(ports, func(p Port) bool { return slices.Contains(foreign, p.MAC) }), nil
}

// foreignAddresses returns the addresses of the ports that are no Ethernet ports. iSCSI and FCoE are functions of Ethernet ports.
func foreignAddresses(ports []*resource) (macs []string) {
	for _, p := range ports {
		technology := cmp.Or(p.ActiveLinkTechnology, p.LinkNetworkTechnology, "Ethernet")
		if technology != "Ethernet" || p.NetDevFuncType == "InfiniBand" || p.NetDevFuncType == "FibreChannel" {
			macs = append(macs, p.mac())
		}
	}
	return macs
}

// addPorts adds the ports with a new MAC address. The USB link between the machine and its BMC is no such port. card is the ID of
// the card, or "" for interfaces of the system.
func addPorts(ports []Port, card string, found []*resource) []Port {
	for _, p := range found {
		about := strings.ToLower(card + " " + p.ID + " " + p.Name + " " + p.Description)
		if p.EthernetInterfaceType == "Virtual" || p.Status.State == schemas.AbsentState || strings.Contains(about, "usb") || strings.Contains(about, "tomanager") {
			continue
		}
		port := Port{ID: printable(p.ID), MAC: p.mac(), Up: p.LinkStatus == "LinkUp" || p.LinkStatus == "Up"}
		if !strings.HasPrefix(p.ID, card) { // each card has a port 1
			port.ID = printable(card + "/" + p.ID)
		}
		if i := slices.IndexFunc(ports, func(known Port) bool { return known.MAC == port.MAC }); i >= 0 {
			ports[i].Up = ports[i].Up || port.Up
		} else if port.MAC != "" {
			ports = append(ports, port)
		}
	}
	return ports
}

// mac returns the Ethernet address of a port, or "". A bond changes MACAddress, but the firmware boots with the permanent address.
func (r *resource) mac() (mac string) {
	addresses := []string{r.PermanentMACAddress, r.MACAddress, r.Ethernet.PermanentMACAddress, r.Ethernet.MACAddress}
	for _, text := range slices.Concat(addresses, r.Ethernet.AssociatedMACAddresses, r.AssociatedNetworkAddresses) {
		mac = cmp.Or(mac, unicast(text))
	}
	return mac
}

// unicast returns the normal form of the Ethernet address of a single port, or "".
func unicast(text string) string {
	mac, err := net.ParseMAC(strings.TrimSpace(text))
	if err != nil || len(mac) != 6 || mac[0]&1 != 0 || slices.Max(mac) == 0 {
		return ""
	}
	return mac.String()
}
