package dhcp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/clustervision/luna/inventory"
)

const (
	netSix  = inventory.ID(16)
	netFar  = inventory.ID(17) // behind a relay
	macSix  = "52:54:00:00:00:06"
	macBoth = "52:54:00:00:00:46"
	head6   = "fd00:30::fffd"
)

// fixture6 adds two IPv6 networks, a node with only IPv6, and a node with both families.
func fixture6() *inventory.Tx {
	prefix := netip.MustParsePrefix
	tx := fixtureTx()
	old, _ := tx.Head("h2")
	h := *old
	h.Addresses = append(h.Addresses, prefix(head6+"/64"))
	pool := inventory.AddrRanges{{Start: ip("fd00:30::8000"), End: ip("fd00:30::80ff")}}
	for _, o := range []any{
		&h,
		&inventory.Network{ID: netSix, Name: "six", Prefix: prefix("fd00:30::/64"), Range: pool},
		&inventory.Network{
			ID: netFar, Name: "far",
			Prefix: prefix("fd00:40::/64"), DHCP: new(true), Relays: []netip.Addr{ip("fd00:99::1"), ip("fd00:30::fa01")},
		},
		&inventory.Group{ID: 46, Name: "six", Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network6: netSix}, {ID: 2, Name: "eth1", Network6: netFar}}},
		&inventory.Group{ID: 47, Name: "both", Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network4: netCluster, Network6: netSix}}},
		&inventory.Node{ID: 56, Name: "six", Group: 46, MAC: macSix, Interfaces: map[inventory.ID]inventory.Addresses{1: {V6: ip("fd00:30::6")}, 2: {V6: ip("fd00:40::6")}}},
		&inventory.Node{ID: 57, Name: "both", Group: 47, MAC: macBoth, Interfaces: map[inventory.ID]inventory.Addresses{1: {V4: ip("10.30.0.46"), V6: ip("fd00:30::46")}}},
		&inventory.OtherDev{ID: 60, Name: "pdu", MAC: new(inventory.MAC(macDevice)), Connected: map[inventory.ID]netip.Addr{netSix: ip("fd00:30::dd")}},
		&inventory.Lease{Network: netSix, MAC: macLeased, Addr: ip("fd00:30::8007"), Expires: now.Add(nodeLease)},
	} {
		tx.Put(o)
	}
	return tx
}

func state6(inv *inventory.Inventory, duty Duty) state {
	s := newState(inv, duty)
	s.addresses = []netip.Addr{ip(head6)}
	return s
}

// onSegment returns a machine whose link-local address says nothing about its MAC address.
func onSegment(mac string) sender {
	hw, _ := net.ParseMAC(mac)
	return sender{ip("fe80::1234"), hw}
}

var (
	pxe6  = dhcpv6.WithArchType(iana.EFI_X86_64)
	ipxe6 = dhcpv6.WithUserClass([]byte("iPXE"))
	http6 = dhcpv6.WithOption(&dhcpv6.OptVendorClass{Data: [][]byte{[]byte("HTTPClient:Arch:00016:UNDI:003001")}})
	ours6 = dhcpv6.WithServerID(serverDUID(fixture()))
)

func has6(a string) dhcpv6.Modifier {
	return dhcpv6.WithIANA(dhcpv6.OptIAAddress{IPv6Addr: net.ParseIP(a)})
}

func message6(kind dhcpv6.MessageType, mods ...dhcpv6.Modifier) *dhcpv6.Message {
	m := &dhcpv6.Message{MessageType: kind}
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDUUID{}))
	m.AddOption(&dhcpv6.OptIANA{IaId: [4]byte{1, 2, 3, 4}})
	for _, mod := range mods {
		mod(m)
	}
	return m
}

func solicit6(mods ...dhcpv6.Modifier) *dhcpv6.Message {
	return message6(dhcpv6.MessageTypeSolicit, mods...)
}

