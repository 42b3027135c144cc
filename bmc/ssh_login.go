package bmc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sys/unix"
)

// hostKeyTypes has a fixed order, so each version of the library selects the pinned key.
var hostKeyTypes = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA,
}

// sshAlgorithms returns the secure algorithms of the library, and after them the algorithms of older BMCs.
func sshAlgorithms() ssh.Config {
	secure := ssh.SupportedAlgorithms()
	return ssh.Config{
		KeyExchanges: append(secure.KeyExchanges, ssh.InsecureKeyExchangeDH14SHA1, ssh.InsecureKeyExchangeDHGEXSHA1),
		Ciphers:      append(secure.Ciphers, ssh.InsecureCipherAES128CBC),
		MACs:         secure.MACs,
	}
}

// sshDialer makes connections that end after silenceTimeout without an answer. The probes of TCP need no support by the SSH server.
var sshDialer = net.Dialer{
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: keepAliveInterval, Interval: keepAliveInterval},
	Control: func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) {
			failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(silenceTimeout.Milliseconds()))
		})
		return errors.Join(err, failed)
	},
}

// singlePassword gives the password only once, because a BMC counts a failure for each method of authentication.
type singlePassword struct {
	password string
	sent     bool
}

func (p *singlePassword) get() (string, error) {
	if p.sent {
		return "", ErrLogin
	}
	p.sent = true
	return p.password, nil
}

// answer implements the method keyboard-interactive (RFC 4256).
func (p *singlePassword) answer(_, _ string, questions []string, _ []bool) ([]string, error) {
	switch len(questions) {
	case 0:
		return nil, nil
	case 1:
		password, err := p.get()
		return []string{password}, err
	}
	return nil, errors.New("the BMC asks for more than a password")
}

// distrust is the refusal of a host key by a Guard.
type distrust struct{ error }

// dialSSH logs in, if the guard trusts the host key.
func dialSSH(ctx context.Context, addr netip.AddrPort, l Login, guard Guard) (*ssh.Client, error) {
	conn, err := sshDialer.DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return nil, fmt.Errorf("no SSH connection with the BMC (%w): enable SSH in the BMC, and check the console_port of the bmcsetup", err)
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	password := &singlePassword{password: l.Password}
	c, channels, requests, err := ssh.NewClientConn(conn, addr.String(), &ssh.ClientConfig{
		Config: sshAlgorithms(), User: l.User, HostKeyAlgorithms: hostKeyTypes,
		Auth: []ssh.AuthMethod{ssh.KeyboardInteractive(password.answer), ssh.PasswordCallback(password.get)},
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			if err := guard.Trust(ssh.FingerprintSHA256(key)); err != nil {
				return distrust{err}
			}
			return nil
		},
	})
	var refusal distrust
	switch {
	case err == nil:
		return ssh.NewClient(c, channels, requests), nil
	case errors.As(err, &refusal):
		return nil, refusal.error
	case ctx.Err() != nil:
		return nil, fmt.Errorf("the SSH login at %s has not ended in time", addr)
	case password.sent: // a server can also refuse by closing the connection
		return nil, fmt.Errorf("%w: %s accepts user %q over Redfish, but not over SSH: permit SSH for this user in the BMC", ErrLogin, addr, l.User)
	}
	return nil, fmt.Errorf("no SSH login at %s: %s", addr, printable(err.Error()))
}
