package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// This file protects the passwords and the accounts of BMCs during the logins for consoles.

// Connect connects to the serial console of a node. In the background, no refused login is sent again.
func (p *Controller) Connect(ctx context.Context, all *bmc.Consoles, n *inventory.Node, r bmc.ConsoleRequest, background bool) (bmc.Serial, error) {
	inv := p.mesh.View()
	n, exists := inv.NodeByID(n.ID)
	if !exists {
		return nil, errors.New("the node was deleted")
	}
	t, err := BMC(inv, n)
	if err != nil {
		return nil, err
	}
	g := &guard{services: p.services, node: inv.BMCOwner(n), machine: n, background: background}
	// IPMI gets the long lead also at the first contact, because many BMCs have no other console.
	t.Redfish = &bmc.RedfishService{Guard: g, System: n.BMCSystem, Last: bmc.IPMI}
	if p.UsesSSH(n) {
		t.Redfish.Last, t.Redfish.Silence = bmc.Redfish, silence
	}
	r.Guard = sshGuard{g}
	session, err := all.Connect(ctx, t, r)
	if _, overIPMI := session.(*bmc.Console); overIPMI {
		g.update(g.node.ID, func(s *inventory.RedfishState) { s.Only = false })
	}
	g.saveOwn(ctx)
	return session, err
}

// UsesSSH reports whether the console of a node probably needs SSH.
func (p *Controller) UsesSSH(n *inventory.Node) bool {
	return n.BMCSystem != "" || p.services.state(n.ID).Only
}

// sshGuard implements [bmc.Guard] for the SSH server of a BMC. A refusal over SSH does not pause Redfish, because a user can lack only
// the right to use SSH.
type sshGuard struct{ *guard }

// Trust pins the first host key, and records a changed key for an administrator.
func (g sshGuard) Trust(fingerprint string) error {
	state := g.update(g.node.ID, func(s *inventory.RedfishState) {
		s.SSH.Pinned = cmp.Or(s.SSH.Pinned, fingerprint)
		s.SSH.Presented = fingerprint
	})
	if state.SSH.Pinned != fingerprint {
		return fmt.Errorf("the BMC has another SSH host key than at the first contact, so Luna has not sent the password. "+
			"After a new mainboard or a firmware update, accept the key with `luna node bmc %s --accept-certificate`", g.node.Name)
	}
	return nil
}

// Login records a refused login, and pauses this login.
func (g sshGuard) Login(ctx context.Context, l bmc.Login, try func() error) error {
	unlock, err := g.lock(ctx, g.node.ID)
	if err != nil {
		return err
	}
	defer unlock()
	refusal := g.update(g.node.ID, func(s *inventory.RedfishState) { s.Only = true }).SSH.Refused
	if login := refusalsOf(l, nil).own.Login; refusal.Login != login {
		refusal = inventory.RefusedLogin{Login: login}
	} else if g.background || g.mesh.Clocks.Now().Sub(refusal.At) < loginPause(refusal.Count) {
		return fmt.Errorf("%w: the last login of user %q over SSH has failed, and Luna keeps the account unlocked: "+
			"permit SSH for this user in the BMC, and use `luna node bmc %s --retry`", bmc.ErrLogin, l.User, g.node.Name)
	}
	err = try()
	refusal.Count++
	refusal.At = g.mesh.Clocks.Now().UTC()
	g.update(g.node.ID, func(s *inventory.RedfishState) {
		if err == nil {
			s.SSH.Refused = inventory.RefusedLogin{}
		} else if errors.Is(err, bmc.ErrLogin) {
			s.SSH.Refused = refusal
		}
	})
	return err
}
