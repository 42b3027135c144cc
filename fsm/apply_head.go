package fsm

import (
	"crypto/subtle"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// inviteRetention is the time for which an expired invite is stored. Until then, the error for an old token says
// whether the token was used or has expired.
const inviteRetention = 7 * 24 * time.Hour

func createInvite(tx *inventory.Tx, c inventory.CreateInvite) error {
	now := tx.Clock()
	for _, old := range slices.Collect(tx.Invites()) {
		if old.Expires.Add(inviteRetention).Before(now) {
			tx.Delete(old)
		}
	}
	i := c.Invite
	i.Created, i.Expires = now, now.Add(c.Invite.Life())
	i.UsedBy, i.UsedKey, i.UsedAt = "", "", time.Time{}
	tx.Put(&i)
	return nil
}

// admitHead adds a head to the cluster. A head can repeat the request with the same token and key, because the first
// response can be lost.
func admitHead(tx *inventory.Tx, c inventory.AdmitHead, at time.Time) (any, error) {
	name := c.Head.Name
	deny := func(format string, args ...any) (any, error) {
		return nil, inventory.Errorf(inventory.KindDenied, "head", name, format, args...)
	}
	i, ok := tx.Invite(c.Invite)
	if !ok {
		return deny("the token is unknown to this cluster: make one with `luna head invite`")
	}
	if subtle.ConstantTimeCompare([]byte(i.Hash), []byte(c.Secret)) != 1 {
		return deny("the token is damaged: copy it whole, or make one with `luna head invite`")
	}
	old, known := tx.Head(name)
	again := known && i.UsedBy == name && i.UsedKey == c.Head.Key && old.Key == c.Head.Key
	if i.UsedBy != "" && !again {
		return deny("the token was used already, by head '%s' at %s: make another with `luna head invite`", i.UsedBy, i.UsedAt.UTC().Format(time.RFC3339))
	}
	if revoked(tx, c.Head.Key) {
		return deny("the key of this head was revoked when head '%s' was removed: run `luna leave` on it, and join again", name)
	}
	if tx.Clock().After(i.Expires) {
		return deny("the token has expired, it was good for %s: make another with `luna head invite`", i.Life())
	}
	if known && !again {
		return nil, inventory.Errorf(inventory.KindExists, "head", name, "the name '%s' is taken by the head at %s: give this one another with --name, or remove the old one with `luna head remove %s`", name, old.Address, name)
	}
	if err := checkHeadAddresses(tx, c.Head); err != nil {
		return nil, err
	}
	h := c.Head
	h.Joined = at
	if known {
		h.ID, h.Joined = old.ID, old.Joined
	} else {
		h.ID = tx.NewID()
	}
	tx.Put(&h)
	used := *i
	used.UsedBy, used.UsedKey, used.UsedAt = name, h.Key, at
	tx.Put(&used)
	updateNameServers(tx)
	return h, nil
}

// checkHeadAddresses returns an error if an address of the head is in use.
func checkHeadAddresses(tx *inventory.Tx, h inventory.Head) error {
	refuse := func(a netip.Addr, by string) error {
		return inventory.Errorf(inventory.KindRefused, "head", h.Name, "%s, an address of this head, belongs to %s: change one of them first", a, by)
	}
	for other := range tx.Heads() {
		if other.Name != h.Name && other.Address == h.Address && other.RaftPort == h.RaftPort {
			return refuse(h.Address, "head '"+other.Name+"'")
		}
	}
	for _, p := range append([]netip.Prefix{netip.PrefixFrom(h.Address, 0)}, h.Addresses...) {
		a := p.Addr()
		if o, ok := tx.Owner(a); ok && o.Type == inventory.OwnerNode {
			return refuse(a, ownerName(&tx.Inventory, o))
		}
		for n := range tx.Networks() {
			if n.Range.Contains(a) {
				return refuse(a, "the DHCP range of network '"+n.Name+"'")
			}
		}
	}
	return nil
}

func updateHead(tx *inventory.Tx, c inventory.UpdateHead) error {
	old, ok := tx.Head(c.Name)
	if !ok {
		return inventory.NotFound("head", c.Name)
	}
	h := *old // keeps the settings of administrators, such as the weight
	h.Address, h.Addresses, h.Version = c.Address, c.Addresses, c.Version
	h.APIPort, h.RaftPort, h.GossipPort, h.HTTPPort = c.APIPort, c.RaftPort, c.GossipPort, c.HTTPPort
	if c.Key != "" {
		if c.Key != h.Key {
			h.OldKey = h.Key
		}
		h.Key, h.NextKey = c.Key, c.NextKey
	}
	tx.Put(&h)
	updateNameServers(tx)
	return nil
}

// updateNameServers updates the table of owners after a change of the heads. A network owns the address of the name
// server, unless a head has the address. So no object can get the address after the head has left.
func updateNameServers(tx *inventory.Tx) {
	for _, n := range slices.Collect(tx.Networks()) {
		o, owned := tx.Owner(n.NSIP)
		switch has := isHeadAddress(&tx.Inventory, n.NSIP); {
		case !owned && !has:
			tx.Put(&inventory.Owner{Addr: n.NSIP, Network: n.ID, Type: inventory.OwnerNetwork, ID: n.ID})
		case owned && has && o.Type == inventory.OwnerNetwork:
			tx.Delete(o)
		}
	}
}

// moveNameServers sets the name server of a network to a remaining head if the name server was a removed head. A network
// without a remaining head keeps the address.
func moveNameServers(tx *inventory.Tx, removed *inventory.Head) {
	for _, old := range slices.Collect(tx.Networks()) {
		if !removed.Has(old.NSIP) || isHeadAddress(&tx.Inventory, old.NSIP) {
			continue
		}
		for h := range tx.Heads() {
			if a, ok := h.AddressIn(old.Prefix); ok && !h.Witness {
				n := *old
				n.NSIP = a
				tx.Put(&n)
				break
			}
		}
	}
}

func changeHead(tx *inventory.Tx, c inventory.ChangeHead) error {
	old, ok := tx.Head(c.Name)
	if !ok {
		return inventory.NotFound("head", c.Name)
	}
	h := *old
	set(&h.Drained, c.Drained)
	set(&h.Weight, c.Weight)
	tx.Put(&h)
	return nil
}

// adoptCluster removes every head except c.Head. Image versions without a copy on this head are not ready any more.
func adoptCluster(tx *inventory.Tx, c inventory.AdoptCluster, at time.Time) (any, error) {
	h := c.Head
	old, known := tx.Head(h.Name)
	switch {
	case known && !c.Forget:
		h.ID, h.Joined, h.Weight = old.ID, old.Joined, old.Weight
	default:
		h.ID = tx.NewID()
	}
	for _, o := range slices.Collect(tx.Heads()) {
		revokeKeys(tx, o, h.Key)
		tx.Delete(o)
	}
	tx.Put(&h)
	for _, i := range slices.Collect(tx.Invites()) {
		tx.Delete(i) // invites are valid only for the former mesh
	}
	if c.Forget {
		revokeAll(tx) // the backup may have credentials that were revoked after it was made
		markRestored(tx)
	}
	distrustNetboots(tx)
	tx.Release(math.MaxUint64) // no head is left that could offer a retired address
	for _, v := range slices.Collect(tx.Versions()) {
		n := *v
		n.Holders = slices.DeleteFunc(slices.Clone(v.Holders), func(id inventory.ID) bool { return id != h.ID })
		n.Ready = v.Ready && len(n.Holders) > 0
		tx.Put(&n)
	}
	tx.KeepHolders("", func(id inventory.ID) bool { return id == h.ID })
	updateReady(tx)
	endDuties(tx, func(inventory.Duty) bool { return true })
	cluster, _ := tx.Cluster()
	next := *cluster
	next.Generation++
	tx.Put(&next)
	if !predates(tx, formatNewPasswords) {
		tx.SkipPasswordNumbers(at)
	}
	updateNameServers(tx)
	return h, nil
}

func removeHead(tx *inventory.Tx, c inventory.RemoveHead) error {
	h, ok := tx.Head(c.Name)
	if !ok {
		return inventory.NotFound("head", c.Name)
	}
	count := 0
	for range tx.Heads() {
		count++
	}
	if count == 1 {
		return inventory.Errorf(inventory.KindRefused, "head", c.Name, "'%s' is the only head: without it there is no cluster", c.Name)
	}
	for _, v := range slices.Collect(tx.Versions()) {
		if !slices.Contains(v.Holders, h.ID) {
			continue
		}
		n := *v
		n.Holders = slices.DeleteFunc(slices.Clone(v.Holders), func(id inventory.ID) bool { return id == h.ID })
		tx.Put(&n)
	}
	endDuties(tx, func(d inventory.Duty) bool { return d.Holder == h.ID })
	tx.KeepHolders("", func(id inventory.ID) bool { return id != h.ID })
	revokeKeys(tx, h, "")
	tx.Delete(h)
	moveNameServers(tx, h)
	updateReady(tx)
	updateNameServers(tx)
	return nil
}

// endDuties removes the holder from each duty selected by ends. The leader assigns a new holder.
func endDuties(tx *inventory.Tx, ends func(inventory.Duty) bool) {
	for _, old := range slices.Collect(tx.Networks()) {
		if ends(old.Duty) {
			n := *old
			n.Duty = inventory.Duty{Epoch: old.Duty.Epoch + 1}
			tx.Put(&n)
		}
	}
	for _, old := range slices.Collect(tx.Switches()) {
		if ends(old.Duty) {
			s := *old
			s.Duty = inventory.Duty{Epoch: old.Duty.Epoch + 1}
			tx.Put(&s)
		}
	}
}
