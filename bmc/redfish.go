package bmc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"

	"github.com/stmcginnis/gofish/schemas"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/sleep"
)

// This file has the HTTP requests of Redfish (DMTF DSP0266).

const (
	// DefaultRedfishPort is the TCP port of a [RedfishService] without a port.
	DefaultRedfishPort = 443

	maxAnswer    = 1 << 20 // bytes of the body of an answer
	maxHeader    = 64 << 10
	maxRedirects = 3
	maxText      = 200 // characters of a text from the BMC
	maxBusyPause = 3 * time.Second
)

// RedfishService lets [Do] use Redfish if a BMC does not work with IPMI.
type RedfishService struct {
	// Port is the TCP port for HTTPS. 0 stands for [DefaultRedfishPort].
	Port uint16
	// Last is the protocol of the last successful operation, or "". Last decides how long Redfish waits for IPMI.
	Last Protocol
	// Silence ends an operation if the BMC has answered neither protocol within the time. 0: only the context ends the wait.
	Silence time.Duration
	// System is the ID of the computer system of the machine. "": the only system that can boot. IPMI cannot
	// address a system, so a machine with an ID uses only Redfish.
	System string
	// Guard must be set.
	Guard Guard
}

// Guard decides whether a Redfish service gets a password. The caller of [Do] keeps the necessary state between operations.
type Guard interface {
	// Trust returns an error if the BMC may not have the certificate with the SHA-256 fingerprint.
	Trust(fingerprint string) error
	// Login calls try and returns its error, unless the BMC must not get the login at the moment. The error for such a login
	// wraps [ErrLogin], like the error of try for a refused login.
	Login(ctx context.Context, l Login, try func() error) error
}

// redfish is a session with a Redfish service, for a single operation.
type redfish struct {
	*wire
	op   Op
	root resource
	path string // of the computer system; "" before the search

	siblings []string // links of the other computer systems
}

// wire has the connection to a Redfish service, and the authentication.
type wire struct {
	target Target
	addr   netip.AddrPort
	client *http.Client

	answered atomic.Bool // the web server has answered a request

	mu          sync.Mutex
	fingerprint string // of the first connection; further connections must have the same certificate

	sessions, systems string  // links of the service root
	accepted          int     // index in Target.logins
	token, session    string  // with session authentication
	basic             *Login  // with basic authentication
	demand            *demand // of the BMC for a new password
}

// cipherSuites are the secure suites of Go, and the suites with an RSA key exchange, because older BMCs have no others.
var cipherSuites = sync.OnceValue(func() []uint16 {
	var ids []uint16
	for _, s := range tls.CipherSuites() {
		ids = append(ids, s.ID)
	}
	return append(ids, tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_RSA_WITH_AES_256_CBC_SHA, tls.TLS_RSA_WITH_AES_128_CBC_SHA)
})

func newRedfish(t Target, op Op) *redfish {
	w := &wire{target: t, addr: netip.AddrPortFrom(t.Addr.Addr(), cmp.Or(t.Redfish.Port, DefaultRedfishPort))}
	w.client = &http.Client{
		Transport: &http.Transport{ // without a proxy
			DialContext: (&net.Dialer{}).DialContext,
			TLSClientConfig: &tls.Config{
				InsecureSkipVerify: true, //nolint:gosec // BMCs sign their own certificates: see verify and Guard
				VerifyConnection:   w.verify,
				CipherSuites:       cipherSuites(),
				// The post-quantum keys would need a second packet for the first message, which old servers do not expect.
				CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521},
			},
			DisableCompression:     true, // compression changes the ETags of some BMCs
			MaxResponseHeaderBytes: maxHeader,
		},
		CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
			if !w.owns(next.URL) || next.Method != earlier[0].Method || len(earlier) > maxRedirects {
				return http.ErrUseLastResponse
			}
			return nil
		},
	}
	return &redfish{wire: w, op: op}
}

var errCertificate = errors.New("the certificate has changed during the operation")

// verify runs in each TLS handshake, before any request.
func (w *wire) verify(state tls.ConnectionState) error {
	sum := sha256.Sum256(state.PeerCertificates[0].Raw)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fingerprint = cmp.Or(w.fingerprint, hex.EncodeToString(sum[:])); w.fingerprint != hex.EncodeToString(sum[:]) {
		return errCertificate
	}
	return nil
}

func (w *wire) certificate() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fingerprint
}

