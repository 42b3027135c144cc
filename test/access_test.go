package test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// TestUnauthorizedAccess verifies the access control of every network service of a head. Clients
// without a certificate of the cluster have no access. An administrator's certificate gives access
// to the API, but not to the services between heads.
func TestUnauthorizedAccess(t *testing.T) {
	s := newMesh(t, "strangers", 2)
	other := &site.Site{Lab: s.Lab, Bin: s.Bin}
	x1 := addHead(t, other, "x1", "10.30.255.101")
	must(t, other.Mesh(t.Context()))
	h1 := s.Heads[0]
	luna(t, h1, "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	before, err := readInventory(t.Context(), h1)
	must(t, err)
	host := x1.Host // a foreign host in the same network

	const api, raft = "10.30.255.254:7051", "10.30.255.254:8300"
	admin := credential(t, s, h1)
	for _, c := range []struct {
		whose       string
		certificate *tls.Certificate
		api         int  // HTTP status, 0 for a refused connection
		raft        bool // the connection is accepted
	}{
		{"no", nil, http.StatusForbidden, false},
		{"a self-signed", selfSigned(t, "h1"), 0, false},
		{"another cluster's", headCertificate(t, x1), 0, false},
		{"an administrator's", admin, http.StatusOK, false},
		{"a head's", headCertificate(t, s.Heads[1]), http.StatusOK, true},
	} {
		t.Run("API with "+c.whose+" certificate", func(t *testing.T) {
			status, answer, err := sendRequest(t.Context(), host, c.certificate, http.MethodGet, "https://"+api+"/v1/heads")
			if status != c.api || (err != nil) != (c.api == 0) {
				t.Errorf("got %d %s %v, want %d", status, answer, err, c.api)
			}
			if status == http.StatusForbidden && !strings.Contains(answer, "a client certificate of this cluster is needed") {
				t.Errorf("the answer does not contain the reason: %s", answer)
			}
		})
		t.Run("raft with "+c.whose+" certificate", func(t *testing.T) {
			if err := connectTLS(t.Context(), host, c.certificate, raft); (err == nil) != c.raft {
				t.Errorf("got %v, want a connection: %t", err, c.raft)
			}
		})
	}
	t.Run("internal API of the heads with an administrator's certificate", func(t *testing.T) {
		status, answer, err := sendRequest(t.Context(), host, admin, http.MethodPost, "https://"+api+"/v1/commands")
		if err != nil || status != http.StatusForbidden || !strings.Contains(answer, "only heads may") {
			t.Errorf("got %d %s %v, want %d and the reason", status, answer, err, http.StatusForbidden)
		}
	})
	t.Run("gossip without a key", func(t *testing.T) { gossip(t, host, nil, h1) })
	t.Run("gossip with a wrong key", func(t *testing.T) { gossip(t, host, make([]byte, 32), h1) })
	t.Run("gossip with random data", func(t *testing.T) { must(t, garbage(t.Context(), host, h1.Addr.String()+":7946")) })
	t.Run("administrator's credential", func(t *testing.T) { credentials(t, s, other, host) })

	must(t, s.Settle(t.Context()))
	if got := headNames(t, h1); got != "h1 h2" {
		t.Errorf("the heads are %s after the test, want h1 h2", got)
	}
	unchanged(t, h1, before)
}

// selfSigned returns a self-signed certificate with the name of a head.
func selfSigned(t *testing.T, name string) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// headCertificate returns the certificate and key from the disk of a head.
func headCertificate(t *testing.T, h *site.Head) *tls.Certificate {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(h.Dir(), "identity.json"))
	must(t, err)
	var id struct{ Key, Certificate, CA string }
	must(t, json.Unmarshal(text, &id))
	pair, err := tls.X509KeyPair([]byte(id.Certificate+id.CA), []byte(id.Key))
	must(t, err)
	return &pair
}

// credentialFile returns the path of the administrator's credential. The head that created the
// cluster wrote the file.
func credentialFile(t *testing.T, s *site.Site, h *site.Head) string {
	t.Helper()
	var cluster struct {
		UUID string `json:"uuid"`
	}
	must(t, h.JSON(t.Context(), &cluster, "cluster", "show"))
	return filepath.Join(s.Lab.Dir(), ".luna", cluster.UUID+".pem")
}

