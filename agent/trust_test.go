package agent_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/test/agenttest"
)

// stolen is the useful content of a stolen data directory.
type stolen struct {
	Name        string `json:"name"`
	Key         string `json:"key"`
	Certificate string `json:"certificate"`
	CA          string `json:"ca"`
	GossipKey   []byte `json:"gossip_key"`
}

// steal reads the identity of a head.
func steal(t *testing.T, h *agenttest.Head) (s stolen) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(h.Config.DataDir, "identity.json"))
	noError(t, err)
	noError(t, json.Unmarshal(b, &s))
	return s
}

// config returns a TLS configuration with the stolen certificate, without checks of the server.
func (s stolen) config(t *testing.T) *tls.Config {
	t.Helper()
	cert, err := tls.X509KeyPair([]byte(s.Certificate+s.CA), []byte(s.Key))
	noError(t, err)
	return &tls.Config{
		InsecureSkipVerify:   true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
	}
}

// client returns a client of the API of a head, with the stolen certificate.
func (s stolen) client(t *testing.T, of *agenttest.Head) *api.Client {
	t.Helper()
	return &api.Client{Base: "https://" + of.API(), HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: s.config(t), DisableKeepAlives: true}}}
}

// speaksRaft reports whether the raft port of a head accepts the stolen certificate.
func (s stolen) speaksRaft(t *testing.T, to *agenttest.Head) bool {
	t.Helper()
	self, _ := to.View().Head(to.Name)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	c, err := (&tls.Dialer{Config: s.config(t)}).DialContext(ctx, "tcp", netip.AddrPortFrom(self.Address, uint16(self.RaftPort)).String())
	if err != nil {
		return false
	}
	defer c.Close()
	// TLS 1.3 tells the client of a refusal after the handshake only. After the handshake, a head waits for a
	// message. A refusal closes the connection at once.
	noError(t, c.SetReadDeadline(time.Now().Add(300*time.Millisecond)))
	_, err = c.Read(make([]byte, 1))
	return os.IsTimeout(err)
}

// TestRemovedHeadHasNoAccess tries the certificate of a removed head at the ports of the remaining heads.
func TestRemovedHeadHasNoAccess(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	for _, gone := range []*agenttest.Head{heads[2], heads[0]} { // the first head made its key itself
		rest := without(heads, gone)
		thief := steal(t, gone)
		for _, h := range rest {
			if _, err := thief.client(t, h).Self(t.Context()); err != nil {
				t.Fatalf("before the removal, %s refuses %s: %v", h.Name, gone.Name, err)
			}
			if !thief.speaksRaft(t, h) {
				t.Fatalf("before the removal, the raft port of %s refuses %s", h.Name, gone.Name)
			}
			_, err := thief.client(t, h).Backup(t.Context())
			refused(t, "a backup for a head", err, "may not do this")
			_, err = thief.client(t, h).IssueCredential(t.Context(), "thief", api.CredentialRequest{Role: "admin"})
			refused(t, "a credential for a head", err, "may not do this")
		}
		gone.Kill(t)
		noError(t, rest[0].Client.RemoveHead(t.Context(), gone.Name, true))
		for _, h := range rest {
			agenttest.Eventually(t, timeout, h.Name+" knows of the removal", func() bool { _, ok := h.View().Head(gone.Name); return !ok })
			_, err := thief.client(t, h).Self(t.Context())
			refused(t, "the API for a removed head", err, "a client certificate of this cluster is needed")
			if thief.speaksRaft(t, h) {
				t.Errorf("the raft port of %s accepts the removed head %s", h.Name, gone.Name)
			}
			h.Do(t, network(10*int(gone.Name[1]-'0')+int(h.Name[1]-'0')))
		}
		noError(t, os.RemoveAll(gone.Config.DataDir))
		gone.Run(t)
		gone.JoinAt(t, rest[1])
		voters(t, heads, names(heads)...)
		if now := steal(t, gone); now.Key == thief.Key {
			t.Errorf("%s joined again with its old key", gone.Name)
		}
	}
}

