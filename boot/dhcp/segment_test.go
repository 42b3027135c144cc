package dhcp

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

const (
	netBMC     = inventory.ID(13) // on the segment of the network "cluster"
	netEdgeBMC = inventory.ID(14) // behind the relay of the network "edge"

	macBMC, macEdge, macEdgeBMC = "52:54:00:00:01:b1", "52:54:00:00:00:e1", "52:54:00:00:01:e1"
)

// sharedFixture returns the fixture with a network for BMCs on each segment. The BMC networks have the lower addresses and
// ranges of their own. h1 has no address in them.
func sharedFixture(name string) *inventory.Inventory {
	tx := fixtureTx()
	network := func(id inventory.ID, name, net string, relays ...netip.Addr) {
		tx.Put(&inventory.Network{
			ID: id, Name: name, Duty: inventory.Duty{Holder: 32},
			Prefix: netip.MustParsePrefix(net + "0/24"), Range: inventory.AddrRanges{{Start: ip(net + "100"), End: ip(net + "110")}},
			Relays: relays, NTP: []netip.Addr{ip("10.9.0.1"), ip("fd00::1"), ip("10.9.0.2")}, Search: "a.example. b.example.",
		})
	}
	network(netBMC, name, "10.20.0.")
	network(netEdgeBMC, name+"-edge", "10.21.0.", ip("10.40.0.254"))
	h2, _ := tx.Head("h2")
	edge, _ := tx.Network("edge")
	head, trusting := *h2, *edge
	head.Addresses = append(head.Addresses, netip.MustParsePrefix("10.20.0.252/24"))
	trusting.Relays = []netip.Addr{ip("192.0.2.9")}
	tx.Put(&head)
	tx.Put(&trusting)
	node := func(id, bootNet, bmcNet inventory.ID, name string, mac, bmc inventory.MAC, a, b string) {
		tx.Put(&inventory.Group{ID: id, Name: name, Interfaces: []inventory.Interface{
			{ID: 1, Name: inventory.BMC, Network4: bmcNet}, {ID: 2, Name: inventory.BootIF, Network4: bootNet},
		}})
		n := &inventory.Node{ID: id + 1, Name: name, Group: id, MAC: mac, Interfaces: map[inventory.ID]inventory.Addresses{1: {V4: ip(b)}, 2: {V4: ip(a)}}}
		n.BMCMAC = &bmc
		tx.Put(n)
	}
	node(70, netCluster, netBMC, "near", "52:54:00:00:00:b1", macBMC, "10.30.0.2", "10.20.0.2")
	node(80, netEdge, netEdgeBMC, "far", macEdge, macEdgeBMC, "10.40.0.2", "10.21.0.2")
	return tx.Commit(1)
}

func respondOnSegment(t *testing.T, s state, unicast bool, mac string, mods ...with) response {
	t.Helper()
	r, err := classify(testPacket(mac, mods...), unicast)
	if err != nil {
		t.Fatal(err)
	}
	return s.respond(r, lease{})
}

func sharedState(name string) state {
	s := newState(sharedFixture(name), Everyone)
	s.addresses = []netip.Addr{ip("10.20.0.252"), ip("10.30.0.252")}
	return s
}

func TestNetworksOnOneSegment(t *testing.T) {
	discover, request := ask(dhcpv4.MessageTypeDiscover), ask(dhcpv4.MessageTypeRequest)
	router, loopback := relay("10.40.0.254"), relay("192.0.2.9")
	for name, test := range map[string]struct {
		mac     string
		mods    []with
		unicast bool
		network inventory.ID
		want    string
	}{
		"node":                     {macKnown, []with{discover}, false, netCluster, "OFFER 10.30.0.1 frame 10.30.0.1:68"},
		"BMC":                      {macBMC, []with{discover}, false, netBMC, "OFFER 10.20.0.2 frame 10.20.0.2:68"},
		"BMC renews":               {macBMC, []with{request, has("10.20.0.2")}, true, netBMC, "ACK 10.20.0.2 udp 10.20.0.2:68"},
		"BMC renews a pool lease":  {macBMC, []with{request, has("10.30.128.3")}, true, netBMC, "NAK 0.0.0.0 frame 255.255.255.255:68"},
		"unknown":                  {macUnknown, []with{discover}, false, netCluster, "lease in cluster"},
		"unknown informs":          {macUnknown, []with{ask(dhcpv4.MessageTypeInform), has("10.20.0.9")}, false, netBMC, "ACK 0.0.0.0 udp 10.20.0.9:68"},
		"relay, node":              {macEdge, []with{discover, router}, false, netEdge, "OFFER 10.40.0.2 udp 10.40.0.254:67"},
		"relay, BMC":               {macEdgeBMC, []with{discover, router}, false, netEdgeBMC, "OFFER 10.21.0.2 udp 10.40.0.254:67"},
		"relay, unknown":           {macUnknown, []with{discover, router}, false, netEdge, "lease in edge"},
		"second address of relay":  {macEdge, []with{discover, relay("10.21.0.254")}, false, netEdge, "OFFER 10.40.0.2 udp 10.21.0.254:67"},
		"router, BMC with a lease": {macEdgeBMC, []with{request, has("10.40.0.100")}, true, netEdgeBMC, "NAK 0.0.0.0 udp 10.40.0.100:68"},
		"loopback":                 {macEdge, []with{discover, loopback}, false, netEdge, "OFFER 10.40.0.2 udp 192.0.2.9:67"},
		"loopback with a link":     {macEdgeBMC, []with{discover, loopback, option(82, 5, 4, 10, 40, 0, 0)}, false, netEdgeBMC, "OFFER 10.21.0.2 udp 192.0.2.9:67"},
	} {
		for _, bmc := range []string{"bmc", "ipmi"} { // before and after the other networks
			s := sharedState(bmc)
			for _, holds := range []bool{true, false} {
				s.dutyOn = func(id inventory.ID) Duty { return map[bool]Duty{true: Everyone}[(id == test.network) == holds] }
				want := map[bool]string{true: test.want, false: "silent"}[holds]
				if got := outcome(respondOnSegment(t, s, test.unicast, test.mac, test.mods...)); got != want {
					t.Errorf("%s, network %s, holder %t: got %s, want %s", name, bmc, holds, got, want)
				}
			}
		}
	}
}

