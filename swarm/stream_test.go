package swarm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anacrolix/torrent/bencode"
	"golang.org/x/sys/unix"
)

// scripted starts a predecessor that answers each request with a function. position is an offset or the index of a piece.
func scripted(t *testing.T, answer func(c net.Conn, greeting string, position int)) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() {
				defer c.Close()
				request := make([]byte, 64)
				n, _ := c.Read(request)
				if n >= len(relayGreeting)+hashLen+4 {
					answer(c, string(request[:len(relayGreeting)]), int(binary.BigEndian.Uint32(request[n-4:])))
				}
			})
		}
	})
	return l.Addr().(*net.TCPAddr).AddrPort()
}

// behind returns a source whose tracker always assigns the same predecessors.
func behind(t *testing.T, predecessors ...netip.AddrPort) Source {
	t.Helper()
	reply := announceReply{Interval: 10}
	for _, p := range predecessors {
		reply.Predecessors = append(reply.Predecessors, p.String())
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(bencode.MustMarshal(reply)) }))
	t.Cleanup(server.Close)
	return Source{Trackers: []string{server.URL + "/announce"}}
}

func (m *machine) port() netip.AddrPort { return netip.AddrPortFrom(m.addr, uint16(m.Port())) }

func streamFrame(data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(len(data))), 1), data...)
}

// sendPieces answers the piece protocol.
func sendPieces(c net.Conn, d Descriptor, data []byte, first int) {
	for i := first; i < d.count(); i++ {
		_, _ = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(i)), data[d.offset(i):][:d.pieceSize(i)]...))
	}
}

// beatUntil sends heartbeats until the channel is closed or the connection ends.
func beatUntil(c net.Conn, end <-chan struct{}, count *atomic.Int64) {
	for {
		select {
		case <-end:
			return
		case <-time.After(heartbeatInterval):
		}
		if _, err := c.Write(streamFrame(nil)); err != nil {
			return
		}
		count.Add(1)
	}
}

// A block passes a chain before its piece is complete. The reader gets nothing, and the pause starts no other transfer.
func TestBlocksPassUnverified(t *testing.T) {
	data := randomBytes(3*minPiece+7, 40)
	d, _ := artifactFile(t, data)
	release := make(chan struct{})
	var beats atomic.Int64
	origin := scripted(t, func(c net.Conn, _ string, offset int) {
		if offset == 0 {
			_, _ = c.Write(streamFrame(data[:relayBlock]))
		}
		beatUntil(c, release, &beats)
		_, _ = c.Write(streamFrame(data[relayBlock:]))
	})
	h := newHead(t, 1, files(data))
	var chain []*Download
	for n, from := 0, origin; n < 3; n++ {
		m, src := newMachine(t, 10+n), behind(t, from)
		src.HTTP = sourceOf(h).HTTP
		chain, from = append(chain, fetch(t, m, d, src)), m.port()
	}
	eventually(t, "the last node has the block", func() bool { return chain[2].Progress().FromPeers >= relayBlock })
	eventually(t, "the pause is longer than the timeouts for a silent predecessor", func() bool { return beats.Load() > 60 })
	for n, dl := range chain {
		if p := dl.Progress(); p.Done != 0 || dl.relay.isStalled() {
			t.Errorf("node %d: %+v", n, p)
		}
	}
	close(release)
	for _, dl := range chain {
		mustArrive(t, dl, data, 20*time.Second)
	}
	if n := h.ranges.Load(); n > 0 {
		t.Errorf("the nodes have sent %d HTTP requests", n)
	}
}

// Wrong data passes the whole chain. Only the node that sends a wrong piece as verified may lose its successor.
func TestWrongDataInChain(t *testing.T) {
	data := randomBytes(4<<20, 41)
	d, path := artifactFile(t, data)
	altered := bytes.Clone(data)
	altered[1<<20+5] ^= 1
	good, first, second := newMachine(t, 1), newMachine(t, 2), newMachine(t, 3)
	mustSeed(t, good, d, path)
	release := make(chan struct{})
	bad := scripted(t, func(c net.Conn, greeting string, position int) {
		if greeting == relayGreeting {
			sendPieces(c, d, altered, position)
			return
		}
		beatUntil(c, release, new(atomic.Int64))
		_, _ = c.Write(streamFrame(altered[position:]))
	})
	a := fetch(t, first, d, behind(t, bad, good.port()))
	b := fetch(t, second, d, behind(t, first.port()))
	eventually(t, "the chain is connected", func() bool {
		a.relay.mu.Lock()
		defer a.relay.mu.Unlock()
		return len(a.relay.successors) == 1
	})
	close(release)
	if err := errors.Join(mustRead(a, data), mustRead(b, data)); err != nil {
		t.Fatal(err)
	}
	pauses := func(dl *Download, p netip.AddrPort) bool {
		dl.relay.mu.Lock()
		defer dl.relay.mu.Unlock()
		return time.Until(dl.relay.retry[p]) > 5*predecessorPause
	}
	if !pauses(a, bad) || pauses(b, first.port()) {
		t.Errorf("the faulty node pauses: %v; the honest node pauses: %v", pauses(a, bad), pauses(b, first.port()))
	}
}