// owns reports whether a URL belongs to the service.
func (w *wire) owns(u *url.URL) bool {
	host, err := netip.ParseAddr(u.Hostname())
	return err == nil && u.Scheme == "https" && u.User == nil && host == w.addr.Addr() &&
		cmp.Or(u.Port(), strconv.Itoa(DefaultRedfishPort)) == strconv.Itoa(int(w.addr.Port()))
}

// request is a request to a Redfish service.
type request struct {
	method, link string
	body         any
	header       map[string]string
	once         bool  // no repetition after a temporary error
	limit        int64 // bytes of the answer; 0 stands for maxAnswer
}

// failure is an answer with an error status.
type failure struct {
	status  int
	details *schemas.Error
	later   time.Duration // of the header Retry-After
	text    string
	demand  *demand
}

func (f *failure) Error() string { return f.text }

// says reports whether the ID of a message ends with one of the names.
func (f *failure) says(names ...string) bool {
	is := func(id string) bool { return slices.Contains(names, id[strings.LastIndexByte(id, '.')+1:]) }
	return is(f.details.Code) || slices.ContainsFunc(f.details.ExtendedInfos, func(i schemas.ErrExtendedInfo) bool { return is(i.MessageID) })
}

// message returns the explanation of the BMC.
func (f *failure) message() string {
	var texts []string
	for _, i := range f.details.ExtendedInfos {
		texts = append(texts, cmp.Or(i.Message, i.MessageID))
	}
	if len(texts) == 0 && f.details.Code != "" { // without a code, Message has the whole body
		return f.details.Message
	}
	return strings.Join(texts, " ")
}

// busy reports that the BMC has not executed the request, and wants the request again later. An iDRAC sends SYS518 or RAC0218.
func (f *failure) busy() bool {
	return f.status == http.StatusTooManyRequests || f.status == http.StatusServiceUnavailable && f.later > 0 ||
		f.says("SYS518", "RAC0218", "ServiceTemporarilyUnavailable", "SessionLimitExceeded", "CreateLimitReachedForResource")
}

// temporary reports whether a repetition of the request can have another result.
func temporary(err error) bool {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.busy() || f.status >= http.StatusInternalServerError && f.status != http.StatusNotImplemented
	}
	return errors.Is(err, errLost)
}

// statusOf returns the HTTP status of an error, or 0 for an error without an answer.
func statusOf(err error) int {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status
	}
	return 0
}

