package dhcp

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
)

// withNetworks returns the fixture with changed settings of all networks.
func withNetworks(change func(*inventory.Network)) *inventory.Inventory {
	tx := fixtureTx()
	for n := range fixture().Networks() {
		changed := *n
		change(&changed)
		tx.Put(&changed)
	}
	return tx.Commit(1)
}

func accepts(size int) with { return dhcpv4.WithOption(dhcpv4.OptMaxMessageSize(uint16(size))) }

// replyTo returns the reply to node001 as the machine reads it, and the size of its IP packet.
func replyTo(t rapid.TB, s state, mods ...with) (*dhcpv4.DHCPv4, int) {
	t.Helper()
	r, err := classify(testPacket(macKnown, append([]with{ask(dhcpv4.MessageTypeDiscover)}, mods...)...), false)
	if err != nil {
		t.Fatal(err)
	}
	payload := s.respond(r, lease{}).reply.ToBytes()
	p, err := dhcpv4.FromBytes(payload)
	if err != nil {
		t.Fatal(err)
	}
	return p, ipv4Header + udpHeader + len(payload)
}

func TestLongSearchList(t *testing.T) {
	text, err := os.ReadFile("testdata/search-domains")
	if err != nil {
		t.Fatal(err)
	}
	domains := strings.Fields(string(text))
	inv := withNetworks(func(n *inventory.Network) { n.Search = strings.Join(domains, " ") })
	s := newState(inv, Everyone)
	firmware := []with{pxe(iana.INTEL_X86PC), accepts(576), dhcpv4.WithRequestedOptions(dhcpv4.OptionBootfileName, dhcpv4.OptionTFTPServerName)}
	relayed := append(slices.Clone(firmware), relay("10.40.0.254"), option(82, append([]byte{1, 57}, make([]byte, 57)...)...))
	for _, mods := range [][]with{firmware, relayed} {
		p, size := replyTo(t, s, mods...)
		if size > 576 || p.BootFileName != "undionly.kpxe" || searchOf(p) != nil || p.HostName() != "node001" {
			t.Errorf("the firmware gets %d bytes: %s", size, p.Summary())
		}
	}
	if p, _ := replyTo(t, s, dhcpv4.WithRequestedOptions(dhcpv4.OptionDNSDomainSearchList)); !slices.Equal(searchOf(p), domains) {
		t.Errorf("an operating system gets the domains %q", searchOf(p))
	}
	n, _ := inv.Network("cluster")
	longer := *n
	longer.Search += " a-further-domain.example-university.edu"
	if fits, omitted := OmittedSearch(inv, n), OmittedSearch(inv, &longer); len(fits) != 0 || len(omitted) != 1 {
		t.Errorf("omitted domains: %q of the list, and %q with one more", fits, omitted)
	}
}

// TestRepliesFit: each reply respects all limits, and differs from the unlimited reply only as far as necessary.
func TestRepliesFit(t *testing.T) {
	sizes := rapid.OneOf(rapid.IntRange(576, 800), rapid.Just(1500))
	rapid.Check(t, func(t *rapid.T) {
		search := rapid.SliceOfN(rapid.StringMatching(`[a-z]{10,30}\.[a-z]{10,30}`), 0, 12).Draw(t, "search")
		servers := rapid.IntRange(0, 8).Draw(t, "time servers")
		mtu, segment := sizes.Draw(t, "mtu"), sizes.Draw(t, "wire")
		stateWith := func(mtu, segment int) state {
			s := newState(withNetworks(func(n *inventory.Network) {
				n.Search, n.MTU, n.NTP = strings.Join(search, " "), &mtu, slices.Repeat([]netip.Addr{ip("10.30.0.9")}, servers)
			}), Everyone)
			s.segmentMTU = func() int { return segment }
			return s
		}
		var requested dhcpv4.OptionCodeList
		for _, o := range append(slices.Clone(dispensable), dhcpv4.OptionBootfileName, dhcpv4.OptionTFTPServerName) {
			if rapid.Bool().Draw(t, o.String()) {
				requested.Add(o)
			}
		}
		mods := []with{
			rapid.SampledFrom([]with{pxe(iana.INTEL_X86PC), pxe(iana.EFI_X86_64), httpBoot, ipxe, option(12, 'a')}).Draw(t, "client"),
			dhcpv4.WithOption(dhcpv4.OptParameterRequestList(requested...)),
			option(61, make([]byte, rapid.IntRange(2, 255).Draw(t, "identifier"))...),
		}
		if length := rapid.IntRange(0, 253).Draw(t, "circuit"); length > 0 {
			mods = append(mods, relay("10.40.0.254"), option(82, append([]byte{1, byte(length)}, make([]byte, length)...)...))
		}
		full, fullSize := replyTo(t, stateWith(9000, 9000), append(slices.Clone(mods), accepts(9000))...)
		stated := rapid.OneOf(sizes, rapid.Just(0), rapid.Just(300)).Draw(t, "option 57")
		if stated > 0 {
			mods = append(mods, accepts(stated))
		}
		limit := min(max(stated, 576), mtu, segment)
		got, size := replyTo(t, stateWith(mtu, segment), mods...)
		if size > limit || fullSize <= limit && size != fullSize {
			t.Fatalf("%d of %d bytes with the limit %d", size, fullSize, limit)
		}
		if problem := lostInFitting(full, got, requested); problem != "" {
			t.Fatalf("%s:\n%s\n%s", problem, full.Summary(), got.Summary())
		}
	})
}

// lostInFitting describes a forbidden difference between a full and a shortened reply, or returns "".
func lostInFitting(full, got *dhcpv4.DHCPv4, requested dhcpv4.OptionCodeList) string {
	if got.BootFileName != full.BootFileName || !got.YourIPAddr.Equal(full.YourIPAddr) {
		return "the boot file or the address differs"
	}
	for _, code := range []uint8{1, 3, 43, 51, 53, 54, 60, 66, 67, 175, 209} {
		if !bytes.Equal(got.Options[code], full.Options[code]) {
			return fmt.Sprint("another option ", code)
		}
	}
	if !bytes.HasPrefix(full.Options[119], got.Options[119]) {
		return "the search list is not the beginning of the list"
	}
	lost := func(o dhcpv4.OptionCode) bool { return len(got.Options.Get(o)) < len(full.Options.Get(o)) }
	lostRequested := slices.ContainsFunc(requested, lost)
	for _, o := range dispensable {
		if got.Options.Has(o) && (lostRequested && !requested.Has(o) || slices.ContainsFunc(echoes, lost)) {
			return fmt.Sprint("a more important option has given way to ", o)
		}
	}
	return ""
}
