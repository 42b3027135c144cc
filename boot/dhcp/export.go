package dhcp

import (
	_ "embed"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"text/template"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// The files of ExportDHCPD, with the names of Luna 1.2.
const (
	PrimaryFile   = "dhcpd.conf"
	SecondaryFile = "dhcpd-secondary.conf"
)

// ExportDHCPD returns a configuration for ISC dhcpd 4.3 or later, for sites with their own DHCP server. dhcpd then
// sends the same replies as a Server. The configuration has a subnet for each network with an IPv4 range, and a host
// for each node with a hardware address and an IPv4 address in a subnet. The map contains the text of each file.
//
// A Server sends machines to its own head. dhcpd needs the name of a head instead: the head with the frontend
// address, or else the first head on the network.
//
// With failover, the map has two files for a failover pair. The pair consists of the first two addresses in
// cluster_ips, or else of the first two heads. If a server of the pair is a head, the file for the server names this
// head.
//
// The files contain permanent boot tickets, which give access to the secrets of nodes: only root may read the files.
// Machines without a reservation get no ticket and cannot boot. The files contain no leases, and must be exported
// again after each change of the inventory.
//
// Several networks can share a segment. devices has the addresses of each network device of a head. The networks of one device
// become a shared network.
func ExportDHCPD(inv *inventory.Inventory, failover bool, devices [][]netip.Addr) (files map[string]string, err error) {
	peers := map[string]dhcpdPeer{PrimaryFile: {}}
	if failover {
		a, b, err := failoverPair(inv)
		if err != nil {
			return nil, err
		}
		peers[PrimaryFile] = dhcpdPeer{Primary: true, Own: a, Other: b}
		peers[SecondaryFile] = dhcpdPeer{Own: b, Other: a}
	}
	files = map[string]string{}
	for name, peer := range peers {
		if files[name], err = dhcpdConf(inv, peer, segmentsOf(inv, devices)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func refused(format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, "cluster", "general", format, args...)
}

// dhcpdPeer is a server of a failover pair. The zero value is a server without failover.
type dhcpdPeer struct {
	Primary    bool
	Own, Other netip.Addr
}

// failoverPair returns the addresses of the primary and the secondary server.
func failoverPair(inv *inventory.Inventory) (primary, secondary netip.Addr, err error) {
	var all []netip.Addr
	if c, ok := inv.Cluster(); ok && c.ClusterIPs != nil {
		for s := range strings.FieldsFuncSeq(*c.ClusterIPs, func(r rune) bool { return r == ',' || r == ' ' }) {
			a, err := netip.ParseAddr(s)
			if err != nil {
				return a, a, refused("cluster_ips: '%s' is not an address: set them with luna cluster set cluster_ips=A,B", s)
			}
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		for h := range inv.Heads() {
			all = append(all, h.Address)
		}
	}
	if len(all) < 2 || !all[0].Is4() || !all[1].Is4() || all[0] == all[1] {
		return primary, secondary, refused("a failover pair needs the IPv4 addresses of two servers: set them with luna cluster set cluster_ips=A,B")
	}
	return all[0], all[1], nil
}

// bootHead returns the head that serves the files for machines on the network: the head with the address of the DHCP
// server, or with the frontend address, or on the network, or the first head.
func bootHead(inv *inventory.Inventory, n *inventory.Network, server netip.Addr) (first *inventory.Head, ok bool) {
	preferred := []netip.Addr{server}
	if c, ok := inv.Cluster(); ok {
		preferred = append(preferred, c.FrontendAddress)
	}
	for _, a := range preferred {
		if h, ok := inv.HeadAt(a); ok && a.IsValid() {
			return h, true
		}
	}
	for h := range inv.Heads() {
		if _, ok := h.AddressIn(n.Prefix); ok {
			return h, true
		}
		if first == nil {
			first = h
		}
	}
	return first, first != nil
}

// dhcpdSubnet is a subnet in the configuration.
type dhcpdSubnet struct {
	*inventory.Network
	Base   netip.Addr
	Mask   net.IP
	Server netip.Addr // for TFTP and HTTP
	Config boot.NetworkConfig
	Menu   string // URL of the boot menu
	HTTP   string // URL of the loaders, without the name
	Plain  string // URL of the head without HTTPS, which GRUB lacks

	Opens, Closes bool         // the first and the last subnet of a shared network
	HasPool       bool         // unknown machines on the segment get addresses of this subnet
	Trusted       []netip.Addr // relays that get boot tickets
}

// dhcpdHost is the reservation of a node.
type dhcpdHost struct {
	Declared  string // name of the declaration
	Name      string // host name; "": a BMC or an otherdev
	MAC       inventory.MAC
	Ticket    string // permanent
	Signed    bool   // the firmware gets a shim
	Addresses string // separated by commas
}

// dhcpdData has the values of the template.
type dhcpdData struct {
	Peer                 dhcpdPeer
	PoolLease, NodeLease int // seconds
	Subnets              []dhcpdSubnet
	Hosts                []dhcpdHost
	Platforms            []boot.Platform
	OPAL                 []boot.Arch
	Signed               bool // a host gets a shim
}

// addDevice adds the reservation of a BMC or an otherdev.
func (d *dhcpdData) addDevice(inv *inventory.Inventory, name string, mac inventory.MAC) {
	var addresses []string
	for _, s := range d.Subnets {
		for _, a := range inv.DevicesByMAC(mac, s.ID) {
			if a.IsValid() {
				addresses = append(addresses, a.String())
			}
		}
	}
	if addresses != nil {
		d.Hosts = append(d.Hosts, dhcpdHost{Declared: name, MAC: mac, Addresses: strings.Join(addresses, ", ")})
	}
}

func dhcpdConf(inv *inventory.Inventory, peer dhcpdPeer, segments []sharedSegment) (string, error) {
	data := dhcpdData{Platforms: boot.Platforms, OPAL: []boot.Arch{boot.ArchOPAL}, Peer: peer, PoolLease: 600, NodeLease: int(nodeLease / time.Second)}
	for _, w := range segments {
		for i, n := range w {
			head, ok := bootHead(inv, n, peer.Own)
			if !ok {
				return "", refused("no head is a member yet to which the machines on network '%s' could be sent", n.Name)
			}
			s := subnetOf(inv, n, head)
			s.Opens, s.Closes, s.HasPool = len(w) > 1 && i == 0, len(w) > 1 && i == len(w)-1, i == 0 && !n.Range.IsZero()
			for _, member := range w {
				s.Trusted = append(s.Trusted, member.Relays...)
			}
			data.Subnets = append(data.Subnets, s)
		}
	}
	if len(data.Subnets) == 0 {
		if six := segmentWith(inv, func(n *inventory.Network) bool { return n.Prefix.Addr().Is6() }); six != nil {
			return "", refused("network '%s' is IPv6, and the configuration for dhcpd covers only IPv4 networks: let the heads answer DHCPv6", six[0].Name)
		}
		return "", refused("no network has a range of addresses for DHCP: set one with luna network set NETWORK dhcp=yes dhcp_range=START-END")
	}
	for n := range inv.Nodes() {
		for _, h := range hostsOf(inv, n, data.Subnets) {
			data.Hosts, data.Signed = append(data.Hosts, h), data.Signed || h.Signed
		}
		if n.BMCMAC != nil {
			data.addDevice(inv, fmt.Sprintf("bmc-%d", n.ID), *n.BMCMAC)
		}
	}
	for o := range inv.OtherDevs() {
		if o.MAC != nil {
			data.addDevice(inv, fmt.Sprintf("otherdev-%d", o.ID), *o.MAC)
		}
	}
	var text strings.Builder
	if err := dhcpdTemplate().Execute(&text, data); err != nil {
		return "", fmt.Errorf("write a configuration for dhcpd: %w", err)
	}
	return text.String(), nil
}

// subnetOf returns the subnet for a network whose machines boot from the head.
func subnetOf(inv *inventory.Inventory, n *inventory.Network, head *inventory.Head) dhcpdSubnet {
	spec := boot.Offer(inv, head, nil, boot.Machine{Network: n.ID, Firmware: boot.IPXE}) // the menu turns unknown machines away
	base, _, _ := strings.Cut(spec.File, "/luna?")
	config := boot.Site{Inventory: inv}.NetworkConfig(n, "")
	config.DNS = slices.DeleteFunc(slices.Clone(config.DNS), netip.Addr.Is6) // DHCPv4 has no option for IPv6 addresses
	config.NTP = slices.DeleteFunc(slices.Clone(config.NTP), netip.Addr.Is6)
	return dhcpdSubnet{
		Network: n, Base: n.Prefix.Masked().Addr(), Mask: net.IP(net.CIDRMask(n.Prefix.Bits(), 32)),
		Server: spec.Server, Menu: spec.File, HTTP: base + "/boot/", Plain: strings.Replace(base, "https:", "http:", 1) + "/",
		Config: config,
	}
}

// hostsOf returns the reservations of a node. Each card has a single declaration with the addresses in all subnets, because dhcpd
// accepts each name only once.
func hostsOf(inv *inventory.Inventory, n *inventory.Node, subnets []dhcpdSubnet) (hosts []dhcpdHost) {
	var addresses []string
	name := n.Name
	for _, s := range subnets {
		if a, ok := inv.BootAddress(n, s.ID); ok {
			at := len(addresses)
			if bootsFrom(inv, n.Group, s.Network) {
				at = 0 // dhcpd uses the first address of the segment
			}
			addresses = slices.Insert(addresses, at, a.String())
			name = inventory.ShortName(name, s.Name)
		}
	}
	c, hasCluster := inv.Cluster()
	if !hasCluster || len(addresses) == 0 {
		return nil
	}
	h := dhcpdHost{Declared: n.Name, Name: name, Addresses: strings.Join(addresses, ", ")}
	if g, ok := inv.GroupByID(n.Group); ok {
		h.Signed = g.Chain() != ""
	}
	if strings.Contains(n.Name, "..") { // a syntax error for dhcpd
		h.Declared = fmt.Sprintf("node-%d", n.ID)
	}
	for i, mac := range n.MACs() {
		if i > 0 {
			h.Declared = fmt.Sprintf("node-%d-card-%d", n.ID, i+1)
		}
		h.MAC = mac
		h.Ticket = boot.NewTicket(c.Secrets, mac, time.Time{})
		hosts = append(hosts, h)
	}
	return hosts
}

//go:embed dhcpd.conf.tmpl
var dhcpdText string

var dhcpdTemplate = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("dhcpd").Funcs(template.FuncMap{
		// mac returns an expression for the machine's hardware address. dhcpd prints octets without a leading zero.
		"mac": func() string {
			var octets []string
			for i := 1; i <= 6; i++ {
				octets = append(octets, fmt.Sprintf(`suffix(concat("0", binary-to-ascii(16, 8, "", substring(hardware, %d, 1))), 2)`, i))
			}
			return strings.Join(octets, ", \":\",\n\t\t\t")
		},
		"arch": func(arches []boot.Arch) string {
			var tests []string
			for _, a := range arches {
				tests = append(tests, fmt.Sprintf("substring(option luna-arch, 0, 2) = %02x:%02x", a>>8, a&0xff))
			}
			return strings.Join(tests, " or ")
		},
		// file returns an expression for the boot file of a platform, with the prefixes of a shim and of iPXE.
		"file": func(signed bool, p boot.Platform, shimPrefix, prefix string) string {
			before, after, hasShim := strings.Cut(boot.ShimFile("*", p.Arches[0]), "*")
			if !signed || !hasShim {
				return fmt.Sprintf("%q", prefix+p.Loader)
			}
			return fmt.Sprintf("= pick-first-value(concat(%q, config-option luna.signed, %q), %q)", shimPrefix+before, after, prefix+p.Loader)
		},
		"octets":       func(a netip.Addr) string { return net.HardwareAddr(a.AsSlice()).String() },
		"configPrefix": func() string { return boot.ConfigPrefix },
	}).Parse(dhcpdText))
})
