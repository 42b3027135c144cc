package web

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/inventory"
)

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// TestKey encodes and decodes a key, and verifies that parseKey refuses a changed key.
func TestKey(t *testing.T) {
	secrets := &inventory.Secrets{BootKey: []byte(strings.Repeat("k", 32))}
	k := key{time.Unix(1800000000, 0), 17}
	text := k.encode(secrets)
	if got, err := parseKey(secrets, text); err != nil || got != k {
		t.Errorf("got %v %v, want %v", got, err, k)
	}
	for i := range text {
		changed := text[:i] + string(text[i]^1) + text[i+1:]
		if _, err := parseKey(secrets, changed); !errors.Is(err, errKeyWrong) {
			t.Errorf("the key is accepted with a different character %d: %v", i, err)
		}
	}
	for name, s := range map[string]*inventory.Secrets{"another cluster": {BootKey: []byte(strings.Repeat("x", 32))}, "no cluster": {}} {
		if _, err := parseKey(s, text); !errors.Is(err, errKeyWrong) {
			t.Errorf("%s accepts the key: %v", name, err)
		}
	}
}

// headCertificate returns the certificate of head h1, signed by a new cluster.
func headCertificate(t *testing.T) tls.Certificate {
	t.Helper()
	ca := must[*pki.Authority](t)(pki.NewAuthority("0123", time.Now()))
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	_, csr, err := pki.Request(key, "h1")
	if err != nil {
		t.Fatal(err)
	}
	cert := must[string](t)(ca.Sign(csr, "h1", pki.Head, []netip.Addr{netip.MustParseAddr("10.30.255.254")}, time.Now(), pki.HeadLife))
	return must[tls.Certificate](t)(tls.X509KeyPair([]byte(cert), []byte(must[string](t)(pki.KeyPEM(key)))))
}

// writeSiteCertificate writes a certificate for the names, and the private key.
func writeSiteCertificate(t *testing.T, certFile, keyFile string, end time.Time, names ...string) {
	t.Helper()
	key := must[*ecdsa.PrivateKey](t)(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "site"}, DNSNames: names, NotBefore: time.Now().Add(-time.Hour), NotAfter: end,
	}
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	for file, b := range map[string]*pem.Block{
		certFile: {Type: "CERTIFICATE", Bytes: der},
		keyFile:  {Type: "PRIVATE KEY", Bytes: must[[]byte](t)(x509.MarshalPKCS8PrivateKey(key))},
	} {
		if err := os.WriteFile(file, pem.EncodeToMemory(b), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCertificateForBrowsers verifies which clients receive the certificate of the site.
func TestCertificateForBrowsers(t *testing.T) {
	head, dir := headCertificate(t), t.TempDir()
	var warning error
	o := Options{
		Cert: filepath.Join(dir, "crt"), Key: filepath.Join(dir, "key"), Now: time.Now, Address: "10.30.255.254:7051",
		Leaf: func() *x509.Certificate { return head.Leaf }, Warn: func(err error) { warning = err },
	}
	p := New(o)
	if warning == nil {
		t.Error("no warning about missing files")
	}
	conf := p.TLS(&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: []tls.Certificate{head}}, nil
	}})
	check := func(sni, want string) {
		t.Helper()
		if got := serverOf(t, conf, sni); got != want {
			t.Errorf("a client of '%s' receives the certificate of %s, want %s", sni, got, want)
		}
	}
	check("h1.example.org", "h1")
	writeSiteCertificate(t, o.Cert, o.Key, time.Now().Add(time.Hour), "*.example.org")
	check("h1.example.org", "site")
	check("h1", "h1") // the name in the certificate of the cluster
	check("", "h1")   // an address
	check("h1.example.com", "h1")
	if name := p.siteName(); name != "h1.example.org" || warning != nil {
		t.Errorf("the name of the head is '%s', warning %v", name, warning)
	}
	writeSiteCertificate(t, o.Cert, o.Key, time.Now().Add(-time.Minute), "*.example.org")
	check("h1.example.org", "h1")
	if warning == nil || !strings.Contains(warning.Error(), "has expired") {
		t.Errorf("the warning about an expired certificate is %v", warning)
	}
	o.Key = "/dev/zero"
	if New(o); warning == nil || !strings.Contains(warning.Error(), "/dev/zero is longer than 1 MB") {
		t.Errorf("the warning about an endless file is %v", warning)
	}
}

// serverOf returns the common name of the server's certificate for a client that connects to a name.
func serverOf(t *testing.T, conf *tls.Config, sni string) string {
	t.Helper()
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	go tls.Server(a, conf).HandshakeContext(t.Context())
	c := tls.Client(b, &tls.Config{ServerName: sni, InsecureSkipVerify: true})
	if err := c.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c.ConnectionState().PeerCertificates[0].Subject.CommonName
}
