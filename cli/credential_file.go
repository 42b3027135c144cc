package cli

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/internal/textfile"
)

// maxCredential limits a credential and a join token, in bytes.
const maxCredential = 1 << 20

// credentials has the credentials of a user for one or more clusters. A credential is a PEM file
// with the CA certificate of the cluster, the certificate of the user, and the private key.
type credentials struct {
	roots *x509.CertPool
	certs []tls.Certificate
}

// read adds the credential in a file.
func (c *credentials) read(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := input.ReadUpTo(f, file, maxCredential)
	if err != nil {
		return err
	}
	if b, err = textfile.Read("the file", b); err != nil {
		return err
	}
	var cas []*x509.Certificate
	var chain, key []byte
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			key = append(key, pem.EncodeToMemory(block)...)
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return err
		}
		if cert.IsCA {
			cas = append(cas, cert)
		} else {
			chain = append(chain, pem.EncodeToMemory(block)...)
		}
	}
	if len(cas) == 0 {
		return errors.New("there is no CA certificate in it")
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return fmt.Errorf("it does not hold a certificate with its key: %w", err)
	}
	for _, ca := range cas {
		c.roots.AddCert(ca)
	}
	c.certs = append(c.certs, cert)
	return nil
}

// config returns a TLS configuration that trusts the heads of all clusters in the credentials.
// Each head receives the credential for its own cluster.
func (c *credentials) config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		RootCAs:    c.roots,
		GetClientCertificate: func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			for i := range c.certs {
				if request.SupportsCertificate(&c.certs[i]) == nil {
					return &c.certs[i], nil
				}
			}
			return &tls.Certificate{}, nil // the head returns the error
		},
	}
}

// keepCredential stores a credential in ~/.luna, where commands find the file, and returns the
// path.
func keepCredential(cluster, credential string) (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(home, ".luna")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(dir, cluster+".pem")
	return file, atomicfile.Replace(file, []byte(credential), 0o600)
}

// keepCredential stores the credential of the first administrator and prints the path.
func (s *session) keepCredential(cluster, credential string) {
	file, err := keepCredential(cluster, credential)
	if err != nil {
		s.warn("the admin credential could not be stored: %v; make another with `luna credential add NAME --role admin`", err)
		return
	}
	s.note("the admin credential, for luna on any machine, is in %s", file)
}
