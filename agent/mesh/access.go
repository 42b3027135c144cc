package mesh

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// access checks the certificates of remote heads and of people.
type access struct {
	name       string
	generation uint64
	now        func() time.Time
	view       func() *inventory.Inventory
	opened     <-chan struct{} // closed when replica, members and monitor are set
	replica    *Replica
	members    *Members
	monitor    *Monitor
}

// authorize decides whether the owner of a certificate may use the Raft port: only heads of the same
// generation of the cluster.
func (a *access) authorize(c *x509.Certificate) error {
	name := c.Subject.CommonName
	if pki.RoleOf(c) != pki.Head {
		return fmt.Errorf("'%s' is not a head", name)
	}
	select {
	case <-a.opened:
	default:
		return nil // gossip, which knows the generations, has not started yet
	}
	switch {
	case a.revoked(c):
		if !a.voteNeeded(name) {
			return fmt.Errorf("head '%s' was removed from the cluster", name)
		}
	case a.monitor.State().Rights().Newest && a.forged(c): // an older state may lack the leader
		return fmt.Errorf("this is not the key of head '%s'", name)
	}
	for _, p := range a.members.peer.Members() {
		if p.Name == name && p.State == consensus.Alive && p.Generation != a.generation {
			return fmt.Errorf("head '%s' has generation %d of the cluster, and this head has generation %d: the cluster was recovered or restored without one of them", name, p.Generation, a.generation)
		}
	}
	return nil
}

// revoked reports whether the owner of a certificate is a removed head.
func (a *access) revoked(c *x509.Certificate) bool {
	cluster, ok := a.view().Cluster()
	if !ok || len(cluster.Secrets.Trust.Revoked) == 0 {
		return false
	}
	key, err := pki.KeyFingerprint(c.PublicKey)
	return err != nil || cluster.Secrets.Trust.Revokes(key)
}

// voteNeeded reports whether the vote of a removed head is needed for the removal of the vote: of only two
// voters, neither can decide alone.
func (a *access) voteNeeded(name string) bool {
	voters := a.members.Voters()
	return len(voters) == 2 && slices.Contains(voters, name)
}

// knowsKey reports whether a certificate has the current or the next key of the named head. The old key does not
// count, because the old key may be stolen.
func (a *access) knowsKey(c *x509.Certificate) bool {
	h, ok := a.view().Head(c.Subject.CommonName)
	key, err := pki.KeyFingerprint(c.PublicKey)
	return ok && err == nil && (key == h.Key || key == h.NextKey)
}

// forged reports whether a certificate has a key different from the recorded key of the named head. Every head
// has the key of the authority, and can sign certificates even after a removal. Without a cluster in the
// inventory, forged returns false.
func (a *access) forged(c *x509.Certificate) bool {
	inv := a.view()
	if _, ok := inv.Cluster(); !ok {
		return false
	}
	h, ok := inv.Head(c.Subject.CommonName)
	key, err := pki.KeyFingerprint(c.PublicKey)
	return !ok || err != nil || !slices.Contains(h.Keys(), key)
}

// wasRemoved reports whether a head was removed and has not joined again.
func (a *access) wasRemoved(name string) bool {
	inv := a.view()
	if _, listed := inv.Head(name); listed {
		return false
	}
	c, ok := inv.Cluster()
	return ok && slices.ContainsFunc(c.Secrets.Trust.Revoked, func(r inventory.RevokedKey) bool { return r.Head == name })
}

// caller returns the sender of an API request, by the certificate.
func (a *access) caller(r *http.Request) api.Caller {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return api.Caller{Name: r.RemoteAddr, From: r.RemoteAddr}
	}
	cert := r.TLS.PeerCertificates[0]
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	c := api.Caller{Name: cert.Subject.CommonName, From: from}
	if pki.RoleOf(cert) == pki.Head {
		return a.head(r.Context(), cert, c)
	}
	return a.person(r.Context(), cert, c)
}

// head completes a caller with the certificate of a head. A removed head has no role.
func (a *access) head(ctx context.Context, cert *x509.Certificate, c api.Caller) api.Caller {
	var behind error
	if !a.revoked(cert) && a.forged(cert) { // or the head has joined or changed its key a moment ago
		behind = a.replica.SharedCatchUp(ctx)
	}
	switch {
	case a.revoked(cert):
		if a.voteNeeded(c.Name) {
			c.Role = api.RoleHead
		}
	case a.forged(cert):
		kind := inventory.KindDenied // tells a head that it was removed
		if behind != nil {
			kind = inventory.KindUnavailable
		}
		c.Refusal = inventory.Errorf(kind, "head", c.Name, "the key of this certificate is not the key of a head that '%s' knows as '%s'", a.name, c.Name)
	default:
		c.Role = api.RoleHead
	}
	return c
}

// person completes a caller with the certificate of a person. The person has the role of the credential
// in the inventory, and no role without such a credential.
func (a *access) person(ctx context.Context, cert *x509.Certificate, c api.Caller) api.Caller {
	key, err := pki.KeyFingerprint(cert.PublicKey)
	if err != nil {
		return c
	}
	credential, ok := a.view().CredentialOf(key)
	if !ok { // a remote head may have issued it a moment ago
		_ = a.replica.SharedCatchUp(ctx) // without a leader, the state of the local head decides
		credential, ok = a.view().CredentialOf(key)
	}
	refuse := func(role, format string, args ...any) {
		c.Refusal = inventory.Errorf(inventory.KindDenied, "credential", c.Name, "%s: root can make a new credential on a head with `luna credential add %s --role %s`", fmt.Sprintf(format, args...), c.Name, role)
	}
	switch {
	case !ok:
		refuse(cmp.Or(strings.TrimPrefix(string(pki.RoleOf(cert)), "luna "), "reader"), "the credential of '%s' was revoked, or is of an earlier release or cluster", c.Name)
	case credential.Outdated:
		refuse(credential.Role, "the keys of the cluster were replaced after the credential of '%s' was issued", c.Name)
	case a.now().After(credential.Expires):
		refuse(credential.Role, "the credential of '%s' has expired at %s", c.Name, credential.Expires.Format(time.DateTime))
	default:
		c.Name, c.Role = credential.Name, api.RoleNamed(credential.Role)
	}
	return c
}
