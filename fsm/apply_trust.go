package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// revoked reports whether a key belongs to a removed head.
func revoked(tx *inventory.Tx, key string) bool {
	c, ok := tx.Cluster()
	return ok && c.Secrets.Trust.Revokes(key)
}

// revokeKeys revokes the keys of a head, except the key in the parameter except.
func revokeKeys(tx *inventory.Tx, h *inventory.Head, except string) {
	old, _ := tx.Cluster()
	c := *old
	t := &c.Secrets.Trust
	t.Revoked = slices.Clone(t.Revoked)
	for _, key := range h.Keys() {
		if key != "" && key != except && !t.Revokes(key) {
			t.Revoked = append(t.Revoked, inventory.RevokedKey{Head: h.Name, Key: key, Step: t.Step})
		}
	}
	tx.Put(&c)
}

// rotateKeys begins a rotation of the cluster's keys, or the next step of a rotation: see inventory.Trust.
func rotateKeys(tx *inventory.Tx, c inventory.RotateKeys) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", format, args...)
	}
	old, _ := tx.Cluster()
	n := *old
	s, t := &n.Secrets, &n.Secrets.Trust
	switch {
	case c.Step != t.Step:
		return refuse("the keys of the cluster were changed at the same time: see `luna status`")
	case c.New != nil && s.Rotating():
		return refuse("a rotation of the keys is not complete yet")
	case c.New != nil:
		for h := range tx.Heads() {
			if h.Key == "" {
				return refuse("head '%s' has not recorded its key yet: start its agent, or remove it if it is lost", h.Name)
			}
		}
		t.Next = c.New
	case t.Next != nil:
		t.Previous = &inventory.Keys{CACert: s.CACert, CAKey: s.CAKey, GossipKey: s.GossipKey}
		s.IdentityKey = s.NodeKey() // before the boot key changes: nodes keep their identity
		s.PreviousBootKey = s.BootKey
		recordLogins(tx) // before the BMC key changes: each BMC gets its new password when its node boots
		s.BMCKey = t.Next.BMCKey
		s.CACert, s.CAKey, s.GossipKey, s.BootKey = t.Next.CACert, t.Next.CAKey, t.Next.GossipKey, t.Next.BootKey
		t.Next = nil
		for _, i := range slices.Collect(tx.Invites()) {
			tx.Delete(i) // a join token has the fingerprint of the old authority
		}
		markOutdated(tx)
	case t.Previous != nil:
		former := inventory.Keys{CACert: t.Previous.CACert, CAKey: t.Previous.CAKey}
		t.Former = append(slices.Clone(t.Former), former)
		t.Previous = nil
		// A head that was removed before the second step has no certificate of the new authority.
		t.Revoked = slices.DeleteFunc(slices.Clone(t.Revoked), func(r inventory.RevokedKey) bool { return r.Step < t.Step })
	case len(s.PreviousBootKey) > 0:
		s.PreviousBootKey, t.Ended = nil, c.At
	default:
		return refuse("no rotation of the keys is under way")
	}
	t.Step++
	tx.Put(&n)
	return nil
}

// recordLogins records the current BMC login of each node without a recorded login.
func recordLogins(tx *inventory.Tx) {
	for _, n := range slices.Collect(tx.Nodes()) {
		if _, known := tx.RecordedLogin(n); known || tx.BMCOwner(n).BMCPassword != "" { // a delivered BMC has its factory login
			continue
		}
		if login, ok := tx.SetupLogin(n); ok {
			tx.RecordLogin(n, login)
		}
	}
}
