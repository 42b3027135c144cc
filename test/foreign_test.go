package test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// testForeignDHCP verifies that the status contains a foreign DHCP server with its switch port. A booted node sends the
// DHCP request of a client that has accepted an offer of the node.
func testForeignDHCP(ctx context.Context, t *testing.T, h *site.Head, machine *lab.Node, node, port string) {
	t.Helper()
	var n struct{ Interfaces map[string]map[string]string }
	must(t, h.JSON(ctx, &n, "node", "show", node))
	address := net.ParseIP(n.Interfaces["BOOTIF"]["4"])
	must(t, machine.Command(ctx, "ip", "address", "replace", address.String()+"/16", "dev", "eth0").Run()) // as the installed system
	request, err := dhcpv4.New(
		dhcpv4.WithHwAddr(machine.MAC()), dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(address)), dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(net.IPv4(10, 30, 0, 99))),
	)
	must(t, err)
	must(t, machine.Do(func() error {
		conn, err := nclient4.NewRawUDPConn("eth0", nclient4.ClientPort)
		if err != nil {
			return err
		}
		_, err = conn.WriteTo(request.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: nclient4.ServerPort})
		return errors.Join(err, conn.Close())
	}))
	want := fmt.Sprintf("a foreign DHCP server answers on network 'cluster': %s (%s, at switch rack, port %s)", address, machine.MAC(), port)
	must(t, site.Until(ctx, 30*time.Second, "the status contains the foreign DHCP server", func() error {
		out, err := h.Luna(ctx, "cluster", "status")
		if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			err = errors.New(out)
		}
		return err
	}))
}