func relayed6(m dhcpv6.DHCPv6, link, peer string, options ...dhcpv6.Option) dhcpv6.DHCPv6 {
	outer, _ := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP(link), net.ParseIP(peer))
	for _, o := range options {
		outer.AddOption(o)
	}
	return outer
}

// outcome6 returns the response to a packet as one line, from the bytes that would be sent.
func outcome6(t *testing.T, s state, packet []byte, from sender) string {
	r, err := classify6(packet, from)
	if err != nil {
		return "dropped: " + err.Error()
	}
	r.machine.BroadcastTFTP = !r.relay.IsValid()
	v := s.respond(r, lease{})
	if v.reply6 == nil {
		return outcome(v)
	}
	sent, err := dhcpv6.FromBytes(r.packet6.wrap(v.reply6))
	if err != nil {
		return "unreadable: " + err.Error()
	}
	m, err := sent.GetInnerMessage()
	if err != nil {
		t.Fatal(err)
	}
	text := m.MessageType.String()
	if ia := m.Options.OneIANA(); ia != nil {
		text += fmt.Sprint(" ", ia.Options.OneAddress().IPv6Addr, ia.Options.OneAddress().ValidLifetime)
	}
	if status := m.Options.Status(); status != nil {
		text += " " + status.StatusCode.String()
	}
	for _, class := range m.Options.VendorClass(uefiEnterprise) {
		text += " " + string(class)
	}
	if v.commit {
		text += " commit"
	}
	text += " " + regexp.MustCompile(`[\w-]{32}`).ReplaceAllString(m.Options.BootFileURL(), "TICKET") + " " + v.noTicket
	return strings.TrimSpace(text)
}

