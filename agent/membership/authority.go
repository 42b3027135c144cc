package membership

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Authority issues join tokens, certificates of heads and credentials of people, and replaces the keys of
// the cluster. Every head has the key of the cluster's authority.
type Authority struct {
	mesh   *mesh.Mesh
	status *status.Reporter
}

// NewAuthority returns the Authority of a head.
func NewAuthority(m *mesh.Mesh, s *status.Reporter) *Authority { return &Authority{m, s} }

// authority returns the authority of the cluster.
func authority(inv *inventory.Inventory) (*pki.Authority, error) {
	c, ok := inv.Cluster()
	if !ok {
		return nil, inventory.NotFound("cluster", "general")
	}
	return pki.LoadAuthority(c.Secrets.CACert, c.Secrets.CAKey)
}

// Invite makes a join token.
func (a *Authority) Invite(ctx context.Context, by inventory.Asker, r api.InviteRequest) (api.InviteReply, error) {
	life, err := tokenLife(r.TTL)
	if err != nil {
		return api.InviteReply{}, err
	}
	ca, err := authority(a.mesh.View())
	if err != nil {
		return api.InviteReply{}, err
	}
	t := pki.NewToken(pki.Fingerprint(ca.Cert))
	now := time.Now().UTC()
	i := inventory.Invite{ID: t.ID, Hash: t.Hash(), Created: now, Expires: now.Add(life)}
	return api.InviteReply{Token: t.String(), Expires: i.Expires}, a.mesh.Do(ctx, by, inventory.CreateInvite{Invite: i})
}

// tokenLife returns the lifetime of a join token.
func tokenLife(ttl time.Duration) (time.Duration, error) {
	ttl = cmp.Or(ttl, time.Hour)
	if ttl < time.Second || ttl > 30*24*time.Hour {
		return 0, inventory.Errorf(inventory.KindInvalid, "head", "", "a token can be valid from one second to 30 days, not %s", ttl)
	}
	return ttl, nil
}

// maxClockDifference is the largest clock difference of a head that joins. Certificates and the times in
// logs must mean the same on the heads.
const maxClockDifference = time.Minute

// Admit checks a joining head, and makes the head a member.
func (a *Authority) Admit(ctx context.Context, r api.AdmitRequest) (api.AdmitReply, error) {
	m := a.mesh
	refuse := func(format string, args ...any) (api.AdmitReply, error) {
		return api.AdmitReply{}, inventory.Errorf(inventory.KindRefused, "head", r.Name, format, args...)
	}
	if r.Protocol != api.ProtocolVersion {
		return refuse("head '%s' runs luna %s, which uses protocol version %d, and '%s' runs %s with version %d: install the same release on both", r.Name, r.Version, r.Protocol, m.Name, m.Config.Version, api.ProtocolVersion)
	}
	if r.Format < inventory.FormatVersion { // the format of the cluster can rise at any time
		return refuse("head '%s' runs luna %s, which is older than luna %s on head '%s': install luna %[3]s on it", r.Name, r.Version, m.Config.Version, m.Name)
	}
	if err := voteRemoved(m, r.Name); err != nil {
		return api.AdmitReply{}, err
	}
	if time.Since(r.Time).Abs() > maxClockDifference {
		return refuse("the clock of head '%s' shows %s, the clock of '%s' shows %s: synchronize both clocks (chronyc makestep, timedatectl) and try again", r.Name, r.Time.Format(time.RFC3339), m.Name, time.Now().UTC().Format(time.RFC3339))
	}
	csr, err := pki.ParseRequest(r.CSR)
	if err != nil {
		return refuse("head '%s': %v", r.Name, err)
	}
	key, err := pki.KeyFingerprint(csr.PublicKey)
	if err != nil {
		return refuse("head '%s': %v", r.Name, err)
	}
	secret, err := base64.StdEncoding.DecodeString(r.Secret)
	if err != nil {
		return refuse("the token's secret is damaged")
	}
	if err := a.checkInvite(ctx, r, pki.HashSecret(secret)); err != nil {
		return api.AdmitReply{}, err
	}
	if leader, ok := m.View().Head(m.Leader()); ok {
		if s, _ := m.StatusOf(ctx, leader); s.Diverged { // without an answer of the leader, the admission fails later
			return refuse("a new head copies the inventory of the leader '%s', which has diverged: repair the heads first, as `luna status` describes", leader.Name)
		}
	}
	if err := checkPorts(ctx, m.Name, r); err != nil {
		return api.AdmitReply{}, err
	}
	err = m.Do(ctx, m.ForPerson(), inventory.AdmitHead{
		Invite: r.InviteID, Secret: pki.HashSecret(secret),
		Head: inventory.Head{
			Name: r.Name, Address: r.Address, Addresses: r.Addresses, APIPort: r.Ports.API, RaftPort: r.Ports.Raft,
			GossipPort: r.Ports.Gossip, HTTPPort: r.Ports.HTTP, Key: key, Version: r.Version, Witness: r.Witness,
		},
	})
	if err != nil {
		return api.AdmitReply{}, err
	}
	return a.admitted(r, csr)
}

