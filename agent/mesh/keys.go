package mesh

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/inventory"
)

// Keys keeps the certificate of the local head valid, and follows each rotation of the cluster's keys.
type Keys struct {
	File  *identity.File
	trust atomic.Pointer[identity.Trust]
	mesh  *Mesh
}

// Trust returns the present certificate and authorities.
func (k *Keys) Trust() *identity.Trust { return k.trust.Load() }

// Server returns a TLS configuration for a listener. The listener uses the present Trust for each
// connection.
func (k *Keys) Server(part func(*identity.Trust) *tls.Config) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12, // the configuration for the client decides
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return part(k.Trust()), nil },
	}
}

// use replaces the Trust on all ports.
func (k *Keys) use(t *identity.Trust, keys *inventory.Secrets) error {
	k.trust.Store(t)
	k.mesh.clients.reset()
	gossip := [][]byte{keys.GossipKey}
	for _, accepted := range keys.Trust.Accepted() {
		gossip = append(gossip, accepted.GossipKey)
	}
	return k.mesh.Peer.SetGossipKeys(gossip...)
}

// run follows the keys in the state, and ends connections of removed heads.
func (k *Keys) run(ctx context.Context) {
	for {
		changed := k.mesh.PresentChanged()
		err := k.follow(ctx)
		if ctx.Err() == nil && k.mesh.Warnings.Set("keys", err) && err != nil {
			k.mesh.Log.Warn("the keys of this head are not up to date", "err", err)
		}
		k.mesh.Peer.Recheck()
		if !Wait(ctx, changed, 2*time.Second) {
			return
		}
	}
}

// follow compares the keys of the local head with the state, and renews them if necessary.
func (k *Keys) follow(ctx context.Context) error {
	inv := k.mesh.View()
	c, ok := inv.Cluster()
	self, listed := inv.Head(k.mesh.Name)
	if !ok || !listed || k.mesh.Monitor.Excluded() != nil {
		return nil
	}
	id, t := k.File.Get(), k.Trust()
	id.Address = k.mesh.head.Address // for new certificates: bind may have changed
	known := slices.Contains(self.Keys(), t.Key)
	if c.Secrets.CACert != id.CA && !known {
		return nil // the local head has just joined, and applies changes that are older
	}
	keys := &c.Secrets
	current := &inventory.Keys{CACert: keys.CACert, CAKey: keys.CAKey, GossipKey: keys.GossipKey}
	switch {
	case id.CA != keys.CACert:
		if err := k.replace(ctx, id, current, keys); err != nil {
			return err
		}
	case identity.RenewalDue(t.Leaf, time.Now()), k.lacksAddress(t.Leaf):
		if err := id.Sign(current, pki.HeadLife); err != nil {
			return err
		}
		if err := k.File.Update(func(stored *identity.Identity) { stored.CA, stored.Certificate = id.CA, id.Certificate }); err != nil {
			return err
		}
		k.mesh.Log.Info("certificate renewed")
	case t.Step == keys.Trust.Step:
		if known && t.Key != self.Key {
			return k.record(ctx, "") // completes replace
		}
		return nil
	}
	id = k.File.Get()
	next, err := identity.NewTrust(&id, keys)
	if err != nil {
		return err
	}
	return k.use(next, keys)
}

// lacksAddress reports whether clients would refuse the certificate at an address of the machine.
func (k *Keys) lacksAddress(c *x509.Certificate) bool {
	return slices.ContainsFunc(k.mesh.addresses.get(), func(p netip.Prefix) bool { return c.VerifyHostname(p.Addr().String()) != nil })
}

// replace makes a new private key with a certificate of the present authority. The cluster records the new key
// as NextKey before the key is on the disk. So the cluster recognizes the local head after a crash at any time.
func (k *Keys) replace(ctx context.Context, id identity.Identity, current *inventory.Keys, keys *inventory.Secrets) error {
	if p := keys.Trust.Previous; p == nil || p.CACert != id.CA {
		// The local head was off during the rotation, and no head accepts its certificate. A temporary
		// certificate is enough to record the new key.
		if err := id.Sign(current, time.Hour); err != nil {
			return err
		}
	}
	t, err := identity.NewTrust(&id, keys)
	if err != nil {
		return err
	}
	t.Step = k.Trust().Step // this step is not complete yet
	if err := k.use(t, keys); err != nil {
		return err
	}
	ca, err := pki.LoadAuthority(current.CACert, current.CAKey)
	if err != nil {
		return err
	}
	next := id
	next.CA = current.CACert
	if err := next.NewKey(ca); err != nil {
		return err
	}
	nextTrust, err := identity.NewTrust(&next, keys)
	if err != nil {
		return err
	}
	if err := k.record(ctx, nextTrust.Key); err != nil {
		return err
	}
	err = k.File.Update(func(stored *identity.Identity) {
		stored.Key, stored.Certificate, stored.CA, stored.GossipKey = next.Key, next.Certificate, next.CA, current.GossipKey
	})
	if err == nil {
		k.mesh.Log.Info("private key and certificate replaced")
	}
	return err
}

// record stores the fingerprints of the key in use and of the next key in the inventory.
func (k *Keys) record(ctx context.Context, next string) error {
	ctx, cancel := context.WithTimeout(ctx, recordKeyTimeout)
	defer cancel()
	c := k.mesh.update()
	c.Key, c.NextKey = k.Trust().Key, next
	if err := k.mesh.Do(ctx, k.mesh.Self(), c); err != nil {
		return fmt.Errorf("the other heads do not know the new key of this head yet: %w", err)
	}
	return nil
}
