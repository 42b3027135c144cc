package oci

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"golang.org/x/net/http/httpproxy"
)

const (
	connectTimeout = 15 * time.Second
	// silenceTimeout ends a download if the server sends nothing. A registry that is a cache may load a layer first.
	silenceTimeout = 5 * time.Minute
)

// registry is the store of one repository.
type registry struct {
	ctx        context.Context
	puller     *remote.Puller
	client     *http.Client // for blobs, because the puller cannot request a range
	repository name.Repository
}

// connect logs in to the registry of a repository.
func connect(ctx context.Context, repository name.Repository, login authn.Authenticator, t http.RoundTripper) (registry, error) {
	authorized, err := retry(ctx, isTemporary, func() (http.RoundTripper, error) {
		return transport.NewWithContext(ctx, repository.Registry, login, transport.NewUserAgent(t, "luna"), []string{repository.Scope(transport.PullScope)})
	})
	if err != nil {
		return registry{}, err
	}
	puller, err := remote.NewPuller(remote.WithTransport(authorized))
	return registry{ctx, puller, &http.Client{Transport: authorized, CheckRedirect: checkRedirect}, repository}, err
}

func (r registry) get(ref name.Reference) (*remote.Descriptor, error) {
	return retry(r.ctx, isTemporary, func() (*remote.Descriptor, error) { return r.puller.Get(r.ctx, ref) })
}

func (r registry) manifest(h v1.Hash) (io.ReadCloser, error) {
	d, err := r.get(r.repository.Digest(h.String()))
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(d.Manifest)), nil
}

func (r registry) blob(h v1.Hash) (io.ReadCloser, error) {
	u := url.URL{Scheme: r.repository.Scheme(), Host: r.repository.RegistryStr(), Path: "/v2/" + r.repository.RepositoryStr() + "/blobs/" + h.String()}
	ctx, cancel := context.WithCancel(r.ctx)
	return &resumer{ctx: ctx, cancel: cancel, client: r.client, url: u.String()}, nil
}

// fromRegistry opens an image in a registry.
func (i *Image) fromRegistry(ctx context.Context, s Source, a Access, platform v1.Platform) error {
	ref, err := s.reference(name.Insecure) // the transport decides about plain HTTP
	if err != nil {
		return err
	}
	host := ref.Context().RegistryStr()
	if !a.allowsHTTP(host) {
		ref, _ = s.reference() // parsed above
	}
	t := &transports{access: a, byHost: map[string]*http.Transport{}}
	ctx, cancel := context.WithCancel(ctx)
	i.close = func() { cancel(); t.close() }
	login := authn.Anonymous
	if a.Username != "" || a.Token != "" {
		login = authn.FromConfig(authn.AuthConfig{Username: a.Username, Password: a.Password, IdentityToken: a.Token})
	}
	r, err := connect(ctx, ref.Context(), login, t)
	if err != nil {
		return a.explain(host, err)
	}
	top, err := r.get(ref)
	if err != nil {
		return a.explain(host, err)
	}
	var d document
	if _, err := decode(bytes.NewReader(top.Manifest), &d); err != nil {
		return fmt.Errorf("read the manifest: %w", err)
	}
	i.Digest = top.Digest.String()
	return i.follow(r, d, platform)
}

// explain adds the remedy to the error of the first request.
func (a Access) explain(host string, err error) error {
	status := statusOf(err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, unreachable := errors.AsType[*net.OpError](err)
	switch denied := status == http.StatusUnauthorized || status == http.StatusForbidden; {
	case denied && a.Username == "" && a.Token == "":
		return fmt.Errorf("%s needs a login, or has no such image: run podman login or docker login, or use --username (%w)", host, err)
	case denied:
		return fmt.Errorf("%s refuses the user '%s', or has no such image: check the password and the name of the image (%w)", host, a.Username, err)
	case status == http.StatusNotFound:
		return fmt.Errorf("%s has no such image: check the name and the tag (%w)", host, err)
	case untrusted:
		return fmt.Errorf("the certificate of %[1]s is not trusted: copy the certificate of its authority to /etc/containers/certs.d/%[1]s/ca.crt (%[2]w)", host, err)
	case errors.Is(err, http.ErrSchemeMismatch) && !a.allowsHTTP(host):
		return fmt.Errorf("%s does not speak HTTPS: allow plain HTTP with --insecure", host)
	case unreachable:
		return fmt.Errorf("the head cannot reach %s: check the name, and HTTPS_PROXY and NO_PROXY (%w)", host, err)
	}
	return err
}

// allowsHTTP reports whether a host, with or without a port, may be asked without TLS.
func (a Access) allowsHTTP(host string) bool {
	host = (&url.URL{Host: host}).Hostname()
	address, _ := netip.ParseAddr(host)
	return a.Insecure || host == "localhost" || address.IsLoopback()
}

// transports has a transport for each host, because certificates belong to hosts. A registry can redirect to other hosts
// for tokens and layers.
type transports struct {
	access Access

	mu     sync.Mutex
	first  string // the host of the registry
	byHost map[string]*http.Transport
}

func (t *transports) RoundTrip(r *http.Request) (*http.Response, error) {
	// go-containerregistry also tries plain HTTP with all private addresses.
	if r.URL.Scheme != "https" && !t.access.allowsHTTP(r.URL.Host) {
		return nil, errors.New("plain HTTP needs --insecure")
	}
	next, err := t.of(r.URL.Host)
	if err != nil {
		return nil, err
	}
	answer, err := next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if err := checkBusy(answer); err != nil {
		answer.Body.Close()
		return nil, err
	}
	return answer, nil
}

func (t *transports) of(host string) (*http.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.byHost[host]; ok {
		return known, nil
	}
	t.first = cmp.Or(t.first, host)
	config, err := t.access.tlsConfig(t.first, host)
	if err != nil {
		return nil, err
	}
	proxies := &httpproxy.Config{HTTPSProxy: t.access.HTTPSProxy, HTTPProxy: t.access.HTTPProxy, NoProxy: t.access.NoProxy}
	if *proxies == (httpproxy.Config{}) {
		proxies = httpproxy.FromEnvironment()
	}
	proxy := proxies.ProxyFunc()
	t.byHost[host] = &http.Transport{
		Proxy:           func(r *http.Request) (*url.URL, error) { return proxy(r.URL) },
		TLSClientConfig: config, TLSHandshakeTimeout: connectTimeout, DisableCompression: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return impatientConn{c}, nil
		},
	}
	return t.byHost[host], nil
}

func (t *transports) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, each := range t.byHost {
		each.CloseIdleConnections()
	}
}

// impatientConn is a connection whose reads fail after silenceTimeout.
type impatientConn struct{ net.Conn }

func (c impatientConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(silenceTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}