// send sends a request once. The body of the answer is in memory.
func (w *wire) send(ctx context.Context, r request) (*http.Response, error) {
	u, err := (&url.URL{Scheme: "https", Host: w.addr.String()}).Parse(r.link)
	if err != nil || r.link == "" || !w.owns(u) {
		return nil, fmt.Errorf("%s has the link %q, which does not lead to the same BMC", w.addr, printable(r.link))
	}
	var content []byte
	if r.body != nil {
		if content, err = json.Marshal(r.body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	if w.addr.Port() == DefaultRedfishPort {
		req.Host = strings.TrimSuffix(req.Host, ":443") // an iDRAC compares the header with its address
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("OData-Version", "4.0")
	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	for name, value := range r.header {
		req.Header.Set(name, value)
	}
	if w.token != "" {
		req.Header.Set("X-Auth-Token", w.token)
	} else if w.basic != nil {
		req.SetBasicAuth(w.basic.User, w.basic.Password)
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return nil, w.unreachable(ctx, err)
	}
	defer resp.Body.Close()
	w.answered.Store(true)
	limit := cmp.Or(r.limit, maxAnswer)
	switch content, err = bounded.ReadAll(resp.Body, limit); {
	case errors.Is(err, bounded.ErrTooLong):
		return nil, fmt.Errorf("the answer of %s for %s has more than %d bytes", w.addr, printable(u.Path), limit)
	case err != nil:
		return nil, w.unreachable(ctx, err)
	case resp.StatusCode/100 != 2:
		return nil, w.failed(r.method, u, resp, content)
	}
	resp.Body = io.NopCloser(bytes.NewReader(bytes.TrimPrefix(content, []byte("\ufeff"))))
	return resp, nil
}

// failed returns the error for an answer with an error status. The text has no password, also if the BMC repeats one.
func (w *wire) failed(method string, u *url.URL, resp *http.Response, content []byte) *failure {
	f := &failure{status: resp.StatusCode, later: retryAfter(resp), demand: demandIn(content)}
	f.details, _ = errors.AsType[*schemas.Error](schemas.ConstructError(resp.StatusCode, content))
	reason := f.message()
	if to := resp.Header.Get("Location"); resp.StatusCode/100 == 3 {
		reason = "Luna does not follow the redirect to " + to
	}
	f.text = strings.TrimSuffix(fmt.Sprintf("%s refuses %s %s with HTTP status %d: %s", w.addr, method, printable(u.Path), f.status, w.target.quote(reason)), ": ")
	return f
}

// retryAfter returns the pause that the BMC asks for, or 0.
func retryAfter(resp *http.Response) time.Duration {
	seconds, err := strconv.Atoi(resp.Header.Get("Retry-After"))
	if err != nil {
		return 0
	}
	return time.Duration(max(1, min(seconds, int(maxBusyPause/time.Second)))) * time.Second
}

// errLost is a request without an answer. A new attempt can work.
var errLost = errors.New("no answer")

var errTLS = errors.New("no connection with TLS 1.2 or later")

// unreachable returns the error for a request without an answer.
func (w *wire) unreachable(ctx context.Context, err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return interrupted(ctx)
	case errors.Is(err, errCertificate):
		return fmt.Errorf("%s: %w", w.addr, err)
	case ctx.Err() != nil && w.answered.Load():
		return fmt.Errorf("%w: %w from %s in time, after earlier answers: use a longer --timeout", ErrSlow, errLost, w.addr)
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w from %s: check the cable and the address", ErrNoAnswer, errLost, w.addr)
	case network != nil && network.Op == "remote error" && !w.answered.Load(): // an alert of TLS
	case w.certificate() != "": // the BMC has answered before
		return fmt.Errorf("%w: %w from %s: %s", ErrNoAnswer, errLost, w.addr, printable(err.Error()))
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w: %s refuses connections: check that this is the address of a BMC, and that Redfish is enabled", ErrNoAnswer, w.addr)
	case network != nil && network.Op == "dial":
		return fmt.Errorf("%w: %w: check the cable and the address", ErrNoAnswer, err)
	}
	return fmt.Errorf("%w: %w to %s: %s: check the TLS settings of the BMC, or update its firmware", ErrNoAnswer, errTLS, w.addr, printable(err.Error()))
}

// persist sends a request, and repeats the request while the BMC is busy. A POST can restart a machine or count as a failed
// login. So persist repeats a POST only if the BMC says that it has not executed the request.
func (w *wire) persist(ctx context.Context, r request) (*http.Response, error) {
	var previous error
	for pause := firstPause; ; pause = min(2*pause, maxBusyPause) {
		resp, err := w.send(ctx, r)
		f, answered := errors.AsType[*failure](err)
		switch {
		case err == nil:
			return resp, nil
		case r.once:
			return nil, err
		case errors.Is(ctx.Err(), context.DeadlineExceeded) && r.method != http.MethodPost:
			return nil, cmp.Or(previous, err)
		case answered && f.busy():
			pause = max(pause, f.later)
		case r.method == http.MethodPost, !temporary(err):
			return nil, err
		}
		if previous = err; sleep.For(ctx, pause) != nil {
			if errors.Is(ctx.Err(), context.Canceled) {
				return nil, interrupted(ctx)
			}
			return nil, err
		}
	}
}

// do sends a request within the session. If the session has expired, do logs in again. do waits for the task of a change.
func (w *wire) do(ctx context.Context, r request) (*http.Response, error) {
	resp, err := w.persist(ctx, r)
	if statusOf(err) == http.StatusUnauthorized && w.token != "" {
		w.logout()
		if err = w.loginAs(ctx, w.target.logins()[w.accepted]); err == nil {
			resp, err = w.persist(ctx, r)
		}
	}
	if f, ok := errors.AsType[*failure](err); ok && f.demand != nil {
		w.demand = cmp.Or(w.demand, f.demand)
		return nil, fmt.Errorf("%w: %s demands a new password for user %q: run `luna node bmc %s --setup`", ErrPrivilege, w.addr, w.target.logins()[w.accepted].User, w.target.Name)
	} else if ok && f.status == http.StatusForbidden {
		return nil, fmt.Errorf("%w: %w", ErrPrivilege, err)
	}
	if err == nil && resp.StatusCode == http.StatusAccepted && r.method != http.MethodGet {
		return w.await(ctx, r, resp)
	}
	return resp, err
}

// quote is like printable, and masks the passwords of the target.
func (t Target) quote(text string) string {
	for _, l := range t.logins() {
		if l.Password != "" {
			text = strings.ReplaceAll(text, l.Password, "********")
		}
	}
	return printable(text)
}

// printable returns a text of a BMC in one line of limited length.
func printable(text string) string {
	runes := []rune(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " "))
	return string(runes[:min(len(runes), maxText)])
}
