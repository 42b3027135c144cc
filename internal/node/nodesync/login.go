package nodesync

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/crypto/ssh/knownhosts"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/install/nodefiles"
	"github.com/clustervision/luna/inventory"
)

// connectTimeout limits the wait for the first answer of a node, so that a node without power does not take the whole timeout.
const connectTimeout = 10 * time.Second

// Login has the keys with which a sync logs in as root, and the host keys that the user trusts.
type Login struct {
	keys       []ssh.Signer
	agent      net.Conn // nil: no ssh-agent
	knownHosts func() (ssh.HostKeyCallback, error)
	trustAll   bool // knownHosts counts for all nodes
}

// NewLogin loads the private keys in the given files. Without files, it takes the keys of ssh-agent and ~/.ssh/id_*.
// knownHosts, if not "", is a file with further host keys for all nodes. The caller must call Close.
func NewLogin(ctx context.Context, keyFiles []string, knownHosts string) (*Login, error) {
	l := &Login{trustAll: knownHosts != ""}
	home, err := os.UserHomeDir()
	if err != nil { // a service has no $HOME
		if u, err := user.Current(); err == nil {
			home = u.HomeDir
		}
	}
	l.knownHosts = sync.OnceValues(func() (ssh.HostKeyCallback, error) {
		files := slices.DeleteFunc([]string{filepath.Join(home, ".ssh/known_hosts"), "/etc/ssh/ssh_known_hosts"}, func(p string) bool {
			_, err := os.Stat(p)
			return err != nil
		})
		if l.trustAll {
			files = append(files, knownHosts)
		}
		return knownhosts.New(files...)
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

func (l *Login) loadKeys(ctx context.Context, files []string, home string) error {
	var held []ssh.Signer
	if conn, err := new(net.Dialer).DialContext(ctx, "unix", os.Getenv("SSH_AUTH_SOCK")); err == nil {
		l.agent = conn
		held, _ = agent.NewClient(conn).Signers() // as ssh, continue without the agent
	}
	for _, file := range files {
		key, err := readKey(file, held)
		if err != nil {
			return inventory.Errorf(inventory.KindInvalid, "", "", "cannot use the SSH key %s: %v", file, err)
		}
		l.keys = append(l.keys, key)
	}
	if len(files) > 0 {
		return nil
	}
	l.keys = held
	reasons := ""
	files, _ = filepath.Glob(filepath.Join(home, ".ssh/id_*"))
	for _, file := range slices.DeleteFunc(files, func(p string) bool { return strings.HasSuffix(p, ".pub") }) {
		if key, err := readKey(file, held); err != nil {
			reasons += fmt.Sprintf(". %s: %v", file, err)
		} else if find(l.keys, key.PublicKey()) == nil {
			l.keys = append(l.keys, key)
		}
	}
	if len(l.keys) == 0 {
		return inventory.Errorf(inventory.KindRefused, "", "", "no SSH key for the login on the nodes: ssh-agent has no key, and %s/.ssh has no usable key id_*%s", home, reasons)
	}
	return nil
}

// readKey reads a private key. A key with a passphrase must be among the keys that ssh-agent holds.
func readKey(file string, held []ssh.Signer) (ssh.Signer, error) {
	text, err := os.ReadFile(file)
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, e.Err
	}
	key, err := ssh.ParsePrivateKey(text)
	if locked, ok := errors.AsType[*ssh.PassphraseMissingError](err); ok {
		key = find(held, locked.PublicKey)
		if key == nil {
			return nil, errors.New("the key has a passphrase: load it with ssh-add")
		}
	} else if err != nil {
		return nil, fmt.Errorf("the file is no private key (%w)", err)
	}
	return key, nil
}

func find(keys []ssh.Signer, public ssh.PublicKey) ssh.Signer {
	for _, k := range keys {
		if public != nil && bytes.Equal(k.PublicKey().Marshal(), public.Marshal()) {
			return k
		}
	}
	return nil
}

// Close closes the connection to ssh-agent.
func (l *Login) Close() {
	if l.agent != nil {
		_ = l.agent.Close()
	}
}

// hostKeys returns the keys that a node may present.
func (l *Login) hostKeys(n NodeSetup, to netip.AddrPort) (keys []ssh.PublicKey, _ error) {
	for _, line := range n.HostKeys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
		if err != nil {
			return nil, fmt.Errorf("the head has sent an invalid host key: %w", err)
		}
		keys = append(keys, key)
	}
	if !n.ImageKeys && !l.trustAll {
		return keys, nil
	}
	check, err := l.knownHosts()
	if err != nil {
		return nil, fmt.Errorf("cannot read the known hosts: %w", err)
	}
	remote := net.TCPAddrFromAddrPort(to)
	for _, name := range []string{n.Name, n.Hostname, to.Addr().String()} {
		for _, port := range []int{int(to.Port()), DefaultPort} { // as ssh does
			host := net.JoinHostPort(name, strconv.Itoa(port))
			// The library lists the keys of a host only in the error for a wrong key.
			if wrong, ok := errors.AsType[*knownhosts.KeyError](check(host, remote, l.keys[0].PublicKey())); ok {
				for _, known := range wrong.Want {
					if check(host, remote, known.Key) == nil { // not revoked
						keys = append(keys, known.Key)
					}
				}
			}
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the host key is unknown: the node has the key of its osimage, so add that key to ~/.ssh/known_hosts")
	}
	return keys, nil
}

var errHostKey = errors.New("the host key is not the known one: reboot the node, or name a file with its key in --known-hosts")

// config returns the configuration for a node with one of the given host keys. used receives the key of the login.
func (l *Login) config(hostKeys []ssh.PublicKey, used *string) *ssh.ClientConfig {
	c := &ssh.ClientConfig{User: "root", Auth: []ssh.AuthMethod{ssh.PublicKeys(watch(l.keys, used)...)}}
	c.HostKeyCallback = func(_ string, _ net.Addr, key ssh.PublicKey) error {
		if !slices.ContainsFunc(hostKeys, func(k ssh.PublicKey) bool { return bytes.Equal(k.Marshal(), key.Marshal()) }) {
			return errHostKey
		}
		return nil
	}
	for _, key := range hostKeys { // otherwise the node may present a key of another type
		if key.Type() == ssh.KeyAlgoRSA {
			c.HostKeyAlgorithms = append(c.HostKeyAlgorithms, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		} else {
			c.HostKeyAlgorithms = append(c.HostKeyAlgorithms, key.Type())
		}
	}
	return c
}

// open starts a shell on a node. The connection ends with ctx. The errors have no addresses, so equal errors of nodes can be folded.
func (l *Login) open(ctx context.Context, n NodeSetup, r SyncRequest) (*shell, error) {
	if !n.Address.IsValid() {
		return nil, errors.New("the node has no address")
	}
	to := netip.AddrPortFrom(n.Address, uint16(r.Port))
	hostKeys, err := l.hostKeys(n, to)
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialTCP(ctx, "tcp", netip.AddrPort{}, to)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return nil, fmt.Errorf("port %d: %w", r.Port, errno)
	} else if err != nil {
		return nil, fmt.Errorf("port %d: no answer", r.Port)
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	var used string
	c, channels, requests, err := ssh.NewClientConn(quickAck{conn}, to.String(), l.config(hostKeys, &used))
	if err != nil {
		return nil, loginError(err)
	}
	session, err := ssh.NewClient(c, channels, requests).NewSession()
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
	sh.loginKey = used
	return sh, err
}

func loginError(err error) error {
	text := err.Error()
	negotiation, failed := errors.AsType[*ssh.AlgorithmNegotiationError](err)
	switch _, broken := errors.AsType[*net.OpError](err); {
	case errors.Is(err, errHostKey) || failed && negotiation.What == "host key":
		return errHostKey
	case strings.Contains(text, "unable to authenticate"): // the library has no types for these errors
		return errors.New("root cannot log in with your SSH keys: use -i, or add your key with `luna account set root ssh_keys+=@FILE`. Then sync from a head that can log in, or reboot the node")
	case strings.Contains(text, "Too many authentication failures"):
		return errors.New("the node refuses to try so many SSH keys: select a key with -i")
	case broken || strings.HasSuffix(text, "EOF"):
		return fmt.Errorf("log in: %w", nodefiles.ErrLost)
	}
	return err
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
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) })
	}
	return n, err
}
