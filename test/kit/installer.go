package kit

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"syscall"

	"github.com/clustervision/luna/plan"
)

// AsInstaller sends a request as luna-install does: with its mark, and from a port below 1024, which needs root.
func AsInstaller(r *http.Request) (*http.Response, error) {
	return Installer(func(dial func() error) error { return dial() }).RoundTrip(r)
}

// Installer returns a transport like that of luna-install. inNetwork runs a function in the network of the node.
func Installer(inNetwork func(func() error) error) http.RoundTripper {
	dial := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		for ctx.Err() == nil {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: 100 + rand.IntN(900)}, Control: reusePort}
			err = inNetwork(func() (err error) {
				conn, err = dialer.DialContext(ctx, network, address)
				return err
			})
			if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
				return conn, err
			}
		}
		return nil, ctx.Err()
	}
	return markedTransport{&http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// reusePort permits a port that an earlier connection has left in the state TIME_WAIT.
func reusePort(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
}

type markedTransport struct{ *http.Transport }

func (t markedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", plan.InstallerMark)
	return t.Transport.RoundTrip(r)
}
