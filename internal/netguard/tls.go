package netguard

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// WithOptionalTLS returns a listener for clients with and without TLS: nodes use HTTP and HTTPS on the
// same port.
func (l *Listener) WithOptionalTLS(config *tls.Config) net.Listener {
	return &optionalTLS{l, config}
}

type optionalTLS struct {
	*Listener
	config *tls.Config
}

// Accept does not wait for data of the client: the first Read checks whether the client uses TLS.
func (l *optionalTLS) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := c.(*Conn)
	return &optionalTLSConn{Conn: conn, config: l.config, files: fileSender{conn: conn, limit: minUnsent}}, nil
}

type optionalTLSConn struct {
	*Conn
	config *tls.Config
	files  fileSender
	first  sync.Once
	tls    atomic.Pointer[tls.Conn] // nil before the first Read, and if the client does not use TLS
}

func (c *optionalTLSConn) Read(b []byte) (int, error) {
	c.first.Do(func() {
		if c.startsTLS() {
			c.tls.Store(tls.Server(c.Conn, c.config))
		}
	})
	return c.inner().Read(b)
}

func (c *optionalTLSConn) Write(b []byte) (int, error) { return c.inner().Write(b) }

// ReadFrom lets the kernel copy a file to the client (sendfile), if the client does not use TLS.
func (c *optionalTLSConn) ReadFrom(r io.Reader) (int64, error) {
	if secure := c.tls.Load(); secure != nil {
		return io.Copy(secure, r)
	}
	return c.files.send(r)
}

func (c *optionalTLSConn) Close() error { return c.inner().Close() }

func (c *optionalTLSConn) inner() net.Conn {
	if secure := c.tls.Load(); secure != nil {
		return secure
	}
	return c.Conn
}

// startsTLS waits for the first byte from the client and reports whether a TLS handshake begins
// (RFC 8446, section 5.1). The byte stays in the socket. No HTTP method begins with the same byte.
func (c *optionalTLSConn) startsTLS() bool {
	const handshake = 22
	var first [1]byte
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Read(func(fd uintptr) bool {
		_, _, err := unix.Recvfrom(int(fd), first[:], unix.MSG_PEEK)
		return err != unix.EAGAIN
	})
	return err == nil && first[0] == handshake
}