// checkInvite refuses a joining head without a valid token before checkPorts connects to the head. The
// replicated state checks the remaining rules for tokens.
func (a *Authority) checkInvite(ctx context.Context, r api.AdmitRequest, hash string) error {
	i, ok := a.mesh.View().Invite(r.InviteID)
	if !ok { // the token may be newer than the state of the local head
		err := a.mesh.SharedCatchUp(ctx)
		if i, ok = a.mesh.View().Invite(r.InviteID); !ok && err != nil {
			return inventory.Errorf(inventory.KindUnavailable, "head", r.Name, "head '%s' cannot check the token, try another head: %s", a.mesh.Name, a.mesh.WhyNoChange())
		}
	}
	if !ok || i.Hash != hash {
		return inventory.Errorf(inventory.KindDenied, "head", r.Name, "the token is unknown to this cluster: make one with `luna head invite`")
	}
	return nil
}

// checkPorts connects to the ports of a joining head.
func checkPorts(ctx context.Context, self string, r api.AdmitRequest) error {
	for _, p := range []struct {
		name string
		port int
	}{{"api", r.Ports.API}, {"raft", r.Ports.Raft}, {"gossip", r.Ports.Gossip}, {"http", r.Ports.HTTP}} {
		d := net.Dialer{Timeout: 3 * time.Second}
		c, err := d.DialContext(ctx, "tcp", net.JoinHostPort(r.Address.String(), strconv.Itoa(p.port)))
		if err != nil {
			return inventory.Errorf(inventory.KindRefused, "head", r.Name, "port %d/tcp (%s) of %s cannot be reached from head '%s' (%v): open it in the firewall of '%s', or set bind to the right address", p.port, p.name, r.Address, self, errors.Unwrap(err), r.Name)
		}
		c.Close()
	}
	return nil
}

// admitted returns the answer for a new member, with the certificate.
func (a *Authority) admitted(r api.AdmitRequest, csr *x509.CertificateRequest) (api.AdmitReply, error) {
	m := a.mesh
	ca, err := authority(m.View())
	if err != nil {
		return api.AdmitReply{}, err
	}
	addrs := []netip.Addr{r.Address}
	for _, p := range r.Addresses {
		addrs = append(addrs, p.Addr())
	}
	cert, err := ca.Sign(csr, r.Name, pki.Head, addrs, time.Now(), pki.HeadLife)
	if err != nil {
		return api.AdmitReply{}, err
	}
	m.Log.Info("head admitted", "head", r.Name, "addr", r.Address)
	c, _ := m.View().Cluster()
	return api.AdmitReply{
		Certificate: cert, CA: ca.CertPEM(), GossipKey: c.Secrets.GossipKey, Cluster: c.UUID,
		Gossip: m.Seeds(), Index: m.Peer.AppliedIndex(), Generation: m.Keys.File.Get().Generation,
	}, nil
}

