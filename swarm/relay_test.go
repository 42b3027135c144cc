package swarm

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anacrolix/torrent/bencode"
)

// TestNodeFailsMidway stops a node that sends pieces to further nodes. The further nodes must become complete from the
// remaining peers, without HTTP.
func TestNodeFailsMidway(t *testing.T) {
	data := randomBytes(64<<20, 20)
	d, path := artifactFile(t, data)
	h := newHead(t, 1, nil)
	mustSeed(t, h.machine, d, path)
	var machines []*machine
	var dls []*Download
	for n := range 4 {
		machines = append(machines, newMachine(t, 10+n))
		dls = append(dls, fetch(t, machines[n], d, sourceOf(h)))
	}
	failed := -1
	eventually(t, "a node sends pieces", func() bool {
		for n, dl := range dls {
			if p := dl.Progress(); p.Uploaded > 0 {
				failed = n
				return true
			}
		}
		return false
	})
	machines[failed].stop()
	for n, dl := range dls {
		if n != failed {
			mustArrive(t, dl, data, 30*time.Second)
		}
	}
}

// TestBusyHead starts a download while the head has more urgent transfers. The node must not use HTTP instead of the relay.
func TestBusyHead(t *testing.T) {
	data := randomBytes(8<<20, 21)
	d, path := artifactFile(t, data)
	h := newHead(t, 1, files(data))
	mustSeed(t, h.machine, d, path)
	reports := atomic.Int64{}
	h.tracker.SetBusy(func(netip.Addr) bool { return reports.Add(1) < 35 }) // longer than the timeouts of BitTorrent and HTTP
	dl := fetch(t, newMachine(t, 2), d, sourceOf(h))
	eventually(t, "the link is free", func() bool {
		if p := dl.Progress(); reports.Load() < 34 && p.Done > 0 {
			t.Fatalf("the node does not wait: %+v", p)
		}
		return reports.Load() >= 35
	})
	mustArrive(t, dl, data, 10*time.Second)
	if h.ranges.Load() > 0 {
		t.Errorf("the node has sent %d HTTP requests", h.ranges.Load())
	}
}

// TestRelayRequests sends correct and wrong requests to the relay of a head.
func TestRelayRequests(t *testing.T) {
	data := randomBytes(minPiece+100, 21)
	d, path := artifactFile(t, data)
	m := newMachine(t, 1)
	mustSeed(t, m, d, path)
	hash, err := hex.DecodeString(d.InfoHash)
	if err != nil {
		t.Fatal(err)
	}
	request := func(greeting string, hash []byte, first uint32) []byte {
		return binary.BigEndian.AppendUint32(append([]byte(greeting), hash...), first)
	}
	piece := func(i uint32, data []byte) string {
		return string(binary.BigEndian.AppendUint32(nil, i)) + string(data)
	}
	for _, c := range []struct {
		name    string
		request []byte
		want    string
	}{
		{"all pieces", request(relayGreeting, hash, 0), piece(0, data[:minPiece]) + piece(1, data[minPiece:])},
		{"the last piece", request(relayGreeting, hash, 1), piece(1, data[minPiece:])},
		{"no piece", request(relayGreeting, hash, 2), ""},
		{"a piece behind the end", request(relayGreeting, hash, 1<<32-1), ""},
		{"an unknown artifact", request(relayGreeting, make([]byte, hashLen), 0), ""},
		{"an unknown protocol", request("luna relay 3", hash, 0), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := net.Dial("tcp", netip.AddrPortFrom(m.addr, uint16(m.Port())).String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write(c.request); err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
			got, err := io.ReadAll(conn)
			if err != nil || string(got) != c.want {
				t.Errorf("got %d bytes and error %v, want %d bytes", len(got), err, len(c.want))
			}
		})
	}
}

// TestWindow fetches an artifact with a limited file size, and compares the data and the size of the file. A second node
// receives pieces from the first node as long as the first node has them.
func TestWindow(t *testing.T) {
	const window = 4 << 20
	data := randomBytes(32<<20, 22)
	d, path := artifactFile(t, data)
	h := newHead(t, 1, files(data))
	mustSeed(t, h.machine, d, path)
	limited := func(c *Config) { c.Window = window }
	first, second := fetch(t, newMachine(t, 2, limited), d, sourceOf(h)), fetch(t, newMachine(t, 3, limited), d, sourceOf(h))
	for _, dl := range []*Download{first, second} {
		r := dl.Reader()
		defer r.Close()
		buf, largest := make([]byte, 1<<20), int64(0)
		for at := 0; at < len(data); at += len(buf) {
			if _, err := io.ReadFull(r, buf); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(buf, data[at:at+len(buf)]) {
				t.Fatalf("wrong data after %d bytes", at)
			}
			st, err := dl.content.file.Stat()
			if err != nil {
				t.Fatal(err)
			}
			largest = max(largest, 512*st.Sys().(*syscall.Stat_t).Blocks)
		}
		if n, err := r.Read(buf); err != io.EOF {
			t.Errorf("after the end: %d bytes, error %v", n, err)
		}
		if largest > window+1<<20 { // pieces can arrive before older pieces are deleted
			t.Errorf("the file had up to %d KiB", largest>>10)
		}
	}
}

// A node reports at once after a call, although the head has set a long pause.
func TestCall(t *testing.T) {
	d, path := artifactFile(t, randomBytes(1<<20, 23))
	h := newMachine(t, 1)
	mustSeed(t, h, d, path)
	var reports atomic.Int64
	tracker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("calls") {
			reports.Add(1)
		}
		_, _ = w.Write(bencode.MustMarshal(announceReply{Interval: 30, Wait: 1, Pause: 15000}))
	}))
	t.Cleanup(tracker.Close)
	node := newMachine(t, 2)
	fetch(t, node, d, Source{Trackers: []string{tracker.URL + "/announce"}})
	eventually(t, "the node has reported 20 times", func() bool {
		h.call(node.port(), d.InfoHash)
		return reports.Load() >= 20
	})
}