// A head of an older release knows only the piece protocol, and its descriptors have only SHA-1 for pieces.
func TestOlderPredecessor(t *testing.T) {
	data := randomBytes(2<<20+3, 42)
	strong, _ := artifactFile(t, data)
	weak := strong
	weak.PiecesBLAKE3 = nil
	old := scripted(t, func(c net.Conn, greeting string, first int) {
		if greeting == relayGreeting {
			sendPieces(c, strong, data, first)
		}
	})
	for _, d := range []Descriptor{strong, weak} {
		m := newMachine(t, 2)
		first, second := fetch(t, m, d, behind(t, old)), fetch(t, newMachine(t, 3), d, behind(t, m.port()))
		mustArrive(t, first, data, 20*time.Second)
		mustArrive(t, second, data, 20*time.Second)
	}
}

// A node continues in the middle of a piece with its next predecessor.
func TestResumeWithinPiece(t *testing.T) {
	data := randomBytes(1<<20, 43)
	d, path := artifactFile(t, data)
	const cut = 5*minPiece + 1000
	dying := scripted(t, func(c net.Conn, _ string, _ int) { _, _ = c.Write(streamFrame(data)[:8+cut]) })
	good := newMachine(t, 1)
	mustSeed(t, good, d, path)
	dl := fetch(t, newMachine(t, 2), d, behind(t, dying, good.port()))
	mustArrive(t, dl, data, 20*time.Second)
	eventually(t, "the second predecessor has sent only the rest", func() bool { return good.Sent() == d.Size-cut })
}

// Data with the right SHA-1 is refused from every source if its BLAKE3 is wrong.
func TestSHA1IsNotEnough(t *testing.T) {
	data := randomBytes(2*minPiece, 44)
	d, _ := artifactFile(t, data)
	d.PiecesBLAKE3 = d.withChecksum(make([]byte, 64))
	c := partial(t, d)
	if err := c.writeChunk(0, data[:minPiece], 0); err != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{"relay": c.check(0), "BitTorrent": enginePiece{c, 0}.MarkComplete(), "HTTP": c.put(0, data[:minPiece])} {
		if !errors.Is(err, errWrongHash) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if c.left() != d.Size {
		t.Errorf("%d of %d bytes are missing", c.left(), d.Size)
	}
}

// A frame that is too long ends the connection. The file keeps its size.
func TestFrameBeyondTheEnd(t *testing.T) {
	data := randomBytes(minPiece, 45)
	d, path := artifactFile(t, data)
	bad := scripted(t, func(c net.Conn, _ string, _ int) {
		_, _ = c.Write(append(streamFrame(nil), streamFrame(make([]byte, 2*minPiece))...))
		_, _ = io.Copy(io.Discard, c)
	})
	good := newMachine(t, 1)
	mustSeed(t, good, d, path)
	mustArrive(t, fetch(t, newMachine(t, 2), d, behind(t, bad, good.port())), data, 20*time.Second)
}

// The mover writes files that do not support splice. Linux refuses splice for files in append mode.
func TestStoreWithoutSplice(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_APPEND); err != nil {
		t.Fatal(err)
	}
	m := newMover(f)
	if err := m.store([]byte("data"), 0); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); string(got) != "data" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

// A head that answers late is overloaded. The node must ask again, and must not start other transfers meanwhile.
func TestLateAnswer(t *testing.T) {
	data := randomBytes(1<<20, 46)
	d, path := artifactFile(t, data)
	h := newHead(t, 1, files(data))
	mustSeed(t, h.machine, d, path)
	var reports atomic.Int64
	late := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("position") && reports.Add(1) == 1 {
			<-r.Context().Done()
			return
		}
		h.tracker.ServeHTTP(w, r)
	}))
	t.Cleanup(late.Close)
	dl := fetch(t, newMachine(t, 2), d, Source{Trackers: []string{late.URL + "/announce"}, HTTP: sourceOf(h).HTTP})
	mustArrive(t, dl, data, 20*time.Second)
	if tr := dl.transfer.traffic(); tr.received > 0 || h.ranges.Load() > 0 {
		t.Errorf("%d bytes came by BitTorrent, and %d pieces by HTTP", tr.received, h.ranges.Load())
	}
}

// A firewall drops the connections to the predecessor. The timeouts for HTTP must not grow.
func TestBlockedPredecessor(t *testing.T) {
	data := randomBytes(1<<20, 47)
	d, _ := artifactFile(t, data)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	raw, _ := l.SyscallConn()
	_ = raw.Control(func(fd uintptr) { err = unix.Listen(int(fd), 0) })
	if err != nil {
		t.Fatal(err)
	}
	first, err := net.Dial("tcp", l.Addr().String()) // fills the queue, so the kernel drops further connections
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	src := behind(t, l.Addr().(*net.TCPAddr).AddrPort())
	src.HTTP = sourceOf(newHead(t, 1, files(data))).HTTP
	dl := fetch(t, newMachine(t, 2), d, src)
	mustArrive(t, dl, data, 20*time.Second)
	if got := dl.relay.intervals(1); got != reportInterval {
		t.Errorf("the interval is %s", got)
	}
}
