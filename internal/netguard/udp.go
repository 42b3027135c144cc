package netguard

import (
	"context"
	"net"
	"syscall"

	"github.com/clustervision/luna/internal/sockopt"
)

// receiveBuffer is large enough for the requests of all machines of a site that are switched on together.
const receiveBuffer = 4 << 20

// ListenUDP opens a UDP port with a large receive buffer. Without CAP_NET_ADMIN, the size is limited to
// net.core.rmem_max.
func ListenUDP(address string) (*net.UDPConn, error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = sockopt.GrowReceiveBuffer(int(fd), receiveBuffer) }) // a smaller buffer works too
	}}
	conn, err := config.ListenPacket(context.Background(), "udp", address)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}
