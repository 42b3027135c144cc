package swarm

import (
	"encoding/binary"
	"encoding/hex"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func pipe(t *testing.T, slots chan struct{}) (*conn, net.Conn) {
	a, b := net.Pipe()
	c := &conn{Conn: a, slots: slots, done: make(chan struct{})}
	t.Cleanup(func() { c.Close(); b.Close() })
	return c, b
}

// A peer that does not read releases its slot after slotTimeoutout. Messages need no slot. Close ends the wait for
// a slot.
func TestUploadSlots(t *testing.T) { synctest.Test(t, testUploadSlots) }

func testUploadSlots(t *testing.T) {
	slots := make(chan struct{}, 1)
	dead, _ := pipe(t, slots)
	go func() { _, _ = dead.Write(make([]byte, minSlotWrite)) }()
	eventually(t, "the blocked peer has the slot", func() bool { return len(slots) == 1 })

	alive, far := pipe(t, slots)
	wrote := make(chan error, 2)
	go func() { _, err := alive.Write(make([]byte, minSlotWrite-1)); wrote <- err }()
	if _, err := far.Read(make([]byte, minSlotWrite)); err != nil || <-wrote != nil {
		t.Fatalf("a message waited for the slot: %v", err)
	}
	start := time.Now()
	go func() { _, err := alive.Write(make([]byte, minSlotWrite)); wrote <- err }()
	if _, err := far.Read(make([]byte, minSlotWrite)); err != nil || <-wrote != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > 2*slotTimeout {
		t.Errorf("the slot was released after %s", took)
	}
	eventually(t, "the slot is free", func() bool { return len(slots) == 0 })

	slots <- struct{}{}
	closing, _ := pipe(t, slots)
	go func() { _, err := closing.Write(make([]byte, minSlotWrite)); wrote <- err }()
	closing.Close()
	if err := <-wrote; err == nil {
		t.Error("wrote to a closed connection")
	}
}

// Deadlines below idleTimeout are kept.
func TestReadDeadline(t *testing.T) {
	c, _ := pipe(t, nil)
	if err := c.SetReadDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Error("a read without a sender returned no error")
	}
}

func TestPortRange(t *testing.T) {
	first, err := net.Listen("tcp", "127.0.0.9:0")
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	taken := first.Addr().(*net.TCPAddr).Port
	if taken == 65535 {
		t.Skip("the port was the last one")
	}
	if s, err := New(Config{Listen: ip(9), PortMin: taken, PortMax: taken}); err == nil || !strings.Contains(err.Error(), "no free swarm port from") {
		t.Errorf("%v %v", s, err)
	}
	for _, c := range []Config{{PortMin: 2, PortMax: 1}, {PortMin: 70000, PortMax: 70000}} {
		if _, err := New(c); err == nil {
			t.Errorf("%+v was accepted", c)
		}
	}
	l, err := listen(Config{Listen: ip(9), PortMin: taken, PortMax: 65535})
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	if l.port() <= taken {
		t.Errorf("port %d", l.port())
	}
}

// TestHostileMessages sends messages after a correct handshake that would cause a panic of the engine.
// Afterwards the swarm must still serve the artifact.
func TestHostileMessages(t *testing.T) {
	data := randomBytes(1<<20, 1)
	h := newHead(t, 1, nil)
	m := h.machine
	d, path := artifactFile(t, data)
	mustSeed(t, m, d, path)
	hash, err := hex.DecodeString(d.InfoHash)
	if err != nil {
		t.Fatal(err)
	}
	message := func(kind byte, body string) string {
		return string(binary.BigEndian.AppendUint32(nil, uint32(1+len(body)))) + string(kind) + body
	}
	zero := func(n int) string { return strings.Repeat("\x00", n) }
	for name, says := range map[string]string{
		"hashes of BitTorrent v2": message(22, zero(48)),
		"a request for hashes":    message(21, zero(48)),
		"a refusal of hashes":     message(23, zero(48)),
		"a request for metadata":  message(20, "\x01d8:msg_typei0e5:piecei-1ee"),
		"holepunch":               message(20, "\x02"+zero(8)+"\x00\x01"),
		"a long handshake":        message(20, "\x00d1:v8192:"+strings.Repeat("v", 8192)+"e"),
		"a large request":         message(6, "\x00\x00\x00\x00\x00\x00\x00\x00\x7f\xff\xff\xff"),
		"an unknown type":         message(99, "x"),
	} {
		t.Run(name, func(t *testing.T) {
			conn, err := net.Dial("tcp", net.JoinHostPort(m.addr.String(), itoa(m.Port())))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			handshake := "\x13BitTorrent protocol" + "\x00\x00\x00\x00\x00\x10\x00\x04" + string(hash) + "-XX0000-" + string(randomBytes(12, byte(len(says))))
			if _, err := io.WriteString(conn, handshake+message(20, "\x00d1:md12:ut_holepunchi7e11:ut_metadatai8eee")+says+message(2, "")); err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(time.Second))
			_, _ = io.Copy(io.Discard, conn) // gives the swarm time to read everything
		})
	}
	dl := fetch(t, newMachine(t, 2), d, sourceOf(h))
	mustArrive(t, dl, data, 20*time.Second)
}
