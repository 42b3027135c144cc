package netguard

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestUnsentLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		confirmed  uint64
		busy       time.Duration
		open, want int
	}{
		"10 Mbit/s":         {1_250_000, time.Second, 1, minUnsent},
		"1 Gbit/s":          {125_000_000, time.Second, 4, 12_500_000},
		"a boot storm":      {125_000_000, time.Second, 1000, minUnsent},
		"within a tick":     {300_000, 0, 1, 3_000_000},
		"only another head": {125_000_000, time.Second, 0, 12_500_000},
	} {
		if got := unsentLimit(tt.confirmed, tt.busy, tt.open); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

// TestFileSender begins with a limit that no rate gives. The download must replace it, in the kernel too.
func TestFileSender(t *testing.T) {
	l, err := Listen("127.0.0.1:0", 100, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	received := make(chan []byte)
	go func() {
		got, _ := io.ReadAll(client)
		received <- got
	}()
	content := make([]byte, 3<<20)
	rand.NewChaCha8([32]byte{}).Read(content)
	s := fileSender{conn: server.(*Conn), limit: 1000}
	if n, err := s.send(bytes.NewReader(content)); err != nil || int(n) != len(content) {
		t.Errorf("sent %d bytes: %v", n, err)
	}
	raw, _ := s.conn.SyscallConn()
	raw.Control(func(fd uintptr) {
		if got, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); got != s.limit {
			t.Errorf("the kernel has the limit %d, want %d: %v", got, s.limit, err)
		}
	})
	server.Close()
	if !bytes.Equal(<-received, content) {
		t.Error("the content differs")
	}
}