// certificateRoles are the roles in certificates for the roles of credentials.
var certificateRoles = map[string]pki.Role{"reader": pki.Reader, "operator": pki.Operator, "admin": pki.Admin}

// newCredential makes a key and a certificate for a person. newCredential returns the PEM text, and the entry
// for the inventory. Heads accept only certificates with an entry.
func newCredential(ca *pki.Authority, by, name string, r api.CredentialRequest) (string, *inventory.Credential, error) {
	now := time.Now().UTC().Truncate(time.Second) // the precision of certificates
	c := inventory.Credential{Name: name, Role: cmp.Or(r.Role, "admin"), Created: now, Expires: now.AddDate(0, 0, r.Days), By: by}
	if r.Days == 0 {
		c.Expires = now.Add(inventory.CredentialLife)
	}
	if err := c.Check(); err != nil {
		return "", nil, err
	}
	text, key, err := ca.Credential(name, certificateRoles[c.Role], now, c.Expires)
	c.Key = key
	return text, &c, err
}

// IssueCredential makes and records a credential.
func (a *Authority) IssueCredential(ctx context.Context, by inventory.Asker, name string, r api.CredentialRequest) (string, error) {
	ca, err := authority(a.mesh.View())
	if err != nil {
		return "", err
	}
	text, c, err := newCredential(ca, by.By, name, r)
	if err == nil {
		err = a.mesh.Do(ctx, by, inventory.IssueCredential{Credential: *c})
	}
	if err != nil {
		return "", err
	}
	return text, nil
}

// Rotate begins to replace the keys of the cluster, unless a rotation is under way. The leader continues
// the rotation: see inventory.Trust.
func (a *Authority) Rotate(ctx context.Context, by inventory.Asker) (api.Rotation, error) {
	m := a.mesh
	if m.FreshForChange(ctx) != nil { // an old state may have old keys
		return api.Rotation{}, inventory.Errorf(inventory.KindUnavailable, "cluster", "general", "no change can be made now: %s", m.WhyNoChange())
	}
	c, ok := m.View().Cluster()
	if !ok {
		return api.Rotation{}, inventory.NotFound("cluster", "general")
	}
	if !c.Secrets.Rotating() {
		ca, err := pki.NewAuthority(c.UUID, time.Now())
		if err != nil {
			return api.Rotation{}, err
		}
		next := inventory.Keys{CACert: ca.CertPEM(), GossipKey: random(32), BootKey: random(32), BMCKey: random(32)}
		if next.CAKey, err = ca.KeyPEM(); err != nil {
			return api.Rotation{}, err
		}
		if err := m.Do(ctx, by, inventory.RotateKeys{Step: c.Secrets.Trust.Step, New: &next}); err != nil {
			return api.Rotation{}, err
		}
		m.Log.Warn("rotation of the cluster's keys started", "by", by.By, "from", by.From)
	}
	return a.Rotation(ctx)
}

// Rotation returns the progress of the last rotation.
func (a *Authority) Rotation(ctx context.Context) (api.Rotation, error) {
	inv := a.mesh.View()
	c, ok := inv.Cluster()
	if !ok {
		return api.Rotation{}, inventory.NotFound("cluster", "general")
	}
	s := &c.Secrets
	r := api.Rotation{Ended: s.Trust.Ended, Nodes: []string{}}
	r.Heads, r.Away = a.mesh.HeadsBehind(ctx, &s.Trust)
	switch {
	case s.Trust.Next != nil:
		r.Step = 1
	case s.Trust.Previous != nil:
		r.Step = 2
	case len(s.PreviousBootKey) > 0:
		r.Step, r.Nodes = 3, a.status.Booting(ctx)
	default:
		r.Step, r.Done = 4, len(r.Heads) == 0
	}
	return r, nil
}