func TestHolderWithoutAnAddressInTheOtherNetwork(t *testing.T) {
	s := sharedState("bmc")
	s.self, _ = s.inv.Head("h1")
	s.addresses = []netip.Addr{s.self.Address}
	discover, request := ask(dhcpv4.MessageTypeDiscover), ask(dhcpv4.MessageTypeRequest)
	for _, test := range []struct {
		mac  string
		mods []with
		want string
	}{
		{macBMC, []with{discover}, "silent"},
		{macBMC, []with{request, server("10.20.0.252"), wants("10.20.0.2")}, "silent"},
		{macUnknown, []with{request, server("10.20.0.252"), wants("10.20.0.100")}, "silent"},
		{macUnknown, []with{discover}, "lease in cluster"},
		{macKnown, []with{discover}, "OFFER 10.30.0.1 frame 10.30.0.1:68"},
	} {
		if got := outcome(respondOnSegment(t, s, false, test.mac, test.mods...)); got != test.want {
			t.Errorf("%s: got %s, want %s", test.mac, got, test.want)
		}
	}
}

func TestTrustedRelay(t *testing.T) {
	for _, test := range []struct {
		mac, relay string
		link       byte
		remedy     string // "": the reply has a ticket
	}{
		{macEdge, "192.0.2.9", 40, ""},
		{macEdge, "192.0.2.10", 40, "luna network set edge relays+=192.0.2.10"},
		{macKnown, "192.0.2.9", 30, "luna network set cluster relays+=192.0.2.9"},
	} {
		v := respondOnSegment(t, sharedState("bmc"), true, test.mac, ipxe, ask(dhcpv4.MessageTypeDiscover), relay(test.relay), option(82, 5, 4, 10, test.link, 0, 0))
		o, _ := v.observation()
		if strings.Contains(v.reply.BootFileName, "ticket=") != (test.remedy == "") || !strings.HasSuffix(o.Problem, test.remedy) {
			t.Errorf("%+v: file %s, problem %q", test, v.reply.BootFileName, o.Problem)
		}
	}
}

func TestServerIdentifierOverride(t *testing.T) {
	info := option(82, 5, 4, 10, 40, 0, 0, 11, 4, 10, 40, 0, 254)
	for want, mods := range map[dhcpv4.MessageType][]with{
		dhcpv4.MessageTypeOffer: {ask(dhcpv4.MessageTypeDiscover)},
		dhcpv4.MessageTypeAck:   {ask(dhcpv4.MessageTypeRequest), server("10.40.0.254"), wants("10.40.0.2")},
		dhcpv4.MessageTypeNak:   {ask(dhcpv4.MessageTypeRequest), has("10.40.0.9")},
	} {
		v := respondOnSegment(t, sharedState("bmc"), true, macEdge, append(mods, relay("192.0.2.9"), info)...)
		if v.reply == nil || v.reply.MessageType() != want || v.reply.ServerIdentifier().String() != "10.40.0.254" {
			t.Errorf("want %s with the identifier of the relay, got %s", want, outcome(v))
		}
	}
	v := respondOnSegment(t, sharedState("bmc"), false, macKnown, ask(dhcpv4.MessageTypeDiscover), option(82, 11, 4, 10, 40, 0, 254))
	if got := v.reply.ServerIdentifier().String(); got != "10.30.0.252" {
		t.Errorf("without a relay, the identifier is %s", got)
	}
}