func credential(t *testing.T, s *site.Site, h *site.Head) *tls.Certificate {
	t.Helper()
	text, err := os.ReadFile(credentialFile(t, s, h))
	must(t, err)
	pair, err := tls.X509KeyPair(text, text)
	must(t, err)
	return &pair
}

// withCertificate returns a TLS configuration to send the certificate even if the server does not
// request the certificate. The configuration accepts every server.
func withCertificate(certificate *tls.Certificate) *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true}
	if certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
	}
	return config
}

// sendRequest sends an HTTPS request from a host without verifying the server, like curl -k.
func sendRequest(ctx context.Context, from *lab.Host, certificate *tls.Certificate, method, url string) (status int, answer string, err error) {
	client := from.HTTP()
	client.Transport.(*http.Transport).TLSClientConfig = withCertificate(certificate)
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader("{}"))
	if err != nil {
		return 0, "", err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, string(body), err
}

// connectTLS returns nil if the server accepts a TLS connection. A TLS 1.3 server verifies the
// client certificate after the client has finished the handshake, so the error can arrive with the
// first read. connectTLS therefore waits for two seconds.
func connectTLS(ctx context.Context, from *lab.Host, certificate *tls.Certificate, address string) error {
	raw, err := from.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer raw.Close()
	conn := tls.Client(raw, withCertificate(certificate))
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
		return nil
	}
	return err
}

// gossip verifies that a foreign memberlist cannot join the cluster.
func gossip(t *testing.T, from *lab.Host, key []byte, at *site.Head) {
	t.Helper()
	config := memberlist.DefaultLANConfig()
	config.Name, config.BindAddr, config.BindPort = "stranger", "10.30.255.101", 17946
	config.SecretKey, config.LogOutput = key, io.Discard
	must(t, from.Do(func() error {
		list, err := memberlist.Create(config)
		if err != nil {
			return err
		}
		defer list.Shutdown()
		if _, err := list.Join([]string{at.Addr.String() + ":7946"}); err == nil {
			return fmt.Errorf("the foreign member joined and sees %d members", list.NumMembers())
		}
		return nil
	}))
}

// garbage sends random data over UDP and TCP.
func garbage(ctx context.Context, from *lab.Host, address string) error {
	for _, network := range []string{"udp", "tcp"} {
		conn, err := from.Dial(ctx, network, address)
		if err != nil {
			return err
		}
		for range 100 {
			noise := make([]byte, 1400)
			_, _ = rand.Read(noise) // never fails
			if _, err := conn.Write(noise); err != nil {
				break // the head closes the TCP connection after invalid data
			}
		}
		if err := conn.Close(); err != nil {
			return err
		}
	}
	return nil
}

// credentials verifies the rights of an administrator's credential on a host outside of the
// cluster.
func credentials(t *testing.T, s, other *site.Site, host *lab.Host) {
	h1, h2 := s.Heads[0], s.Heads[1]
	ctx := t.Context()
	for _, h := range []*site.Head{h1, h2} {
		out, err := h.LunaFrom(ctx, host, s.Lab.Dir(), "network", "list", "-o", "json")
		if err != nil || !strings.Contains(out, `"cluster"`) {
			t.Errorf("network list through %s: %q, %v", h.Name, out, err)
		}
	}
	if _, err := h2.LunaFrom(ctx, host, s.Lab.Dir(), "network", "add", "-n", "other", "-N", "10.31.0.0", "-P", "16"); err != nil {
		t.Errorf("network add through h2: %v", err)
	}
	if _, err := h1.LunaFrom(ctx, host, s.Lab.Dir(), "network", "delete", "other"); err != nil {
		t.Errorf("network delete through h1: %v", err)
	}
	empty := t.TempDir()
	_, err := h1.LunaFrom(ctx, host, empty, "network", "list")
	refused(t, err, 1, "a credential is needed")
	foreign := t.TempDir()
	must(t, os.Mkdir(filepath.Join(foreign, ".luna"), 0o700))
	text, err := os.ReadFile(credentialFile(t, other, other.Heads[0]))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(foreign, ".luna", "other.pem"), text, 0o600))
	_, err = h1.LunaFrom(ctx, host, foreign, "network", "list")
	refused(t, err, 1, "belongs to a cluster without a credential on this machine")
}
