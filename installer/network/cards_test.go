package network

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/clustervision/luna/installer/nodetest"
)

func TestSeveralCards(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	link := func(name string) netlink.Link {
		l, err := netlink.LinkByName(name)
		must(err)
		return l
	}
	second, missing := net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x0b}, net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x0c}
	nodetest.Cable(t)
	must(netlink.LinkAdd(&netlink.Veth{Name: "head1", PeerName: "boot1", PeerHardwareAddr: second}))
	must(netlink.LinkSetUp(link("head1")))
	n := New(Config{Cards: []net.HardwareAddr{second, missing, nodetest.BootMAC}, Address: netip.MustParsePrefix("10.141.0.1/16")}, slog.Default())
	uses := func(want, inactive string) {
		t.Helper()
		got, err := n.Up(t.Context())
		must(err)
		if got.Name != want || n.Cards()[0].Name != want || len(n.Cards()) != 2 {
			t.Fatalf("the boot interface is %s of %v, want %s", got.Name, n.Cards(), want)
		}
		if link(inactive).Attrs().Flags&net.FlagUp != 0 {
			t.Errorf("%s is active too, and answers ARP requests", inactive)
		}
	}
	uses("boot1", "boot0")
	uses("boot1", "boot0")

	t.Log("no head answers over the card")
	n.lead = 0
	must(netlink.LinkSetUp(link("boot0")))
	for !hasCarrier(link("boot0")) {
		time.Sleep(n.poll)
	}
	n.PreferNextCard()
	uses("boot0", "boot1")

	t.Log("the cable is pulled")
	must(netlink.LinkSetDown(link("head0")))
	uses("boot1", "boot0")
	must(n.Down(""))
	if left := slices.Concat(nodetest.Addresses(t, "boot0"), nodetest.Addresses(t, "boot1")); left != nil {
		t.Errorf("the operating system finds the addresses %v", left)
	}

	n.carrier = 0
	must(netlink.LinkSetDown(link("head1")))
	if _, err := n.Up(t.Context()); err == nil || !strings.Contains(err.Error(), "check the cables") {
		t.Errorf("without any link: %v", err)
	}
	n.cards = []net.HardwareAddr{missing}
	if _, err := n.Up(t.Context()); err == nil || !strings.Contains(err.Error(), "another machine") {
		t.Errorf("without any card: %v", err)
	}
}

// A script can put the card into a bridge or a bond before the installer looks for the card again.
func TestCardInABridge(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Cable(t)
	bridge := &netlink.Bridge{Name: "br0", HardwareAddr: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x0b}}
	card := &netlink.Veth{Name: "boot0"}
	if err := errors.Join(netlink.LinkAdd(bridge), netlink.LinkSetMaster(card, bridge)); err != nil {
		t.Fatal(err)
	}
	for mac, want := range map[string]bool{nodetest.BootMAC.String(): true, "52:54:00:00:00:0c": false, "": false} {
		if got := HasCard(mac); got != want {
			t.Errorf("HasCard(%q) is %v", mac, got)
		}
	}
}
