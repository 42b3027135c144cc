package netguard

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func listen(t *testing.T, limit int, exempt func(netip.Addr) bool) *Listener {
	t.Helper()
	l, err := Listen("127.0.0.1:0", limit, exempt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// connect opens a connection from an address of this machine and returns both ends.
func connect(t *testing.T, l *Listener, from string) (client net.Conn, server *Conn) {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	client, err := dialer.DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return client, accepted.(*Conn)
}

// open returns how many of the connections are open.
func open(conns ...*Conn) (n int) {
	for _, c := range conns {
		if _, err := c.Write(nil); !errors.Is(err, net.ErrClosed) {
			n++
		}
	}
	return n
}

// use sends a byte after all connections have been idle for longer than the resolution of the kernel's clock.
func use(t *testing.T, client net.Conn, server *Conn) {
	t.Helper()
	deadline, tick := time.After(10*time.Second), time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for server.idle() < 20 {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal("the connection is never idle")
		}
	}
	if _, err := client.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(server, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
}

// TestTotalLimit: at the limit of the listener, a new connection replaces an idle connection. Busy
// connections and connections of exempt addresses stay open.
func TestTotalLimit(t *testing.T) {
	l := listen(t, 12, func(a netip.Addr) bool { return a.String() == "127.0.0.9" })
	_, exempt := connect(t, l, "127.0.0.9")
	client, busy := connect(t, l, "127.0.0.2")
	var idle []*Conn
	for i := range 11 {
		_, c := connect(t, l, fmt.Sprint("127.0.0.", 3+i%4))
		idle = append(idle, c)
	}
	use(t, client, busy)
	connect(t, l, "127.0.0.9")
	if n := open(idle...); n != 11 {
		t.Errorf("%d of 11 connections are open at the limit", n)
	}
	_, other := connect(t, l, "127.0.0.7")
	if n := open(idle...); n != 10 {
		t.Errorf("%d of 11 idle connections are open after a new connection, want 10", n)
	}
	if open(busy, other, exempt) != 3 {
		t.Error("a connection is closed that is in use, new or exempt")
	}
	other.Release() // makes room for another connection
	connect(t, l, "127.0.0.8")
	if n := open(idle...); n != 10 || open(other) != 1 {
		t.Errorf("%d of 11 idle connections are open after a release, want 10", n)
	}
}

// TestLimitOfSource: at the limit of one source, new connections replace connections of the same source.
func TestLimitOfSource(t *testing.T) {
	l := listen(t, 12, nil)
	_, other := connect(t, l, "127.0.0.2")
	var own []*Conn
	for range 10 {
		_, c := connect(t, l, "127.0.0.3")
		own = append(own, c)
	}
	if open(own...) != 3 || open(other) != 1 {
		t.Errorf("%d connections of a source are open, want 3, and %d of another source, want 1", open(own...), open(other))
	}
}

// TestIdleClients: clients open more connections than a server accepts, and keep them after a request.
// New clients are answered.
func TestIdleClients(t *testing.T) {
	l := listen(t, 200, nil)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.NotFoundHandler()}
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	for i := range 600 {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(i%5))}}
		client, err := dialer.DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		_, err = io.WriteString(client, "GET / HTTP/1.1\r\nHost: head\r\n\r\n")
		if err == nil {
			_, err = io.ReadFull(client, make([]byte, 12))
		}
		if err != nil {
			t.Fatalf("client %d is not served: %v", i, err)
		}
	}
}

func TestSources(t *testing.T) {
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"10.0.0.1", "10.0.0.1", true},
		{"10.0.0.1", "10.0.0.2", false},
		{"2001:db8::1", "2001:db8::2", true},
		{"2001:db8::1", "2001:db8:0:1::1", false},
	} {
		c := NewCounter(4) // 1 for each source
		if !c.Add(netip.MustParseAddr(test.a)) || c.Add(netip.MustParseAddr(test.b)) == test.same {
			t.Errorf("%s and %s are the same source: want %t", test.a, test.b, test.same)
		}
		c.Remove(netip.MustParseAddr(test.a))
		if !c.Add(netip.MustParseAddr(test.b)) && test.same {
			t.Errorf("%s is counted after its end", test.a)
		}
	}
}

// TestOptionalTLS sends a long answer to clients with and without TLS on the same port.
func TestOptionalTLS(t *testing.T) {
	secure := httptest.NewTLSServer(nil) // for its certificate
	defer secure.Close()
	l := listen(t, 100, nil)
	long := strings.Repeat("x", 1<<20)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.Copy(w, strings.NewReader(long))
	})}
	go func() { _ = server.Serve(l.WithOptionalTLS(&tls.Config{Certificates: secure.TLS.Certificates})) }()
	defer server.Close()
	client := secure.Client()
	client.Timeout = 10 * time.Second
	for _, scheme := range []string{"http", "https", "http"} {
		resp, err := client.Get(scheme + "://" + l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || string(got) != long {
			t.Errorf("%s: %d bytes, %v", scheme, len(got), err)
		}
	}
}

// TestClientDoesNotRead: the kernel closes a connection if the client accepts no data.
func TestClientDoesNotRead(t *testing.T) {
	l := listen(t, 100, nil)
	_, server := connect(t, l, "127.0.0.1")
	raw, err := server.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) {
		if ms, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); err != nil || ms != 30_000 {
			t.Errorf("TCP_USER_TIMEOUT is %d ms, %v", ms, err)
		}
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 500) // the test does not wait for 30 s
	})
	if err := server.SetWriteDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = server.Write(make([]byte, 1<<20))
	}
	if !errors.Is(err, unix.ETIMEDOUT) {
		t.Errorf("got %v", err)
	}
}
