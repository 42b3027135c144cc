package identity

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/inventory"
)

// Trust has the certificate of the local head and the accepted authorities, as TLS configurations. A Trust
// never changes: after a change of the keys, a new Trust replaces the old Trust.
type Trust struct {
	Step uint64            // last completed step of a key rotation
	Key  string            // fingerprint of this head's public key
	Leaf *x509.Certificate // of the local head

	Heads *tls.Config // for connections from and to remote heads
	API   *tls.Config // for the API: people and heads
	Nodes *tls.Config // for nodes, which have no certificates
}

// NewTrust returns the Trust for an identity and the keys of the cluster. The keys are empty if this
// head does not know them yet.
func NewTrust(id *Identity, keys *inventory.Secrets) (*Trust, error) {
	cert, err := tls.X509KeyPair([]byte(id.Certificate+id.CA), []byte(id.Key))
	if err != nil {
		return nil, fmt.Errorf("%w: its certificate: %w", ErrDamaged, err)
	}
	t := &Trust{Step: keys.Trust.Step, Leaf: cert.Leaf}
	if t.Key, err = pki.KeyFingerprint(cert.Leaf.PublicKey); err != nil {
		return nil, err
	}
	pool, err := authorities(id, keys)
	if err != nil {
		return nil, err
	}
	certificates := []tls.Certificate{cert}
	for _, former := range keys.Trust.Former {
		signed := *id
		if err := signed.Sign(&former, pki.HeadLife); err != nil {
			return nil, err
		}
		c, err := tls.X509KeyPair([]byte(signed.Certificate+signed.CA), []byte(signed.Key))
		if err != nil {
			return nil, err
		}
		certificates = append(certificates, c)
	}
	t.Heads = &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: certificates[:1], RootCAs: pool, ClientCAs: pool,
		SessionTicketsDisabled: true, // a resumed session does not check the certificate again
		GetClientCertificate: func(server *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			for i := range certificates {
				if server.SupportsCertificate(&certificates[i]) == nil {
					return &certificates[i], nil
				}
			}
			return &certificates[0], nil
		},
	}
	t.API = t.Heads.Clone()
	t.API.ClientAuth = tls.VerifyClientCertIfGiven // a head that joins has no certificate yet
	t.API.NextProtos = []string{"h2", "http/1.1"}
	t.Nodes = t.Heads.Clone()
	t.Nodes.SessionTicketsDisabled = false
	t.Nodes.MinVersion = tls.VersionTLS12 // iPXE supports no later version
	t.Nodes.NextProtos = []string{"http/1.1"}
	return t, nil
}

// authorities returns the certificates of the accepted authorities.
func authorities(id *Identity, keys *inventory.Secrets) (*x509.CertPool, error) {
	accepted := []string{id.CA}
	if keys.CACert != "" {
		accepted = []string{keys.CACert}
	}
	for _, k := range keys.Trust.Accepted() {
		accepted = append(accepted, k.CACert)
	}
	pool := x509.NewCertPool()
	for _, text := range accepted {
		ca, err := pki.ParseCert([]byte(text))
		if err != nil {
			return nil, fmt.Errorf("%w: the cluster's certificate: %w", ErrDamaged, err)
		}
		pool.AddCert(ca)
	}
	return pool, nil
}

// RenewalDue reports whether a head must renew its certificate: less than a third of the lifetime is left, or
// the certificate was made with a wrong clock.
func RenewalDue(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Before(now.Add(pki.HeadLife/3)) || c.NotBefore.After(now)
}
