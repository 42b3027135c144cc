package filesync

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/sockopt"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/nodefiles"
)

// connectTimeout limits the wait for the first answer of a node, so that a node without power does not take the whole timeout.
const connectTimeout = 10 * time.Second

// Login has the keys with which a sync logs in as root, and the host keys that the user trusts.
type Login struct {
	keys       []ssh.Signer
	unusable   string   // sentences about keys that cannot log in, each after ". "
	agent      net.Conn // nil: no ssh-agent
	knownHosts func() ([]knownHost, error)
	trustAll   bool // knownHosts counts for all nodes
}

// NewLogin loads the keys in the given files, with their certificates. Without files, it takes the keys of ssh-agent and ~/.ssh/id_*.
// knownHosts, if not "", is a file with further host keys for all nodes. The caller must call Close.
func NewLogin(ctx context.Context, keyFiles []string, knownHosts string) (*Login, error) {
	l := &Login{trustAll: knownHosts != ""}
	home, err := os.UserHomeDir()
	if err != nil { // a service has no $HOME
		if u, err := user.Current(); err == nil {
			home = u.HomeDir
		}
	}
	l.knownHosts = sync.OnceValues(func() ([]knownHost, error) {
		files := slices.DeleteFunc([]string{filepath.Join(home, ".ssh/known_hosts"), "/etc/ssh/ssh_known_hosts"}, func(p string) bool {
			_, err := os.Stat(p)
			return err != nil
		})
		if l.trustAll {
			files = append(files, knownHosts)
		}
		return readKnownHosts(files)
	})
	if l.trustAll {
		if _, err := l.knownHosts(); err != nil {
			return nil, inventory.Errorf(inventory.KindInvalid, "", "", "cannot read the known hosts: %v", err)
		}
	}
	if err := l.loadKeys(ctx, keyFiles, home); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// Close closes the connection to ssh-agent.
func (l *Login) Close() {
	if l.agent != nil {
		_ = l.agent.Close()
	}
}

// Digest identifies the public keys of the login, in any order.
func (l *Login) Digest() string {
	keys := lists.Map(l.keys, authorized)
	slices.Sort(keys)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(keys), "\n")))
	return hex.EncodeToString(sum[:8])
}

// logIn returns a connection that ends with ctx, and the key that has admitted it: see authorized.
func (l *Login) logIn(ctx context.Context, n NodeSetup, port int) (_ *ssh.Client, used string, _ error) {
	if !n.Address.IsValid() {
		return nil, "", errors.New("the node has no address")
	}
	to := netip.AddrPortFrom(n.Address, uint16(port))
	trust, err := l.trustOf(n, to)
	if err != nil {
		return nil, "", err
	}
	a := &attempt{ctx: ctx, trust: trust, untried: l.keys, unusable: l.unusable}
	for range maxLogins {
		client, err := connect(ctx, to, a)
		if !errors.Is(err, errTooManyKeys) {
			return client, a.used, err
		}
	}
	return nil, "", errTooManyKeys
}

func connect(ctx context.Context, to netip.AddrPort, a *attempt) (*ssh.Client, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialTCP(ctx, "tcp", netip.AddrPort{}, to)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return nil, fmt.Errorf("port %d: %w", to.Port(), errno)
	} else if err != nil {
		return nil, fmt.Errorf("port %d: no answer", to.Port())
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	c, channels, requests, err := ssh.NewClientConn(quickAck{conn}, to.String(), a.config())
	if err != nil {
		return nil, a.explain(err)
	}
	return ssh.NewClient(c, channels, requests), nil
}

// open starts a shell on the machine of a node. The connection ends with ctx. The errors have no addresses, so equal errors of nodes can be folded.
func (l *Login) open(ctx context.Context, n NodeSetup, r SyncRequest) (*shell, error) {
	client, used, err := l.logIn(ctx, n, r.Port)
	if err != nil {
		return nil, err
	}
	session, err := client.NewSession()
	if err != nil {
		return nil, fmt.Errorf("open a session: %w", nodefiles.ErrLost)
	}
	in, _ := session.StdinPipe() // fails only after Start
	out, _ := session.StdoutPipe()
	var stderr firstBytes
	session.Stderr = &stderr
	// The syntax suits every login shell. The timeout also releases the lock if this machine disappears.
	if err := session.Start(fmt.Sprintf("exec timeout %d /bin/sh", r.Timeout/time.Second+1)); err != nil {
		return nil, fmt.Errorf("start a shell: %w", nodefiles.ErrLost)
	}
	sh, noise, err := startShell(in, out)
	if err != nil && ctx.Err() == nil {
		_ = session.Wait() // for stderr
		return nil, errors.New(strings.TrimSuffix("the login starts no shell: "+lastLine(append(noise, stderr...)), ": "))
	}
	if err != nil {
		return nil, err
	}
	sh.loginKey = used
	return sh, sh.checkMachine(n.MACs)
}

// firstBytes keeps the beginning of an output.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 4096-len(*b))]...)
	return len(p), nil
}

// quickAck acknowledges data at once. Without a terminal, sshd holds the second part of a reply back until the first part is
// acknowledged, and Linux would wait 40 ms for each call.
type quickAck struct{ *net.TCPConn }

func (c quickAck) Read(p []byte) (int, error) {
	n, err := c.TCPConn.Read(p)
	_ = sockopt.Control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) })
	return n, err
}
