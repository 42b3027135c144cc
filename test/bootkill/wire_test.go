package bootkill

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/mdlayher/packet"

	"github.com/clustervision/luna/test/site"
)

// frame contains the tested parts of a packet sent or received by a head.
type frame struct {
	head     *site.Head
	from, to netip.AddrPort
	tcp      bool
	payload  []byte // UDP or TCP payload, only valid during the call of the observer
}

// sent reports whether the head sent the packet.
func (f frame) sent() bool { return f.from.Addr() == f.head.Addr }

// gets reports whether the packet is an HTTP request from the node for a URL with the given prefix.
func (f frame) gets(node int, method, url string) bool {
	return f.tcp && f.from.Addr() == nodeAddr(node) && bytes.HasPrefix(f.payload, []byte(method+" "+url))
}

// wire observes the packets at the network interfaces of every head.
type wire struct {
	mu   sync.Mutex
	seen func(frame) // called for each packet, may be nil
}

// newSegment starts to observe the packets, until the test ends.
func newWire(t *testing.T, s *site.Site) *wire {
	t.Helper()
	w := &wire{}
	var reading sync.WaitGroup
	var all []*packet.Conn
	t.Cleanup(func() {
		for _, c := range all {
			c.Close()
		}
		reading.Wait()
	})
	for _, h := range s.Heads {
		must(t, h.Do(func() error {
			card, err := net.InterfaceByName("eth0")
			if err != nil {
				return err
			}
			const everything = 0x0003 // ETH_P_ALL: incoming and outgoing packets
			c, err := packet.Listen(card, packet.Raw, everything, nil)
			if err == nil {
				all = append(all, c)
				reading.Go(func() { w.read(t, h, c) })
			}
			return err
		}))
	}
	return w
}

func (w *wire) read(t *testing.T, h *site.Head, c *packet.Conn) {
	buffer := make([]byte, 1<<17) // with segmentation offload, a segment can have the size of an IP packet
	for {
		n, _, err := c.ReadFrom(buffer)
		switch {
		case t.Context().Err() != nil: // the test is over and the socket closed
			return
		case err != nil:
			t.Errorf("watch %s: %v", h.Name, err)
			return
		}
		f, ok := parseFrame(buffer[:n])
		if !ok {
			continue
		}
		f.head = h
		w.mu.Lock()
		if w.seen != nil {
			w.seen(f)
		}
		w.mu.Unlock()
	}
}

// watch replaces the observer. The observer is called for each packet, sequentially. The sender
// does not wait for the observer. A nil observer ends the observation.
func (w *wire) watch(seen func(frame)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = seen
}

// parseFrame parses Ethernet, IPv4, and UDP or TCP (RFC 894, 791, 768, 793). For different
// protocols, ok is false.
func parseFrame(b []byte) (f frame, ok bool) {
	const ethernet, udp, tcp = 14, 17, 6
	if len(b) < ethernet+20 || binary.BigEndian.Uint16(b[12:]) != 0x0800 {
		return f, false
	}
	ip := b[ethernet:]
	header, total, protocol := int(ip[0]&15)*4, int(binary.BigEndian.Uint16(ip[2:])), ip[9]
	if total == 0 || total > len(ip) { // zero: the length exceeds the 16-bit field
		total = len(ip)
	}
	if header < 20 || total < header+8 {
		return f, false
	}
	segment := ip[header:total]
	at := func(i int) netip.AddrPort {
		a, _ := netip.AddrFromSlice(ip[12+4*i : 16+4*i])
		return netip.AddrPortFrom(a, binary.BigEndian.Uint16(segment[2*i:]))
	}
	f.from, f.to = at(0), at(1)
	switch {
	case protocol == udp:
		f.payload = segment[8:]
	case protocol == tcp && len(segment) >= 20 && len(segment) >= int(segment[12]>>4)*4:
		f.tcp, f.payload = true, segment[int(segment[12]>>4)*4:]
	default:
		return f, false
	}
	return f, true
}

// death records the kill of a head.
type death struct {
	head *site.Head
	at   time.Time
}

// killAt kills the head returned by the step, at the first packet of the step. The channel receives
// the head and the time of the kill.
func (w *wire) killAt(ctx context.Context, t *testing.T, at step, node int) <-chan death {
	done := make(chan death, 1)
	victim, once := at.at(node), false
	w.watch(func(f frame) {
		if once {
			return
		}
		h := victim(f)
		if h == nil {
			return
		}
		once = true
		if at.silent {
			if err := h.Cut(ctx); err != nil {
				t.Error(err)
			}
		}
		h.Agent.Kill9()
		done <- death{h, time.Now()}
	})
	return done
}

// revive restarts a killed head and waits until every head is healthy.
func revive(ctx context.Context, s *site.Site, h *site.Head) error {
	if err := h.Heal(ctx); err != nil {
		return err
	}
	if err := h.Start(ctx); err != nil {
		return err
	}
	return s.Settle(ctx)
}