// TestRemovedHeadJoinsWithANewKey: a removed head cannot use the old token again. With a new token, the head
// gets a new key.
func TestRemovedHeadJoinsWithANewKey(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	h3 := agenttest.Start(t, "h3")
	token, err := heads[0].Client.Invite(t.Context(), api.InviteRequest{})
	noError(t, err)
	join := api.JoinRequest{Address: heads[0].API(), Token: token.Token}
	noError(t, h3.Client.Join(t.Context(), join))
	before := steal(t, h3)
	voters(t, append(heads, h3), "h1", "h2", "h3")
	noError(t, heads[1].Client.RemoveHead(t.Context(), "h3", false))
	agenttest.Eventually(t, timeout, "h3 knows that it was removed", func() bool {
		s, err := h3.Client.Self(t.Context())
		return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "was removed from the cluster")
	})

	// Without the identity, the key of the first join remains in the data directory.
	h3.Stop(t)
	noError(t, os.Remove(filepath.Join(h3.Config.DataDir, "identity.json")))
	noError(t, os.RemoveAll(filepath.Join(h3.Config.DataDir, "raft")))
	h3.Run(t)
	refused(t, "the used token", h3.Client.Join(t.Context(), join), "used already, by head 'h3'")
	h3.JoinAt(t, heads[0])
	if steal(t, h3).Key == before.Key {
		t.Error("h3 joined again with its old key")
	}
	h3.Do(t, network(1))
}

// TestForgedHeadHasNoAccess: every head has the key of the cluster's authority on disk, and can make new
// certificates after a removal. The cluster refuses forged certificates with any name.
func TestForgedHeadHasNoAccess(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	gone, rest := heads[2], heads[:2]
	disk := secretsOf(t, gone)
	gone.Kill(t)
	noError(t, rest[0].Client.RemoveHead(t.Context(), gone.Name, true))
	for _, name := range []string{"h1", "h2", "h3", "h4"} {
		thief := forge(t, disk, name, pki.Head)
		for _, h := range rest {
			_, err := thief.client(t, h).Self(t.Context())
			refused(t, "the API for a forged certificate of "+name, err, "is not the key of a head")
			if thief.speaksRaft(t, h) {
				t.Errorf("the raft port of %s accepts a forged certificate of %s", h.Name, name)
			}
		}
	}
}

// TestRemovedHeadCannotReplaceTheCluster: a removed head announces a later generation of the cluster in
// gossip. The remaining heads must ignore the message, and continue to serve.
func TestRemovedHeadCannotReplaceTheCluster(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 4)
	gone, off, rest := heads[3], heads[2], heads[:2]
	gone.Kill(t)
	noError(t, rest[0].Client.RemoveHead(t.Context(), gone.Name, true))
	off.Kill(t) // the removed head takes its name
	sees := func(state string) {
		t.Helper()
		for _, h := range rest {
			agenttest.Eventually(t, timeout, h.Name+" sees that "+off.Name+" is "+state, func() bool {
				heads, err := h.Client.Heads(t.Context())
				return err == nil && slices.ContainsFunc(heads, func(h api.Head) bool { return h.Name == off.Name && h.State == state })
			})
		}
	}
	sees(string(consensus.Failed))
	path := filepath.Join(gone.Config.DataDir, "identity.json")
	b, err := os.ReadFile(path)
	noError(t, err)
	id := map[string]any{}
	noError(t, json.Unmarshal(b, &id))
	delete(id, "sum")
	id["name"], id["generation"] = off.Name, 99
	b, err = json.Marshal(id)
	noError(t, err)
	noError(t, os.WriteFile(path, b, 0o600))
	gone.Config.Name = off.Name
	gone.Run(t)
	sees(string(consensus.Alive))
	for i, h := range rest {
		h.Do(t, network(i))
	}
}