func TestRespond6(t *testing.T) {
	const (
		request = dhcpv6.MessageTypeRequest
		renew   = dhcpv6.MessageTypeRenew
		confirm = dhcpv6.MessageTypeConfirm
	)
	own := has6("fd00:30::6")
	foreign := dhcpv6.WithServerID(&dhcpv6.DUIDUUID{})
	inv := fixture6().Commit(1)
	for name, test := range map[string]struct {
		mac     string
		duty    Duty
		message *dhcpv6.Message
		want    string // a final * stands for any text
	}{
		"PXE":                  {macSix, Everyone, solicit6(pxe6), "ADVERTISE fd00:30::6 8h0m0s tftp://[fd00:30::fffd]/snponly.efi"},
		"HTTP boot":            {macSix, Everyone, solicit6(http6), "ADVERTISE fd00:30::6 8h0m0s HTTPClient http://[fd00:30::fffd]:7050/boot/snponly.efi"},
		"iPXE":                 {macSix, KnownNodes, message6(request, ours6, own, ipxe6), "REPLY fd00:30::6 8h0m0s tftp://[ff02::1:2]/first/TICKET/16"},
		"iPXE with IPv4":       {macBoth, Everyone, solicit6(ipxe6), "ADVERTISE fd00:30::46 8h0m0s"},
		"other holder":         {macSix, Silent, solicit6(), "silent"},
		"device":               {macDevice, Everyone, solicit6(), "ADVERTISE fd00:30::dd 8h0m0s"},
		"wrong wish":           {macSix, Everyone, message6(request, ours6, has6("fd00:30::46")), "REPLY fd00:30::6 8h0m0s"},
		"renewal, no ticket":   {macSix, Everyone, message6(renew, ours6, own, ipxe6), "REPLY fd00:30::6 8h0m0s http://[fd00:30::fffd]:7050/luna?step=boot&mac=" + macSix},
		"old address":          {macSix, Everyone, message6(renew, ours6, has6("fd00:30::9")), "REPLY fd00:30::9 0s"},
		"old address, cut off": {macSix, KnownNodes, message6(renew, ours6, has6("fd00:30::9")), "silent"},
		"rebind":               {macSix, Everyone, message6(dhcpv6.MessageTypeRebind, own), "REPLY fd00:30::6 8h0m0s"},
		"confirm":              {macSix, Everyone, message6(confirm, own), "REPLY Success"},
		"moved":                {macUnknown, Everyone, message6(confirm, has6("fd00:77::1")), "REPLY NotOnLink"},
		"release":              {macSix, Everyone, message6(dhcpv6.MessageTypeRelease, ours6, own), "REPLY Success"},
		"decline":              {macLeased, Everyone, message6(dhcpv6.MessageTypeDecline, ours6, has6("fd00:30::8007")), "REPLY Success commit"},
		"settings":             {macSix, Everyone, message6(dhcpv6.MessageTypeInformationRequest), "REPLY"},
		"unknown":              {macUnknown, Everyone, solicit6(pxe6), "lease in six"},
		"unknown, cut off":     {macUnknown, KnownNodes, solicit6(pxe6), "silent"},
		"leased":               {macLeased, Everyone, solicit6(pxe6), "ADVERTISE fd00:30::8007 10m0s tftp://[fd00:30::fffd]/snponly.efi"},
		"foreign server":       {macSix, Everyone, message6(request, foreign), "silent: the machine has accepted the offer of a foreign*"},
		"foreign renewal":      {macSix, Everyone, message6(renew, foreign, own), "silent"},
		"no server":            {macSix, Everyone, message6(request), "dropped*"},
		"reply":                {macSix, Everyone, message6(dhcpv6.MessageTypeReply), "dropped*"},
	} {
		got := outcome6(t, state6(inv, test.duty), test.message.ToBytes(), onSegment(test.mac))
		start, isStart := strings.CutSuffix(test.want, "*")
		if got != test.want && !(isStart && strings.HasPrefix(got, start)) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

const linkLocalSix = "fe80::5054:ff:fe00:6"

func TestRelays6(t *testing.T) {
	const granted = "fd00:40::6 8h0m0s http://[fd00:30::fffd]:7050/luna?step=boot&ticket=TICKET"
	m := solicit6(ipxe6)
	once := relayed6(m, "fd00:40::fffe", linkLocalSix)
	namesMAC := dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, onSegment(macSix).hardware)
	deep := once
	for range maxHops {
		deep = relayed6(deep, "::", "fd00:99::1")
	}
	s := state6(fixture6().Commit(1), Everyone)
	for name, test := range map[string]struct {
		from    string
		message dhcpv6.DHCPv6
		want    string
	}{
		"in a network with DHCP": {"fd00:30::1", once, granted},
		"listed":                 {"fd00:99::1", once, granted},
		"link-local":             {"fe80::1%eth0", once, granted},
		"not listed":             {"fd00:99::2", once, "luna network set far relays+=fd00:99::2"},
		"option 79":              {"fd00:30::1", relayed6(m, "fd00:40::fffe", "fe80::1234", namesMAC), granted},
		"random address":         {"fd00:30::1", relayed6(m, "fd00:40::fffe", "fe80::1234"), "option 79"},
		"unknown network":        {"fd00:30::1", relayed6(m, "fd00:77::1", linkLocalSix), "fd00:77::1 is in no network"},
		"nested":                 {"fd00:30::1", relayed6(once, "::", "fd00:99::1"), granted},
		"nested, not listed":     {"fd00:30::1", relayed6(once, "::", "fd00:99::2"), "relays+=fd00:99::2"},
		"nested, foreign wire":   {"fd00:30::1", relayed6(once, "fd00:77::1", "fe80::1"), "relays+=fd00:77::1"},
		"switch, then router":    {"fd00:30::1", relayed6(relayed6(m, "::", linkLocalSix), "fd00:40::fffe", linkLocalSix), granted},
		"switch on the own wire": {linkLocalSix + "%eth0", relayed6(m, "::", linkLocalSix), strings.Replace(granted, ":40:", ":30:", 1)},
		"too many":               {"fd00:30::1", deep, "dropped"},
	} {
		got := outcome6(t, s, test.message.ToBytes(), sender{addr: ip(test.from)})
		if !strings.Contains(got, test.want) || strings.Contains(got, "TICKET") != strings.Contains(test.want, "TICKET") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestWayBack6 checks that each relay of a chain gets what it needs to deliver the reply, but no port of an ordinary user.
func TestWayBack6(t *testing.T) {
	inner := relayed6(solicit6(), "fd00:40::fffe", linkLocalSix, dhcpv6.OptInterfaceID([]byte("port 7")))
	p, err := parse6(relayed6(inner, "::", "fd00:99::1", dhcpv6.OptRelayPort(5000)).ToBytes(), sender{})
	sent, errSent := dhcpv6.RelayMessageFromBytes(p.wrap(message6(dhcpv6.MessageTypeAdvertise)))
	if err := errors.Join(err, errSent); err != nil {
		t.Fatal(err)
	}
	next := sent.Options.RelayMessage().(*dhcpv6.RelayMessage)
	got := fmt.Sprintf("%s %d %s %d, %s %s %s", sent.Type(), sent.HopCount, sent.PeerAddr, len(sent.Options.Options), next.LinkAddr, next.PeerAddr, next.Options.InterfaceID())
	if want := "RELAY-REPL 1 fd00:99::1 1, fd00:40::fffe " + linkLocalSix + " port 7"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestRetired6 replaces the machine of a node. A head with an old state could still give the address to the first machine.
func TestRetired6(t *testing.T) {
	tx := fixture6().Commit(1).Begin()
	old, _ := tx.Node("six")
	n := *old
	n.MAC = macUnknown
	tx.Put(&n)
	tx.Retire(2)
	got := outcome6(t, state6(tx.Commit(2), Everyone), solicit6().ToBytes(), onSegment(macUnknown))
	if !strings.HasPrefix(got, "silent: fd00:30::6 was the address of "+macSix) {
		t.Errorf("got %q, want a withheld address", got)
	}
}

func TestExportWithoutIPv6(t *testing.T) {
	files, err := ExportDHCPD(fixture6().Commit(1), false, nil)
	if err != nil || strings.Contains(files[PrimaryFile], "fd00") {
		t.Errorf("want only the IPv4 networks, got %v:\n%s", err, files[PrimaryFile])
	}
}

func TestAdvertisement(t *testing.T) {
	inv := fixture6().Commit(1)
	const rest = "0000 0000000000000000 0304 40 80 00278d00 00278d00 00000000 fd000030000000000000000000000000" // no router; on-link
	for mac, flags := range map[string]string{macSix: "80", macUnknown: "80", macBoth: "00", macKnown: "00"} {
		got := fmt.Sprintf("%x", state6(inv, Everyone).advertisement(onSegment(mac))[ipv6Header+flagsOffset:])
		if want := flags + strings.ReplaceAll(rest, " ", ""); got != want {
			t.Errorf("%s: got %s, want %s", mac, got, want)
		}
	}
	if state6(inv, Silent).advertisement(onSegment(macSix)) != nil {
		t.Error("a head without the duty advertises")
	}
}

// FuzzRespond6 checks that no packet stops the server, or gets a ticket through a foreign relay.
func FuzzRespond6(f *testing.F) {
	whole := relayed6(solicit6(ipxe6, pxe6, http6, has6("fd00:40::6")), "fd00:40::fffe", linkLocalSix).ToBytes()
	for i := range whole {
		f.Add(whole[:i+1])
		f.Add(append(append(whole[:i:i], 0), whole[i+1:]...))
	}
	s := state6(fixture6().Commit(1), Everyone)
	f.Fuzz(func(t *testing.T, b []byte) {
		outcome6(t, s, b, onSegment(macSix))
		if got := outcome6(t, s, b, sender{addr: ip("fd00:99::2")}); strings.Contains(got, "TICKET") {
			t.Errorf("a foreign relay gets %s", got)
		}
	})
}
