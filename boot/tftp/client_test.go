package tftp

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
)

// lossyRelay passes the packets between one client and a server, except for the packet with the given number.
func lossyRelay(conn *net.UDPConn, server netip.AddrPort, lost int) {
	var client, transfer netip.AddrPort
	buf := make([]byte, 1500)
	for number := 0; ; number++ {
		n, from, err := conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		to := client
		switch {
		case number == lost:
			continue
		case buf[1] == 1: // a read request
			client = from
			to = server
		case from == client:
			to = transfer
		case !transfer.IsValid():
			transfer = from
		case from != transfer: // a repeated request has started a second transfer
			_, _ = conn.WriteToUDPAddrPort([]byte("\x00\x05\x00\x05unknown transfer\x00"), from)
			continue
		}
		_, _ = conn.WriteToUDPAddrPort(buf[:n], to)
	}
}

// TestFetchWithLostPacket loses the request, the first block, its acknowledgement, or the last block.
func TestFetchWithLostPacket(t *testing.T) {
	for lost := range 4 {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			t.Parallel()
			relay, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { relay.Close() }) // after the server, which waits for the last acknowledgement
			s := start(t, &content{files: map[string][]byte{"loader": random(600)}})
			go lossyRelay(relay, netip.MustParseAddrPort(s.Addr().String()), lost)
			if err := Fetch(t.Context(), relay.LocalAddr().(*net.UDPAddr).AddrPort(), "loader"); err != nil {
				t.Error(err)
			}
		})
	}
}