// checkBMCOptions checks the options of a network for BMCs in sharedFixture.
func checkBMCOptions(t *testing.T, p *dhcpv4.DHCPv4) {
	t.Helper()
	if got := p.Options.Get(dhcpv4.OptionNTPServers); !bytes.Equal(got, []byte{10, 9, 0, 1, 10, 9, 0, 2}) {
		t.Errorf("time servers: %v", got)
	}
	if got := strings.Join(p.DomainSearch().Labels, " "); got != "a.example b.example" {
		t.Errorf("search domains: %q", got)
	}
}

func TestTimeServersAndSearchDomains(t *testing.T) {
	p, err := dhcpv4.FromBytes(respondOnSegment(t, sharedState("bmc"), false, macBMC, ask(dhcpv4.MessageTypeDiscover)).reply.ToBytes())
	if err != nil {
		t.Fatal(err)
	}
	checkBMCOptions(t, p)
}

// TestExportOfSharedNetworks sends requests to the real dhcpd, on the segment of the head and through relays.
func TestExportOfSharedNetworks(t *testing.T) {
	program := dhcpd(t)
	segment(t)
	address(t, "head", "10.20.0.252/24")
	address(t, "machine", "10.40.0.254/24")
	address(t, "machine", "192.0.2.9/24")
	address(t, "machine", "192.0.2.10/24")
	s := sharedState("bmc")
	files, err := ExportDHCPD(s.inv, false, [][]netip.Addr{s.addresses})
	if err != nil {
		t.Fatal(err)
	}
	startDHCPD(t, program, files[PrimaryFile])
	link := option(82, 5, 4, 10, 40, 0, 0)
	for _, test := range []struct {
		mac, relay, want string
		mods             []with
		ticket           bool
	}{
		{macKnown, "", "10.30.0.1", []with{ipxe}, true},
		{macBMC, "", "10.20.0.2", nil, false},
		{macUnknown, "", "the range of cluster", nil, false},
		{macEdge, "10.40.0.254", "10.40.0.2", []with{ipxe}, true},
		{macEdgeBMC, "10.40.0.254", "10.21.0.2", nil, false},
		{macEdge, "192.0.2.9", "10.40.0.2", []with{ipxe, link}, true},
		{macEdge, "192.0.2.10", "10.40.0.2", []with{ipxe, link}, false},
	} {
		offer := offerOfDHCPD(t, test.mac, test.relay, append(test.mods, dhcpv4.WithRequestedOptions(dhcpv4.OptionNTPServers, dhcpv4.OptionDNSDomainSearchList)))
		ticket := strings.HasSuffix(offer.BootFileName, boot.NewTicket(secrets, inventory.MAC(test.mac), time.Time{}))
		got := offer.YourIPAddr.String()
		if n, ok := s.inv.NetworkOf(ip(got)); ok && n.Range.Contains(ip(got)) {
			got = "the range of " + n.Name
		}
		if got != test.want || ticket != test.ticket {
			t.Errorf("%s through %q: got %s with file %q, want %s", test.mac, test.relay, offer.YourIPAddr, offer.BootFileName, test.want)
		}
		if test.mac == macBMC {
			checkBMCOptions(t, offer)
		}
	}
}

// offerOfDHCPD returns the offer for a machine. With the address of a relay, the request has this address.
func offerOfDHCPD(t *testing.T, mac, via string, mods []with) *dhcpv4.DHCPv4 {
	t.Helper()
	hw, err := net.ParseMAC(mac)
	if err != nil {
		t.Fatal(err)
	}
	device, port := "machine", nclient4.ClientPort
	if via != "" { // the answer goes to a local address, and so through the loopback device
		device, port, mods = "lo", nclient4.ServerPort, append(mods, relay(via))
	}
	sender, err := nclient4.NewRawUDPConn("machine", nclient4.ClientPort)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	receiver, err := nclient4.NewRawUDPConn(device, port)
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	request, err := dhcpv4.NewDiscovery(hw, mods...)
	if err != nil {
		t.Fatal(err)
	}
	_, err = sender.WriteTo(request.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: nclient4.ServerPort})
	if err := errors.Join(err, receiver.SetReadDeadline(time.Now().Add(20*time.Second))); err != nil {
		t.Fatal(err)
	}
	for buf := make([]byte, 4096); ; {
		n, _, err := receiver.ReadFrom(buf)
		if err != nil {
			t.Fatalf("%s through %q: %v", mac, via, err)
		}
		if p, err := dhcpv4.FromBytes(buf[:n]); err == nil && p.OpCode == dhcpv4.OpcodeBootReply && p.TransactionID == request.TransactionID {
			return p
		}
	}
}
