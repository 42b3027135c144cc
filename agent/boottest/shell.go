package boottest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/node/filesync"
)

// keyFile has the private key of root, in the private directory.
const keyFile = "key"

// shell is a login as root.
type shell struct {
	client  *ssh.Client
	hostKey string
	timeout time.Duration
}

// dial logs in once. Only the machine is in the network, so dial accepts each host key. A check compares the key.
func (r *run) dial(ctx context.Context) (*shell, error) {
	key, err := ssh.ParsePrivateKey(r.Key)
	if err != nil {
		return nil, err
	}
	to := netip.AddrPortFrom(filesync.PresentAddress(r.head.view(), r.node), uint16(r.Port)).String()
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", to)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("no SSH server answers at %s", to)
	}
	if err != nil {
		return nil, fmt.Errorf("the machine does not answer at %s: check the network settings and the firewall of the image", to)
	}
	defer time.AfterFunc(time.Minute, func() { conn.Close() }).Stop()
	sh := &shell{timeout: r.timeout()}
	c, channels, requests, err := ssh.NewClientConn(conn, to, &ssh.ClientConfig{
		User: "root", Auth: []ssh.AuthMethod{ssh.PublicKeys(key)},
		HostKeyAlgorithms: []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256},
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			sh.hostKey = strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
			return nil
		},
	})
	if err != nil {
		mesh.Sleep(ctx, 6*time.Second) // sshd blocks an address whose logins fail more often
		return nil, err
	}
	sh.client = ssh.NewClient(c, channels, requests)
	return sh, nil
}

// begin separates the output of a script from the output of the login.
const begin = "luna-test-begin\n"

// run runs a script with /bin/sh, and returns the end of its output.
func (sh *shell) run(ctx context.Context, script string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, sh.timeout, fmt.Errorf("not done within %v", sh.timeout))
	defer cancel()
	defer context.AfterFunc(ctx, func() { sh.client.Close() })()
	session, err := sh.client.NewSession()
	if err != nil {
		return "", fmt.Errorf("the connection is lost: %w", err)
	}
	defer session.Close()
	var out, login tail
	session.Stdin = strings.NewReader("exec 2>&1; echo " + begin + "eval " + shellword.Quote(script) + " </dev/null\n")
	session.Stdout, session.Stderr = &out, &login
	err = session.Run("exec /bin/sh")
	before, text, began := strings.Cut(string(out), begin)
	switch {
	case ctx.Err() != nil:
		return text, context.Cause(ctx)
	case !began && len(out) < maxOutput:
		return "", fmt.Errorf("the login starts no shell: %s", strings.TrimSpace(before+string(login)))
	case !began:
		text = before
	}
	return strings.TrimSpace(text), err
}

const maxOutput = 256 << 10

// tail keeps the last maxOutput bytes.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-maxOutput):]
	return len(p), nil
}
