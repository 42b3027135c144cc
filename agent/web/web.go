// Package web serves the web page of a head. The page only reads: a link of `luna web` gives a browser the role reader, for the
// requests of the page.
package web

import (
	"crypto/x509"
	"embed"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

//go:embed static
var static embed.FS

// Options connect the page with the head.
type Options struct {
	View    func() *inventory.Inventory
	Now     func() time.Time
	Leaf    func() *x509.Certificate // certificate of the head, signed by the cluster
	Address string                   // host and port of the API
	// Cert and Key are the files with a certificate of the site for browsers: see [Page.TLS].
	Cert, Key string
	// Warn is called with the result whenever the files are read.
	Warn func(error)
}

// Page serves the files of the web page, and creates and checks links.
type Page struct {
	Options
	reads *http.ServeMux // matches the requests that a link permits
	files http.Handler
}

// requests are the requests that a link permits, all with the method GET.
var requests = []string{
	"/v1/overview", "/v1/status", "/v1/why", "/v1/events", "/v1/nodes/{name}", "/v1/states", "/v1/osimages", "/v1/machines", "/v1/log",
	"/v1/nodes/{name}/overview", "/v1/overview/nodes",
}

// New returns a Page.
func New(o Options) *Page {
	p := &Page{Options: o, reads: http.NewServeMux()}
	for _, path := range requests {
		p.reads.Handle(path, http.NotFoundHandler())
	}
	files, _ := fs.Sub(static, "static") // the path is valid
	p.files = http.FileServerFS(files)
	if o.Cert != "" {
		_, _ = p.siteCertificate() // Warn reports the error
	}
	return p
}

// headers allow only scripts and styles from the files of the page, and no display in a frame.
var headers = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
	"Cross-Origin-Opener-Policy": "same-origin",
	"X-Content-Type-Options":     "nosniff",
	"Referrer-Policy":            "no-referrer",
	"Cache-Control":              "no-cache", // after an upgrade, browsers load the new files
}

// Handler serves the page, and passes the requests of the API to next.
func (p *Page) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/") || r.URL.Path == "/metrics" {
			next.ServeHTTP(w, r)
			return
		}
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		switch {
		case r.Method == http.MethodPost && r.URL.Path == "/session":
			p.begin(w, r)
		case r.Method == http.MethodGet:
			p.files.ServeHTTP(w, r)
		default:
			http.Error(w, "the web page only reads", http.StatusMethodNotAllowed)
		}
	})
}

// cookie is the name of the cookie with the key. Browsers accept the prefix __Host- only for cookies that no other host can set.
const cookie = "__Host-luna"

// begin stores the key of a link in a cookie. Scripts cannot read the cookie, and requests of other sites do not contain the cookie.
func (p *Page) begin(w http.ResponseWriter, r *http.Request) {
	text := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	k, err := p.check(text)
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookie, Value: text, Path: "/", Expires: k.expires, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	w.WriteHeader(http.StatusNoContent)
}

// check returns the content of a key, or the reason why the key is not accepted.
func (p *Page) check(text string) (key, error) {
	inv := p.View()
	c, ok := inv.Cluster()
	if !ok {
		return key{}, errKeyWrong
	}
	k, err := parseKey(&c.Secrets, text)
	switch {
	case err != nil:
		return k, err
	case p.Now().After(k.expires):
		return k, errKeyExpired
	case k.credential == 0:
		return k, nil
	}
	for c := range inv.Credentials() {
		if c.ID == k.credential && !c.Outdated && p.Now().Before(c.Expires) {
			return k, nil
		}
	}
	return k, errKeyRevoked
}

// Caller returns the sender of a request with a cookie of the page. Ok is false if the request has no cookie, or a client
// certificate, which has precedence.
func (p *Page) Caller(r *http.Request) (c api.Caller, ok bool) {
	sent, err := r.Cookie(cookie)
	if err != nil || r.TLS == nil || len(r.TLS.PeerCertificates) > 0 {
		return c, false
	}
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	c = api.Caller{Name: "web page", From: from, IsWebPage: true}
	_, err = p.check(sent.Value)
	_, permitted := p.reads.Handler(r)
	switch {
	case err != nil:
		c.Refusal = inventory.Errorf(inventory.KindDenied, "", "", "%v: create a new link with `luna web`", err)
	case r.Method != http.MethodGet || permitted == "":
		c.Refusal = inventory.Errorf(inventory.KindDenied, "", "", "a link of `luna web` permits only the requests of the web page")
	default:
		c.Role = api.RoleReader
	}
	return c, true
}

// WebLink returns a link for the user. A link of a user with a credential is valid until the credential is revoked.
func (p *Page) WebLink(by api.Caller) (api.WebLink, error) {
	inv := p.View()
	c, ok := inv.Cluster()
	if !ok {
		return api.WebLink{}, inventory.NotFound("cluster", "general")
	}
	k := key{expires: p.Now().Add(Lifetime).UTC().Truncate(time.Second)}
	if by.Role != api.RoleLocal {
		for c := range inv.Credentials() {
			if c.Name == by.Name && !c.Outdated && p.Now().Before(c.Expires) {
				k.credential = c.ID
			}
		}
		if k.credential == 0 {
			return api.WebLink{}, inventory.Errorf(inventory.KindDenied, "credential", by.Name, "the credential of '%s' has expired or was revoked", by.Name)
		}
	}
	host, fingerprint := p.Address, fmt.Sprintf("% X", pki.Fingerprint(p.Leaf()))
	if name := p.siteName(); name != "" {
		_, port, _ := net.SplitHostPort(p.Address)
		host, fingerprint = net.JoinHostPort(name, port), ""
	}
	return api.WebLink{
		URL: "https://" + host + "/#key=" + k.encode(&c.Secrets), Expires: k.expires,
		Fingerprint: strings.ReplaceAll(fingerprint, " ", ":"),
	}, nil
}
