package membership

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Join makes the local head a member of the cluster of a remote head. Join returns when the local head has the
// state of the cluster, and a vote if available. The other voters then know the vote.
func (l *Lifecycle) Join(ctx context.Context, r api.JoinRequest) error {
	l.busy.Lock()
	defer l.busy.Unlock()
	if m := l.host.Mesh(); m != nil {
		return alreadyMember(m)
	}
	token, err := pki.ParseToken(r.Token)
	if err != nil {
		return inventory.Errorf(inventory.KindInvalid, "head", l.cfg.Name, "%v", err)
	}
	host := strings.TrimSuffix(strings.TrimPrefix(r.Address, "https://"), "/") // the form of --server
	if _, _, err := net.SplitHostPort(host); err != nil {
		host = net.JoinHostPort(strings.Trim(host, "[]"), "7051")
	}
	client, local, err := connect(ctx, host, token)
	if err != nil {
		return l.refuse("cannot join at %s: %v", host, err)
	}
	id, index, err := l.requestAdmission(ctx, client, local, token)
	if err != nil {
		return err
	}
	m, err := l.open(id)
	if err != nil {
		return err
	}
	if err := waitForVote(ctx, m, index); err != nil {
		return err
	}
	return waitUntilVoteIsKnown(ctx, m)
}

// connect connects to a head and verifies the cluster of the token. connect also returns the local address of
// the connection.
func connect(ctx context.Context, host string, t pki.Token) (*api.Client, netip.Addr, error) {
	conf := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the fingerprint of the token
		VerifyConnection: func(s tls.ConnectionState) error {
			return pki.Signed(s.PeerCertificates, t.Fingerprint)
		},
	}
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: conf}
	c, err := d.DialContext(ctx, "tcp", host)
	if errors.Is(err, pki.ErrOtherCluster) {
		return nil, netip.Addr{}, fmt.Errorf("%w: make a token on a head of that cluster with `luna head invite`", pki.ErrOtherCluster)
	}
	if err != nil {
		return nil, netip.Addr{}, err
	}
	defer c.Close()
	local := c.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	return &api.Client{Base: "https://" + host, HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: conf}}}, local, nil
}

// requestAdmission asks the remote head to admit the local head. It returns the new identity, and the log index
// with the admission. Meanwhile the ports of the local head are open, because the remote head checks them.
func (l *Lifecycle) requestAdmission(ctx context.Context, c *api.Client, local netip.Addr, t pki.Token) (*identity.Identity, uint64, error) {
	key, err := identity.JoinKey(l.cfg.DataDir, t.ID)
	if err != nil {
		return nil, 0, err
	}
	csr, _, err := pki.Request(key, l.cfg.Name)
	if err != nil {
		return nil, 0, err
	}
	keyText, err := pki.KeyPEM(key)
	if err != nil {
		return nil, 0, err
	}
	switch {
	case l.cfg.Specific():
		local = l.cfg.Bind
	case local.Is6() && local.IsLinkLocalUnicast():
		return nil, 0, l.refuse("head '%s' reaches the cluster from the link-local address %s, which heads and nodes cannot use: "+
			"give each head an address in the network of the cluster, and join at such an address", l.cfg.Name, local)
	case local.Is6(): // the kernel prefers temporary and young addresses
		local = identity.FirstAddress(local)
	}
	ports, closePorts, err := l.openPorts()
	if err != nil {
		return nil, 0, l.refuse("%v", err)
	}
	defer closePorts()
	r, err := l.admit(ctx, c, api.AdmitRequest{
		InviteID: t.ID, Secret: base64.StdEncoding.EncodeToString(t.Secret), Name: l.cfg.Name,
		Address: local, Addresses: identity.LocalAddresses(local), Ports: ports,
		Version: l.cfg.Version, Protocol: api.ProtocolVersion, Time: time.Now().UTC(), CSR: csr,
		Format: inventory.FormatVersion, Witness: l.cfg.Witness,
	})
	if err != nil {
		return nil, 0, err
	}
	return &identity.Identity{
		Cluster: r.Cluster, Name: l.cfg.Name, Address: local, Key: keyText, Certificate: r.Certificate,
		CA: r.CA, GossipKey: r.GossipKey, Seeds: r.Gossip, Generation: r.Generation, Witness: l.cfg.Witness,
	}, r.Index, nil
}

// admit sends the request, unless the cluster runs release e94f7f4. That release would admit every head with a higher
// format, although no such head can read its log. Every release refuses a dry run, and the words identify e94f7f4.
func (l *Lifecycle) admit(ctx context.Context, c *api.Client, r api.AdmitRequest) (api.AdmitReply, error) {
	probe := *c
	probe.DryRun, probe.Local = true, true
	if _, err := probe.Admit(ctx, r); err != nil && strings.Contains(err.Error(), "this cannot be tried dry") {
		return api.AdmitReply{}, l.refuse("the cluster runs release e94f7f4, which cannot work with this release: run `luna cluster backup FILE` there, stop its heads, and run `luna cluster restore FILE` here (see docs/upgrade.md)")
	}
	return c.Admit(ctx, r)
}

// openPorts opens the ports of the future member. A join then fails early if a port is in use or blocked by a
// firewall.
func (l *Lifecycle) openPorts() (api.Ports, func(), error) {
	var open []net.Listener
	closeAll := func() {
		for _, l := range open {
			l.Close()
		}
	}
	var p api.Ports
	for _, port := range []struct {
		key    string
		wanted int
		opened *int
	}{
		{"api-port", l.cfg.APIPort, &p.API},
		{"raft-port", l.cfg.RaftPort, &p.Raft},
		{"gossip-port", l.cfg.GossipPort, &p.Gossip},
		{"http-port", l.cfg.HTTPPort, &p.HTTP},
	} {
		listener, err := config.Listen(l.cfg.Bind, port.wanted, port.key, nil)
		if err != nil {
			closeAll()
			return p, nil, err
		}
		open = append(open, listener)
		*port.opened = config.Port(listener)
	}
	return p, closeAll, nil
}
