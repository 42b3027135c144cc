package agent_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// journal collects the log of an agent.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

// lines returns the lines with the given words.
func (j *journal) lines(words ...string) (found []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
next:
	for line := range strings.Lines(j.text.String()) {
		for _, w := range words {
			if !strings.Contains(line, w) {
				continue next
			}
		}
		found = append(found, line)
	}
	return found
}

// TestCredentials: after the issue, each head accepts a credential at once. After the revocation, each head
// refuses the credential at once, also over open connections.
func TestCredentials(t *testing.T) {
	t.Parallel()
	heads, logs := []*agenttest.Head{}, []*journal{}
	for _, name := range []string{"h1", "h2", "h3"} {
		log := &journal{}
		h := agenttest.Start(t, name, func(c *config.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
		heads, logs = append(heads, h), append(logs, log)
	}
	first := agenttest.Init(t, heads[0])
	heads[1].JoinAt(t, heads[0])
	heads[2].JoinAt(t, heads[0])
	_, others := leaderOf(t, heads)
	follower := others[0]
	addNodes(t, follower, "node001")
	if ok, err := admits(t, follower, first); !ok {
		t.Errorf("the first administrator: %v", err)
	}
	denied := func(what string, err error, words ...string) {
		t.Helper()
		if !errors.Is(err, &inventory.Error{Kind: inventory.KindDenied}) {
			t.Errorf("%s: %v", what, err)
			return
		}
		refused(t, what, err, words...)
	}

	for i := range 15 {
		issuer, user := heads[i%3], heads[(i+1)%3]
		text, err := issuer.Client.IssueCredential(t.Context(), "bob", api.CredentialRequest{Role: "operator", Days: 30})
		noError(t, err)
		bob := byTLS(t, user, text)
		yes := i%2 == 0
		_, err = bob.Change(t.Context(), "node", "node001", map[string]any{"service": yes}, api.Edit{})
		noError(t, err)
		_, err = heads[(i+2)%3].Client.RevokeCredential(t.Context(), "bob")
		noError(t, err)
		_, err = bob.Change(t.Context(), "node", "node001", map[string]any{"service": !yes}, api.Edit{})
		denied("a change after the revocation", err, "'bob' was revoked", "luna credential add bob --role operator`")
		_, err = bob.Nodes(t.Context(), "")
		denied("a read after the revocation", err, "was revoked")
	}

	text, err := heads[0].Client.IssueCredential(t.Context(), "carol", api.CredentialRequest{Role: "reader"})
	noError(t, err)
	carol := byTLS(t, heads[1], text)
	nodes, err := carol.Nodes(t.Context(), "")
	noError(t, err)
	if len(nodes) != 1 {
		t.Errorf("nodes: %v", nodes)
	}
	_, err = carol.Delete(t.Context(), "node", "node001")
	denied("a reader deletes", err, "'carol' has the role reader", "needs the role admin")
	if found := logs[1].lines("msg=audit", "user=carol role=reader from=127.", `operation="DELETE /v1/nodes/{name}"`, "result=\"denied"); len(found) != 1 {
		t.Errorf("audit log of the asked head: %q", found)
	}
	if found := append(logs[0].lines("user=carol"), logs[2].lines("user=carol")...); len(found) > 0 {
		t.Errorf("audit log of other heads: %q", found)
	}
	list, err := byTLS(t, heads[2], first).Credentials(t.Context())
	noError(t, err)
	if len(list) != 2 || list[0].Name != "admin" || list[1].Name != "carol" || list[1].Role != "reader" || list[1].Expires.Sub(list[1].Created) != inventory.CredentialLife {
		t.Errorf("list: %+v", list)
	}

	c, _ := heads[0].View().Cluster()
	ca, err := pki.LoadAuthority(c.Secrets.CACert, c.Secrets.CAKey)
	noError(t, err)
	stolen, _, err := ca.Credential("mallory", pki.Admin, time.Now(), time.Now().AddDate(10, 0, 0))
	noError(t, err)
	_, err = byTLS(t, heads[0], stolen).Cluster(t.Context())
	denied("a certificate that no head has issued", err, "'mallory'")

	// Only the asked head logs a change.
	written := 0
	for _, l := range logs {
		written += len(l.lines("msg=audit", "user=bob", "result=ok"))
	}
	if written != 15 {
		t.Errorf("%d lines about 15 changes", written)
	}
}

// TestANewClusterHasNewCredentials: the credentials of a deleted cluster stay valid until the next init. An
// administrator can undo the deletion until then.
func TestANewClusterHasNewCredentials(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	old := agenttest.Init(t, h)
	w, err := byTLS(t, h, old).DeleteCluster(t.Context(), true)
	noError(t, err)
	_, err = byTLS(t, h, old).Undo(t.Context(), w.Entry)
	noError(t, err)
	h.Do(t, inventory.DeleteCluster{Force: true})
	renewed := agenttest.Init(t, h)
	if _, err := admits(t, h, old); err == nil || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("the credential of the deleted cluster: %v", err)
	}
	if ok, err := admits(t, h, renewed); !ok {
		t.Errorf("the new credential: %v", err)
	}
	entry := uint64(0)
	for e := range h.View().Entries() {
		if e.Verb == "set-up-cluster" {
			entry = e.ID
		}
	}
	_, err = h.Client.Undo(t.Context(), entry)
	refused(t, "undo that would revive credentials", err, "cannot be undone")
}
