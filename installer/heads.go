package installer

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/plan"
)

const (
	// dialTimeout is short, because a failed head does not answer and every other head can take its place.
	dialTimeout = 2 * time.Second
	// planTimeout is the timeout of the first request for a plan. If no head answers, the timeout doubles up to
	// maxPlanTimeout: a head may be slow while a whole cluster boots.
	planTimeout    = 5 * time.Second
	maxPlanTimeout = 60 * time.Second
	reportTimeout  = 5 * time.Second
	// maxPlan is the maximum size of a plan in bytes. Usual plans have some tens of kilobytes.
	maxPlan = 64 << 20
	// clusterCA has the certificates of the cluster's authority, in the initrd.
	clusterCA = "/etc/luna/ca.pem"
)

// errRefused is wrapped by the error of a head that does not accept the boot token or the name of the node.
var errRefused = errors.New("the head refuses this boot")

// heads sends the requests of a node to the heads. It is safe for concurrent use.
type heads struct {
	node, token string
	scheme      string
	client      *http.Client

	mu    sync.Mutex
	addrs []string // "address:port", in the order for the next request
}

func newHeads(b Boot) *heads {
	scheme := "http"
	if b.HTTPS {
		scheme = "https"
	}
	return &heads{
		node: b.Node, token: b.Token, addrs: b.Heads, scheme: scheme,
		client: &http.Client{Transport: &http.Transport{ // without a proxy
			DialContext:         dialAsRoot,
			TLSClientConfig:     tlsConfig(),
			MaxIdleConnsPerHost: 1,
			IdleConnTimeout:     30 * time.Second,
		}},
	}
}

// dialAsRoot connects from a port below 1024, because heads accept boot tokens only from these ports: an ordinary user
// cannot use them. A process without root privileges connects from any port, and gets an error from the head.
func dialAsRoot(ctx context.Context, network, address string) (conn net.Conn, err error) {
	// Some network cards send packets for the ports 623 and 664 to their BMC (ASF 2.0 §3.2).
	const first, ports = 665, portMin - 665
	start := rand.IntN(ports)
	for i := range ports {
		dialer := net.Dialer{Timeout: dialTimeout, LocalAddr: &net.TCPAddr{Port: first + (start+i)%ports}}
		conn, err = dialer.DialContext(ctx, network, address)
		if !errors.Is(err, unix.EADDRINUSE) && !errors.Is(err, unix.EADDRNOTAVAIL) {
			break
		}
	}
	if errors.Is(err, unix.EACCES) {
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	}
	return conn, err
}

// tlsConfig trusts the cluster's authority, and the authorities of the image, because a site may use its own proxy.
func tlsConfig() *tls.Config {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if pem, err := os.ReadFile(clusterCA); err == nil {
		roots.AppendCertsFromPEM(pem)
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// list returns the addresses of the heads.
func (h *heads) list() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.addrs)
}

// prefer moves these heads to the front. Older addresses stay at the end.
func (h *heads) prefer(addrs ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(h.addrs), func(a string) bool { return slices.Contains(addrs, a) })
	h.addrs = append(slices.Clone(addrs), rest...)
}

// postpone moves heads to the end of the list. The remaining heads keep the order of the plan, so a rack still uses a single head.
func (h *heads) postpone(addrs []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(h.addrs), func(a string) bool { return slices.Contains(addrs, a) })
	h.addrs = slices.Concat(rest, addrs)
}

// walk calls ask for each head until ask returns nil. It returns the errors of all heads in one line.
func (h *heads) walk(ctx context.Context, ask func(head string) error) (err error) {
	list := h.list()
	for i, head := range list {
		headErr := ask(head)
		if headErr == nil {
			h.postpone(list[:i])
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		headErr = fmt.Errorf("head %s: %w", head, headErr)
		if err != nil {
			headErr = fmt.Errorf("%w; %w", err, headErr)
		}
		err = headErr
	}
	return err
}

// plan returns the plan for a version of the image, or for the newest version if version is "". tag is the tag of an
// earlier plan: if the plan has not changed, plan returns the zero value.
func (h *heads) plan(ctx context.Context, version, tag string, timeout time.Duration) (p plan.Plan, newTag string, err error) {
	err = h.walk(ctx, func(head string) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		body, got, err := h.do(ctx, head, request{method: http.MethodGet, path: "/plan", version: version, tag: tag})
		if err != nil || body == nil {
			return err
		}
		newTag = got
		p, err = parsePlan(body, h.node)
		return err
	})
	return p, newTag, err
}

// report sends a report to one head, and the report of a success to two heads. A head collects reports for a moment before
// they are replicated, and loses them if it fails. A later report replaces a lost one, but the success is the last report.
func (h *heads) report(ctx context.Context, r plan.Report) error {
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}
	sent, want := 0, 1
	if r.Stage == plan.StageSuccess {
		want = 2
	}
	err = h.walk(ctx, func(head string) error {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()
		if _, _, err := h.do(ctx, head, request{method: http.MethodPost, path: "/status", body: body}); err != nil {
			return err
		}
		if sent++; sent < want {
			return errors.New("continue with the next head")
		}
		return nil
	})
	if sent > 0 && ctx.Err() == nil {
		return nil
	}
	return err
}

// request is a request to a head.
type request struct {
	method, path string
	version      string // of the image; "" for the newest
	tag          string // ETag of a known answer
	body         []byte // JSON
}

// do sends a request and returns the body and the ETag of the answer. For a known answer the body is nil.
func (h *heads) do(ctx context.Context, head string, r request) (body []byte, tag string, err error) {
	query := url.Values{"node": {h.node}}
	if r.version != "" {
		query.Set("version", r.version)
	}
	u := url.URL{Scheme: h.scheme, Host: head, Path: r.path, RawQuery: query.Encode()}
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), bytes.NewReader(r.body))
	if err != nil {
		return nil, "", err
	}
	req.Header.Set("User-Agent", plan.InstallerMark)
	if r.tag != "" {
		req.Header.Set("If-None-Match", r.tag)
	}
	if h.token != "" {
		req.Header.Set("Authorization", "Bearer "+h.token)
	}
	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := h.client.Do(req)
	if err != nil {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // without the URL, because the line would be too long
		}
		return nil, "", err
	}
	defer resp.Body.Close()
	data, err := bounded.ReadAll(resp.Body, maxPlan)
	switch {
	case resp.StatusCode == http.StatusNotModified:
		return nil, r.tag, nil
	case resp.StatusCode/100 != 2:
		line, _, _ := strings.Cut(strings.TrimSpace(string(data)), "\n")
		err := fmt.Errorf("%s %s: %s: %.200s", r.method, r.path, resp.Status, line)
		if resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusUnauthorized {
			err = fmt.Errorf("%w: %w", errRefused, err)
		}
		return nil, "", err
	case errors.Is(err, bounded.ErrTooLong):
		return nil, "", fmt.Errorf("%s %s: the answer is larger than %d bytes", r.method, r.path, maxPlan)
	case err != nil:
		return nil, "", fmt.Errorf("%s %s: the answer ended after %d bytes: %w", r.method, r.path, len(data), err)
	}
	return data, resp.Header.Get("ETag"), nil
}
