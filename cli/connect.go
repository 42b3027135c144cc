package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/inventory"
)

// apiPort is the default TCP port of the API of a head.
const apiPort = "7051"

// connect returns a client for the head in the options or the environment. The first request opens
// the connection.
func (a *app) connect(stderr io.Writer) (*api.Client, error) {
	server := a.serverName()
	socket, hosts, err := parseServer(server)
	if err != nil {
		return nil, err
	}
	t := &transport{http: &http.Transport{DisableCompression: true}, server: server, timeout: a.timeout, checked: new(atomic.Bool)}
	if a.debug {
		t.log = slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	client := &api.Client{HTTP: &http.Client{Transport: t}}
	if socket != "" {
		t.http.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return t.dialAgent(ctx, socket)
		}
		client.Base = api.SocketBase
		return client, nil
	}
	creds, err := a.credentials(stderr)
	if err != nil {
		return nil, err
	}
	t.http.DialTLSContext = dialFirst(hosts, creds.config(), stderr)
	client.Base = "https://" + hosts[0]
	return client, nil
}

// parseServer parses the address of a head: the path of a socket, or the host and port of one or
// more heads, separated by commas.
func parseServer(server string) (socket string, hosts []string, err error) {
	bad := usagef("argument --server: '%s' is not an address: give unix:///PATH or https://HOST[:%s], the latter also of several heads, with commas between them", server, apiPort)
	for address := range strings.SplitSeq(server, ",") {
		u, err := url.Parse(strings.TrimSpace(address))
		switch {
		case err != nil:
			return "", nil, bad
		case u.Scheme == "unix" && u.Host == "" && u.Path != "" && address == server:
			return u.Path, nil, nil
		case u.Scheme != "https" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "":
			return "", nil, bad
		case u.Port() == "":
			hosts = append(hosts, net.JoinHostPort(u.Hostname(), apiPort))
		default:
			hosts = append(hosts, u.Host)
		}
	}
	return "", hosts, nil
}

// dialTimeout is the timeout for a connection to a head if the list contains further heads.
const dialTimeout = 3 * time.Second

// dialFirst returns a dial function that tries the hosts in order and prints one warning for each
// host that does not answer.
func dialFirst(hosts []string, config *tls.Config, stderr io.Writer) func(context.Context, string, string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: netguard.Dialer(0), Config: config}
	warnings := make([]sync.Once, len(hosts))
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		for i, host := range hosts[:len(hosts)-1] {
			bounded, cancel := context.WithTimeout(ctx, dialTimeout)
			c, err := dialer.DialContext(bounded, network, host)
			cancel()
			if err == nil {
				return c, nil
			}
			if ctx.Err() != nil {
				return nil, err
			}
			warnings[i].Do(func() {
				fmt.Fprintf(stderr, "WARNING:luna:%s cannot be asked (%v): now %s is\n", host, err, hosts[i+1])
			})
		}
		return dialer.DialContext(ctx, network, hosts[len(hosts)-1])
	}
}

// serverName returns the address of the head or heads from the options or the environment.
func (a *app) serverName() string {
	if s := cmp.Or(a.server, os.Getenv("LUNA_SERVER")); s != "" {
		return s
	}
	if socket := os.Getenv("LUNA_SOCKET"); socket != "" { // the variable of the agent
		return "unix://" + socket
	}
	return DefaultServer
}

// local reports whether the head is on the local machine. A path then means the same file for the
// command and the head.
func (a *app) local() bool { return strings.HasPrefix(a.serverName(), "unix:") }

// transport adds a timeout to each request and explains network errors to administrators.
type transport struct {
	http    *http.Transport
	server  string
	timeout time.Duration // 0 means no timeout
	log     *slog.Logger  // nil without --debug
	// starting is the maximum time until the local agent opens its socket.
	starting time.Duration
	checked  *atomic.Bool     // see checkRelease
	warnings *requestWarnings // nil outside a session
}

// agentStart is the time that the first commands on a new head wait for the agent. Scripts run
// these commands directly after the start of the agent.
const agentStart = 10 * time.Second

// awaitAgent makes the requests of the command wait until the agent has started.
func (s *session) awaitAgent() { s.transport().starting = agentStart }

