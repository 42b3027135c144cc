package dns

import (
	"errors"
	"net"
	"net/netip"
	"sync"

	miekg "github.com/miekg/dns"
)

// maxParallel is the number of queries over UDP that the server answers at the same time, without the queries that wait for other
// name servers.
const maxParallel = 16

// serveUDP answers the queries to a UDP port until the port is closed. Then serveUDP waits for the running answers.
//
// Further queries wait in the buffer of the socket. The UDP server of the library starts a goroutine for every query, so a flood
// of queries starts thousands of goroutines, and delays the heartbeats of Raft.
func serveUDP(conn *net.UDPConn, handler miekg.Handler) error {
	var running sync.WaitGroup
	defer running.Wait()
	slots, packet := make(chan struct{}, maxParallel), make([]byte, maxQuery)
	for {
		n, from, err := conn.ReadFromUDPAddrPort(packet)
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		q := new(miekg.Msg)
		if q.Unpack(packet[:n]) != nil || q.Response {
			continue
		}
		slots <- struct{}{}
		w := &udpWriter{conn: conn, to: from, release: sync.OnceFunc(func() { <-slots })}
		running.Go(func() {
			defer w.release()
			handler.ServeDNS(w, q)
		})
	}
}

// udpWriter sends the answer to a query.
type udpWriter struct {
	miekg.ResponseWriter // nil, because the handler uses only the methods below

	conn    *net.UDPConn
	to      netip.AddrPort
	release func() // allows a further query
}

// RemoteAddr returns the address of the client.
func (w *udpWriter) RemoteAddr() net.Addr { return net.UDPAddrFromAddrPort(w.to) }

// WriteMsg sends the answer.
func (w *udpWriter) WriteMsg(m *miekg.Msg) error {
	b, err := m.Pack()
	if err == nil {
		_, err = w.conn.WriteToUDPAddrPort(b, w.to)
	}
	return err
}
