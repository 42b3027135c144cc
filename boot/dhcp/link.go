package dhcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/sockopt"
)

// link sends and receives packets on a network device. Tests replace it.
type link interface {
	// read returns the next packet to the server's port and the destination address of the packet. It fails after
	// interrupt.
	read(buf []byte) (n int, to netip.Addr, err error)
	// send sends a UDP packet through the kernel, which resolves the address by ARP. It does not block.
	send(b []byte, to netip.AddrPort) error
	// frame sends an IP packet to a hardware address. It does not block.
	frame(etherType uint16, packet []byte, to net.HardwareAddr) error
	// interrupt makes the current and all later calls of read fail. It can be called at any time.
	interrupt()
	// close closes the sockets. It is the last call, and is called once.
	close() error
}

// receiveBuffer is the size of the socket buffers. When a thousand machines are switched on together, their packets
// come within some ten milliseconds, and each packet takes about 2 KiB. A lost packet delays the machine by 4 s.
const receiveBuffer = 8 << 20

// maxPacket is the size of a buffer for reading: more than an Ethernet frame.
const maxPacket = 4096

// firstUserPort is the first port that ordinary users of a machine can use. DHCP clients and relays send from lower ports.
const firstUserPort = 1024

// device is a link with real sockets.
type device struct {
	udp   *net.UDPConn
	raw   int // AF_PACKET socket, only for sending
	index int
}

// openDevice opens the sockets on a network device. The sockets are bound to the device and not to an address,
// because Linux delivers no broadcasts to a socket with an address. The port is not shared (SO_REUSEPORT), so
// openDevice fails if a second DHCP server runs on the device.
func openDevice(iface *net.Interface, port uint16) (*device, error) {
	return openDeviceFor("udp4", iface, port)
}

// openDeviceFor is like openDevice for the network "udp4" or "udp6".
func openDeviceFor(network string, iface *net.Interface, port uint16) (*device, error) {
	name := iface.Name
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var opt error
		err := c.Control(func(fd uintptr) {
			opt = errors.Join(
				unix.SetsockoptString(int(fd), unix.SOL_SOCKET, unix.SO_BINDTODEVICE, name),
				unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_PKTINFO, 1),
				sockopt.GrowReceiveBuffer(int(fd), receiveBuffer),
			)
		})
		return errors.Join(err, opt)
	}}
	conn, err := config.ListenPacket(context.Background(), network, fmt.Sprintf(":%d", port))
	if errors.Is(err, unix.EADDRINUSE) {
		return nil, fmt.Errorf("listen for DHCP on device %s: another DHCP server runs there, stop it: %w", name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("listen for DHCP on device %s: %w", name, err)
	}
	raw, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open a packet socket on device %s (it takes CAP_NET_RAW): %w", name, err), conn.Close())
	}
	if unix.SetsockoptInt(raw, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, receiveBuffer) != nil {
		_ = unix.SetsockoptInt(raw, unix.SOL_SOCKET, unix.SO_SNDBUF, receiveBuffer) // a smaller buffer works too
	}
	return &device{udp: conn.(*net.UDPConn), raw: raw, index: iface.Index}, nil
}

func (d *device) read(buf []byte) (int, netip.Addr, error) {
	var oob [64]byte
	var n, oobn int
	for from := (netip.AddrPort{}); n == 0 || from.Port() >= firstUserPort; {
		var err error
		if n, oobn, _, from, err = d.udp.ReadMsgUDPAddrPort(buf, oob[:]); err != nil {
			return 0, netip.Addr{}, err
		}
	}
	var control ipv4.ControlMessage
	if err := control.Parse(oob[:oobn]); err != nil {
		return n, netip.Addr{}, nil //nolint:nilerr // the packet is valid, only its destination is unknown
	}
	to, _ := netip.AddrFromSlice(control.Dst)
	return n, to.Unmap(), nil
}

func (d *device) send(b []byte, to netip.AddrPort) error {
	// The kernel queues packets until ARP has found the machine. If the queue is full, drop the packet after 1 ms to
	// avoid a delay for other machines.
	if err := d.udp.SetWriteDeadline(time.Now().Add(time.Millisecond)); err != nil {
		return err
	}
	_, err := d.udp.WriteToUDPAddrPort(b, to)
	return err
}

func (d *device) frame(etherType uint16, packet []byte, to net.HardwareAddr) error {
	address := unix.SockaddrLinklayer{Protocol: etherType>>8 | etherType<<8, Ifindex: d.index, Halen: uint8(len(to))}
	copy(address.Addr[:], to)
	return unix.Sendto(d.raw, packet, 0, &address)
}

// mtu returns the present MTU of the device with the name, or 0 after an error.
func (d *device) mtu(name string) int {
	request, err := unix.NewIfreq(name)
	if err != nil || unix.IoctlIfreq(d.raw, unix.SIOCGIFMTU, request) != nil {
		return 0
	}
	return int(request.Uint32())
}

func (d *device) interrupt() { _ = d.udp.SetReadDeadline(time.Unix(1, 0)) } // fails only if the socket is closed

func (d *device) close() error { return errors.Join(d.udp.Close(), unix.Close(d.raw)) }
