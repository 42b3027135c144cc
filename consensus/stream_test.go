package consensus

import (
	"crypto/x509"
	"errors"
	"testing"
	"time"
)

// A successful verification ends with the certificate, with its authority, and with the permission of the head.
func TestVerifyAgain(t *testing.T) {
	for name, change := range map[string]func(s *stream){
		"expired":         func(s *stream) { s.tls().Time = func() time.Time { return time.Now().Add(2 * time.Hour) } },
		"not yet valid":   func(s *stream) { s.tls().Time = func() time.Time { return time.Now().Add(-2 * time.Hour) } },
		"other authority": func(s *stream) { s.tls = always(newAuthority(t).tls("h1", "head")) },
		"removed":         func(s *stream) { s.authorize = func(*x509.Certificate) error { return errors.New("removed") } },
	} {
		conf := newAuthority(t).tls("h2", "head")
		leaf, err := x509.ParseCertificate(conf.Certificates[0].Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		s := &stream{tls: always(conf), authorize: onlyHeads}
		p := &proof{chain: []*x509.Certificate{leaf}}
		if err := s.verify(p); err != nil || !p.holds(conf.ClientCAs, time.Now()) {
			t.Fatalf("%s: the first verification is not recorded: %v", name, err)
		}
		change(s)
		if s.verify(p) == nil {
			t.Errorf("%s: the head is still accepted", name)
		}
	}
}
