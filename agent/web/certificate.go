package web

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/clustervision/luna/internal/bounded"
)

// TLS returns a configuration that sends the certificate of the site to browsers. Heads, `luna` and other clients continue to
// receive the certificate of the cluster, which they verify: these clients connect to the name of the head or to an address. A
// browser connects to a name in the certificate of the site.
func (p *Page) TLS(cluster *tls.Config) *tls.Config {
	if p.Cert == "" {
		return cluster
	}
	c := cluster.Clone()
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		conf, err := cluster.GetConfigForClient(hello)
		if err != nil || hello.ServerName == "" || p.Leaf().VerifyHostname(hello.ServerName) == nil {
			return conf, err
		}
		cert, err := p.siteCertificate()
		if err != nil || cert.Leaf.VerifyHostname(hello.ServerName) != nil {
			return conf, nil //nolint:nilerr // the certificate of the cluster is better than no answer
		}
		conf = conf.Clone()
		conf.Certificates = []tls.Certificate{*cert}
		return conf, nil
	}
	return c
}

// siteCertificate reads the certificate of the site. Each connection of a browser reads the files again, so a renewed certificate
// needs no restart.
func (p *Page) siteCertificate() (*tls.Certificate, error) {
	cert, err := loadKeyPair(p.Cert, p.Key)
	if err == nil && p.Now().After(cert.Leaf.NotAfter) {
		err = fmt.Errorf("%s has expired", p.Cert)
	}
	if err != nil {
		err = fmt.Errorf("browsers do not receive the certificate of the site: %w", err)
	}
	p.Warn(err)
	return &cert, err
}

// maxPEM limits the file of a certificate or a key, in bytes.
const maxPEM = 1 << 20

// loadKeyPair is like [tls.LoadX509KeyPair], but refuses large files.
func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, errCert := readPEM(certFile)
	key, errKey := readPEM(keyFile)
	if err := cmp.Or(errCert, errKey); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readPEM(file string) ([]byte, error) {
	b, err := bounded.ReadFile(file, maxPEM)
	if errors.Is(err, bounded.ErrTooLong) {
		return nil, fmt.Errorf("%s is longer than %d MB: name a file in PEM format", file, maxPEM>>20)
	}
	return b, err
}

// siteName returns the name of the head in the certificate of the site, or "" without such a certificate. In the name of a
// wildcard certificate, the name of the head replaces the asterisk.
func (p *Page) siteName() string {
	if p.Cert == "" {
		return ""
	}
	cert, err := p.siteCertificate()
	if err != nil || len(cert.Leaf.DNSNames) == 0 {
		return ""
	}
	return strings.Replace(cert.Leaf.DNSNames[0], "*", p.Leaf().Subject.CommonName, 1)
}
