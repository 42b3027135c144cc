package dhcp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
)

// probeMAC is the hardware address in the requests of Probe: a locally administered address with the letters "Luna". classify
// drops these requests, so heads neither answer nor record them.
const probeMAC inventory.MAC = "02:4c:75:6e:61:00"

// maxResponders limits the result of Probe, because a hostile machine can invent servers.
const maxResponders = 10

// probeRequests is the number of requests of Probe. A higher rate could exceed the limit of a switch with DHCP snooping.
const probeRequests = 6

// Responder is a DHCP server that has answered a request of Probe.
type Responder struct {
	Addr netip.Addr    `json:"addr"`
	MAC  inventory.MAC `json:"mac"` // of the server, or of the DHCP relay
}

// toClient accepts UDP packets to the port of DHCP clients. Without a filter, the kernel would copy all received packets.
var toClient = []bpf.Instruction{
	bpf.LoadAbsolute{Off: 9, Size: 1}, // protocol in the IP header
	bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: protoUDP, SkipTrue: 4},
	bpf.LoadMemShift{Off: 0}, // length of the IP header
	bpf.LoadIndirect{Off: 2, Size: 2},
	bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: clientPort, SkipTrue: 1},
	bpf.RetConstant{Val: 1 << 16},
	bpf.RetConstant{Val: 0},
}

// Probe sends the DHCP request of a UEFI firmware to the network of a device, and returns the servers that answer in time. Heads do
// not answer. Probe repeats the request at equal intervals, also after an answer, because each server can lose packets.
func Probe(device *net.Interface, timeout time.Duration) ([]Responder, error) {
	failed := func(err error) ([]Responder, error) {
		return nil, fmt.Errorf("look for DHCP servers on device %s: %w", device.Name, err)
	}
	hardware, _ := net.ParseMAC(string(probeMAC)) // valid
	request, err := dhcpv4.NewDiscovery(hardware, dhcpv4.WithBroadcast(true), dhcpv4.WithOption(dhcpv4.OptClientArch(iana.EFI_X86_64)),
		dhcpv4.WithOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00007:UNDI:003000")))
	if err != nil {
		return failed(err)
	}
	filter, err := bpf.Assemble(toClient)
	if err != nil {
		return failed(err)
	}
	raw, err := packet.Listen(device, packet.Datagram, unix.ETH_P_IP, &packet.Config{Filter: filter})
	if err != nil {
		return failed(err)
	}
	source := &sourceConn{Conn: raw}
	conn := nclient4.NewBroadcastUDPConn(source, &net.UDPAddr{Port: clientPort})
	defer conn.Close()
	var found []Responder
	for range probeRequests {
		if _, err := conn.WriteTo(request.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: serverPort}); err != nil {
			return failed(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(timeout / probeRequests)); err != nil {
			return failed(err)
		}
		found, err = appendResponders(found, conn, source, request.TransactionID)
		if err != nil {
			return failed(err)
		}
	}
	return found, nil
}

// appendResponders reads offers until the deadline of conn, and appends the new servers. source is the socket below conn.
func appendResponders(found []Responder, conn net.PacketConn, source *sourceConn, id dhcpv4.TransactionID) ([]Responder, error) {
	for buf := make([]byte, 4096); ; {
		n, _, err := conn.ReadFrom(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return found, nil
		}
		if err != nil {
			return nil, err
		}
		offer, err := dhcpv4.FromBytes(buf[:n])
		if err != nil || offer.TransactionID != id || offer.MessageType() != dhcpv4.MessageTypeOffer {
			continue
		}
		r := Responder{addr(offer.Options.Get(dhcpv4.OptionServerIdentifier)), inventory.MAC(source.last.String())}
		if r.Addr.IsValid() && len(found) < maxResponders && !slices.Contains(found, r) {
			found = append(found, r)
		}
	}
}

// sourceConn is a packet socket that stores the hardware address of the last sender.
type sourceConn struct {
	*packet.Conn
	last net.HardwareAddr
}

// ReadFrom implements net.PacketConn.
func (c *sourceConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.Conn.ReadFrom(b)
	if a, ok := from.(*packet.Addr); ok && err == nil {
		c.last = a.HardwareAddr
	}
	return n, from, err
}
