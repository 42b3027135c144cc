// Package pki contains the cluster's certificate authority, the certificates of heads and people, and the join token,
// which lets a new head recognise the authority.
//
// All keys are ECDSA P-256. The organisation in a certificate is the role of its owner. The common name is the name
// of the head or of the person.
package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// Role is the role of the owner of a certificate.
type Role string

// The roles. Operator includes the rights of Reader, and Admin those of Operator.
const (
	Reader   Role = "luna reader"
	Operator Role = "luna operator"
	Admin    Role = "luna admin"
	Head     Role = "luna head"
)

// backdate is the time by which certificates are valid early, for heads with slow clocks. caLife is the lifetime of
// the authority.
const (
	backdate = 24 * time.Hour
	caLife   = 30 * 365 * 24 * time.Hour
)

// HeadLife is the lifetime of a head's certificate. Heads renew their certificates automatically.
const HeadLife = 365 * 24 * time.Hour

// Authority is the cluster's certificate authority.
type Authority struct {
	Cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority returns a new authority for the cluster with the UUID.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		// The random number distinguishes old and new authorities of a cluster, because TLS identifies an authority
		// by its subject.
		Subject:   pkix.Name{CommonName: "luna cluster " + cluster, SerialNumber: rand.Text()},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(caLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make the cluster's certificate: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{cert, key}, err
}

// LoadAuthority returns the authority with the certificate and the private key.
func LoadAuthority(certPEM, keyPEM string) (*Authority, error) {
	cert, err := ParseCert([]byte(certPEM))
	if err != nil {
		return nil, fmt.Errorf("the cluster's certificate: %w", err)
	}
	key, err := ParseKey([]byte(keyPEM))
	if err != nil {
		return nil, fmt.Errorf("the cluster's key: %w", err)
	}
	return &Authority{cert, key}, nil
}

// CertPEM returns the authority's certificate.
func (a *Authority) CertPEM() string { return encode("CERTIFICATE", a.Cert.Raw) }

// KeyPEM returns the authority's private key.
func (a *Authority) KeyPEM() (string, error) { return KeyPEM(a.key) }

// Sign returns a certificate for the key in the signing request. Name, role and addresses come from the arguments.
// Those in the request are ignored.
func (a *Authority) Sign(csr *x509.CertificateRequest, name string, role Role, addrs []netip.Addr, now time.Time, life time.Duration) (string, error) {
	if err := csr.CheckSignature(); err != nil {
		return "", fmt.Errorf("the signing request of '%s': %w", name, err)
	}
	t := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name, Organization: []string{string(role)}},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(life),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if role == Head {
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		t.DNSNames = []string{name, "localhost"}
		for _, addr := range addrs {
			t.IPAddresses = append(t.IPAddresses, net.IP(addr.AsSlice()))
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, a.Cert, csr.PublicKey, a.key)
	if err != nil {
		return "", fmt.Errorf("sign the certificate of '%s': %w", name, err)
	}
	return encode("CERTIFICATE", der), nil
}

// Credential returns a new key and certificate for a person, valid until end. The text also contains the authority's
// certificate. fingerprint is that of the key.
func (a *Authority) Credential(name string, role Role, now, end time.Time) (text, fingerprint string, err error) {
	key, err := NewKey()
	if err != nil {
		return "", "", err
	}
	_, csr, err := Request(key, name)
	if err != nil {
		return "", "", err
	}
	cert, err := a.Sign(csr, name, role, nil, now, end.Sub(now))
	if err != nil {
		return "", "", err
	}
	k, err := KeyPEM(key)
	if err != nil {
		return "", "", err
	}
	fingerprint, err = KeyFingerprint(key.Public())
	return cert + k + a.CertPEM(), fingerprint, err
}

// NewKey returns a new private key.
func NewKey() (crypto.Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	return key, nil
}

// Request returns a signing request for the key, as PEM text and parsed.
func Request(key crypto.Signer, name string) (pemText string, csr *x509.CertificateRequest, err error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}}, key)
	if err != nil {
		return "", nil, fmt.Errorf("make a signing request for '%s': %w", name, err)
	}
	csr, err = x509.ParseCertificateRequest(der)
	return encode("CERTIFICATE REQUEST", der), csr, err
}

// ParseRequest returns the signing request in a PEM text.
func ParseRequest(text string) (*x509.CertificateRequest, error) {
	b, _ := pem.Decode([]byte(text))
	if b == nil || b.Type != "CERTIFICATE REQUEST" {
		return nil, errors.New("this is not a signing request")
	}
	return x509.ParseCertificateRequest(b.Bytes)
}

// ParseCert returns the first certificate in a PEM text.
func ParseCert(text []byte) (*x509.Certificate, error) {
	b, _ := pem.Decode(text)
	if b == nil || b.Type != "CERTIFICATE" {
		return nil, errors.New("this is not a certificate in PEM")
	}
	return x509.ParseCertificate(b.Bytes)
}

// ParseKey returns the private key in a PEM text.
func ParseKey(text []byte) (crypto.Signer, error) {
	b, _ := pem.Decode(text)
	if b == nil {
		return nil, errors.New("this is not a key in PEM")
	}
	k, err := x509.ParsePKCS8PrivateKey(b.Bytes)
	if err != nil {
		return nil, err
	}
	s, ok := k.(crypto.Signer)
	if !ok {
		return nil, errors.New("this key cannot sign")
	}
	return s, nil
}

// KeyPEM returns a private key as PEM text.
func KeyPEM(key crypto.Signer) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", fmt.Errorf("encode a key: %w", err)
	}
	return encode("PRIVATE KEY", der), nil
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// RoleOf returns the role in a certificate, or "" if the certificate has no role of Luna.
func RoleOf(c *x509.Certificate) Role {
	for _, o := range c.Subject.Organization {
		if r := Role(o); slices.Contains([]Role{Reader, Operator, Admin, Head}, r) {
			return r
		}
	}
	return ""
}

// Fingerprint returns the SHA-256 of a certificate.
func Fingerprint(c *x509.Certificate) []byte {
	sum := sha256.Sum256(c.Raw)
	return sum[:]
}

// KeyFingerprint returns the SHA-256 of a public key, in hex.
func KeyFingerprint(pub crypto.PublicKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(pub)
	if err != nil {
		return "", fmt.Errorf("encode a public key: %w", err)
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:]), nil
}

// Signed checks the certificate chain of a server. The chain must contain the authority with the fingerprint, and the
// server must be a head with a certificate of this authority.
func Signed(chain []*x509.Certificate, fingerprint []byte) error {
	if len(chain) == 0 {
		return errors.New("the server sent no certificate")
	}
	for _, ca := range chain {
		if !ca.IsCA || !bytes.Equal(Fingerprint(ca), fingerprint) {
			continue
		}
		roots := x509.NewCertPool()
		roots.AddCert(ca)
		if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots}); err != nil {
			return err
		}
		if RoleOf(chain[0]) != Head {
			return errors.New("the certificate of the server is not that of a head")
		}
		return nil
	}
	return ErrOtherCluster
}

// ErrOtherCluster is the error of Signed if the server belongs to another cluster.
var ErrOtherCluster = errors.New("the token is of another cluster")