// dialAgent connects to the local agent.
func (t *transport) dialAgent(ctx context.Context, socket string) (net.Conn, error) {
	for deadline := time.Now().Add(t.starting); ; {
		c, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
		absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)
		if !absent || time.Now().After(deadline) {
			return c, err
		}
		if err := sleep.For(ctx, 50*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// RoundTrip sends a request. The timeout includes reading the body of the response.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := r.Context(), context.CancelFunc(func() {})
	if t.timeout > 0 {
		ctx, cancel = context.WithTimeout(r.Context(), t.timeout)
	}
	start := time.Now()
	r = r.WithContext(ctx)
	var resp *http.Response
	err := t.checkRelease(r)
	if err == nil {
		resp, err = t.http.RoundTrip(r)
	}
	if t.log != nil {
		status := ""
		if resp != nil {
			status = resp.Status
		}
		t.log.Debug("asked the head", "server", t.server, "method", r.Method, "path", r.URL.Path, "status", status, "took", time.Since(start), "error", err)
	}
	if err != nil {
		cancel()
		return nil, t.explain(r, err)
	}
	t.readWarnings(resp.Header)
	resp.Body = &boundBody{resp.Body, cancel}
	return resp, nil
}

func (t *transport) readWarnings(h http.Header) {
	if t.warnings == nil {
		return
	}
	for _, value := range h.Values(api.WarningHeader) {
		code, text, _ := strings.Cut(value, ": ")
		t.warnings.add(code, text)
	}
}

// boundBody cancels the context of the request when the body is closed.
type boundBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Write sends data after a change of the protocol: see [api.Client.OpenConsole].
func (b *boundBody) Write(data []byte) (int, error) {
	w, ok := b.ReadCloser.(io.Writer)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return w.Write(data)
}

func (b *boundBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// explain adds a possible solution to a network error.
func (t *transport) explain(r *http.Request, err error) error {
	path, local := strings.CutPrefix(t.server, "unix://")
	where := "on that head"
	if local {
		where = "here"
	}
	var untrusted *tls.CertificateVerificationError
	var name x509.HostnameError
	var alert tls.AlertError
	isChange := r.Method != http.MethodGet && !r.URL.Query().Has("dry_run")
	isClosed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	switch {
	case isClosed && isChange:
		return inventory.Errorf(inventory.KindUnknown, "", "", "the head closed the connection without an answer (%v): the change may have been made or not, so check `luna log` before you try again", err)
	case errors.Is(err, context.DeadlineExceeded) && isChange:
		return inventory.Errorf(inventory.KindUnknown, "", "", "timeout: no answer within %v: the change may have been made or not, so check `luna log` before you try again. A large change needs a longer --timeout", t.timeout)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("no answer within %v: does the agent have a problem? try `systemctl status luna` %s, or --timeout", t.timeout, where)
	case local && errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("the socket %s is accessible only for root: use sudo, or --server https://HEAD with a credential", path)
	case local && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)):
		return fmt.Errorf("no process listens on %s: is the agent running? try `systemctl status luna`", path)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w: is the agent running %s? try `systemctl status luna` there", err, where)
	case errors.As(err, &name):
		return fmt.Errorf("%w: use an address or a name that the certificate of the head contains", err)
	case errors.As(err, &untrusted):
		return fmt.Errorf("the certificate of the head belongs to a cluster without a credential on this machine (%w): create a credential with `luna credential add NAME --role ROLE` on a head of the cluster, as root", err)
	case errors.As(err, &alert):
		return fmt.Errorf("the head refuses the credential (%w): get one with `luna credential add NAME --role ROLE` on a head of its cluster, as root", err)
	}
	return err
}

// systemCredential is the path of the administrators' credential on a head.
const systemCredential = "/etc/luna/admin.pem" //nolint:gosec // G101: a path

// credentialFiles returns the files to search for credentials. explicit is true if the user named
// the file.
func (a *app) credentialFiles() (files []string, explicit bool) {
	if f := cmp.Or(a.credential, os.Getenv("LUNA_CREDENTIAL")); f != "" {
		return []string{f}, true
	}
	if home, err := os.UserHomeDir(); err == nil {
		files, _ = filepath.Glob(filepath.Join(home, ".luna", "*.pem")) // the pattern is well-formed
	}
	return append(files, systemCredential), false
}

// credentials reads all available credentials. A user may have credentials for several clusters.
func (a *app) credentials(stderr io.Writer) (*credentials, error) {
	files, explicit := a.credentialFiles()
	all := &credentials{roots: x509.NewCertPool()}
	for _, f := range files {
		err := all.read(f)
		switch {
		case err == nil:
		case explicit:
			return nil, fmt.Errorf("cannot use the credential %s: %w", f, err)
		case f == systemCredential && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)):
		default:
			fmt.Fprintf(stderr, "WARNING:luna:the credential %s is passed over: %v\n", f, err)
		}
	}
	if len(all.certs) == 0 {
		return nil, fmt.Errorf("a credential is needed for https and none is in ~/.luna or at %s: make one with `luna credential add NAME --role ROLE` on a head as root, and store it as ~/.luna/NAME.pem, mode 0600", systemCredential)
	}
	return all, nil
}
